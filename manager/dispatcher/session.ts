import type { AgentMessage } from '../../proto/gen/tallship/v1/AgentMessage.ts';
import type { AssignmentsInput } from '../../proto/gen/tallship/v1/Assignments.ts';
import type { ManagerMessageInput } from '../../proto/gen/tallship/v1/ManagerMessage.ts';
import type { NetworkVersion } from '../../proto/gen/tallship/v1/NetworkVersion.ts';
import { isEqual, meshNetworkId, type Task } from '../../proto/model/index.ts';
import type { Duplex } from '../../proto/rpc/index.ts';
import type { View } from '../store/index.ts';
import { diffAssignmentSets, assignmentSetOf, emptyAssignmentSet, type AssignmentSet } from './assignment-set.ts';
import type { IngressState } from './ingress-state.ts';

export type AgentStream = Duplex<AgentMessage, ManagerMessageInput>;

/** What a session reads; it keeps no copy. */
export interface Sources {
  readonly view: () => View;
  readonly common: () => IngressState;
  /** Whether the agent must not hear yet that the task is to stop. */
  readonly isHeld: (task: Task) => boolean;
}

/** The leader's side of one agent's session: knows what the agent was told, and tells it the difference. */
export class AgentSession {
  readonly nodeId: string;
  readonly #stream: AgentStream;
  readonly #sources: Sources;
  readonly #ended = Promise.withResolvers<never>();
  /** Versions that the host has in its kernel. */
  readonly #acknowledged = new Map<string, number>();
  #needs: AssignmentSet = emptyAssignmentSet;
  #nodes: IngressState['nodes'] = new Map();
  #published: IngressState['published'] | undefined;
  #managers: readonly string[] = [];
  #nodeVersion = 0;
  #sequence = 0;
  #isStale = false;
  #hasOwnNews = true;
  #isTelling = false;
  #isAnswerDue = false;

  constructor(nodeId: string, stream: AgentStream, sources: Sources) {
    this.nodeId = nodeId;
    this.#stream = stream;
    this.#sources = sources;
    // Whoever runs the session looks at it, perhaps a little later.
    this.#ended.promise.catch(() => undefined);
  }

  /** Rejects with the reason when the session has to end from this side. */
  get ended(): Promise<never> {
    return this.#ended.promise;
  }

  end(reason: Error): void {
    this.#ended.reject(reason);
  }

  write(message: ManagerMessageInput): Promise<void> {
    return this.#stream.write(message);
  }

  /** Writes without waiting; a failure ends the session. */
  send(message: ManagerMessageInput): void {
    this.write(message).catch((error: Error) => this.end(error));
  }

  /**
   * Tells the agent what is new. While it is slow to read, changes come together into one message. Without `hasOwnNews`
   * only what all agents hear alike is looked at, so that such a change costs nothing for each task of the cluster.
   */
  refresh(hasOwnNews = true): void {
    this.#isStale = true;
    this.#hasOwnNews ||= hasOwnNews;
    if (this.#isTelling) return;
    this.#isTelling = true;
    this.#tell().catch((error: unknown) => this.end(error instanceof Error ? error : new Error(String(error))));
  }

  acknowledge(versions: readonly NetworkVersion[]): void {
    this.#acknowledged.clear();
    for (const { networkId, version } of versions) this.#acknowledged.set(networkId, version);
  }

  /** Undefined when the node does not need the network; 0 while it has not programmed it, or heard what it needs. */
  acknowledgedVersion(networkId: string): number | undefined {
    if (this.#sequence === 0) return 0;
    const isNeeded = networkId === meshNetworkId || this.#needs.networks.has(networkId);
    return isNeeded ? (this.#acknowledged.get(networkId) ?? 0) : undefined;
  }

  /**
   * Gives the newest versions of the node's networks. An agent that has them all only needs a sign of life, and takes
   * its leader for gone after four heartbeats without one: every second answer will do.
   */
  async answerHeartbeat(versionOf: (networkId: string) => number): Promise<void> {
    const networks = [...this.#needs.networks.keys()].map((id) => ({ networkId: id, version: versionOf(id) }));
    const isBehind = networks.some(({ networkId, version }) => (this.#acknowledged.get(networkId) ?? 0) < version);
    this.#isAnswerDue = isBehind || !this.#isAnswerDue;
    if (this.#isAnswerDue) await this.write({ heartbeat: { networks } });
  }

  uses(kind: 'networks' | 'secrets' | 'configs', id: string): boolean {
    return this.#needs[kind].has(id);
  }

  async #tell(): Promise<void> {
    while (this.#isStale) {
      this.#isStale = false;
      const message = this.#nextMessage();
      if (Object.keys(message).length > 0) await this.#stream.write(message);
    }
    this.#isTelling = false;
  }

  #nextMessage(): ManagerMessageInput {
    const view = this.#sources.view();
    const message: ManagerMessageInput = {};
    const assignments = this.#nextAssignments(view);
    if (assignments !== undefined) message.assignments = assignments;
    const node = view.get('NODE', this.nodeId);
    if (node !== undefined && node.version !== this.#nodeVersion) {
      message.node = node;
      this.#nodeVersion = node.version;
    }
    const managers = managersOf(view);
    if (!isEqual(managers, this.#managers)) {
      message.managers = managers;
      this.#managers = managers;
    }
    return message;
  }

  #nextAssignments(view: View): AssignmentsInput | undefined {
    const complete = this.#sequence === 0;
    const needs = this.#hasOwnNews ? assignmentSetOf(view, this.nodeId, this.#sources.isHeld) : this.#needs;
    this.#hasOwnNews = false;
    const { nodes, published, version } = this.#sources.common();
    const changes: AssignmentsInput = {
      ...(needs === this.#needs ? {} : diffAssignmentSets(this.#needs, needs)),
      ...(nodes === this.#nodes ? {} : diffNodes(this.#nodes, nodes)),
      ...(published === this.#published ? {} : { published: { services: [...published.values()], version } }),
    };
    this.#needs = needs;
    this.#nodes = nodes;
    this.#published = published;
    if (!complete && Object.keys(changes).length === 0) return undefined;
    this.#sequence += 1;
    return { ...changes, complete, sequence: this.#sequence };
  }
}

function diffNodes(before: IngressState['nodes'], now: IngressState['nodes']): AssignmentsInput {
  const nodes = [...now.values()].filter((node) => before.get(node.nodeId) !== node);
  return { nodes, removedNodeIds: [...before.keys()].filter((id) => !now.has(id)) };
}

/** Addresses of the managers' API, in a stable order. */
export function managersOf(view: View): string[] {
  return view
    .list('NODE')
    .flatMap((node) => node.manager?.address ?? [])
    .filter((address) => address !== '');
}
