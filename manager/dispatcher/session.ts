import type { AgentMessage } from '../../proto/gen/tallship/v1/AgentMessage.ts';
import type { AssignmentsInput } from '../../proto/gen/tallship/v1/Assignments.ts';
import type { FeedDigests } from '../../proto/gen/tallship/v1/FeedDigests.ts';
import type { HistoryPosition } from '../../proto/gen/tallship/v1/HistoryPosition.ts';
import type { ManagerMessageInput } from '../../proto/gen/tallship/v1/ManagerMessage.ts';
import type { NetworkVersion } from '../../proto/gen/tallship/v1/NetworkVersion.ts';
import type { ProxyStatus } from '../../proto/gen/tallship/v1/ProxyStatus.ts';
import { isEqual, type Task } from '../../proto/model/index.ts';
import { needsLease } from '../../proto/model/cluster/outage.ts';
import { ingressDrained, ingressFeed } from '../../proto/rpc/feed-page.ts';
import type { Duplex } from '../../proto/rpc/index.ts';
import { nodeForAgent, projectsDirectories, type View } from '../store/index.ts';
import { diffAssignmentSets, assignmentSetOf, emptyAssignmentSet, type AssignmentSet } from './assignment-set.ts';
import { FeedSender, type Feeds } from './network/feed-sender.ts';
import type { Feed } from './network/feed.ts';
import type { IngressState } from './routes/ingress-state.ts';
import { LegacySender } from '../legacy/legacy-sender.ts';
import { sessionTiming } from './session-timing.ts';

export type AgentStream = Duplex<AgentMessage, ManagerMessageInput>;

/** The dispatcher state and callbacks that an agent session uses. The session reads the state on demand and keeps no copy. */
export interface Sources {
  readonly view: () => View;
  readonly position?: (() => HistoryPosition) | undefined;
  readonly ingress: () => IngressState;
  readonly network: (networkId: string) => Feed | undefined;
  /** Returns the proxy feed, or undefined if the session's node is not an ingress node. */
  readonly proxy: () => Feed | undefined;
  /** Called when the node starts or stops using a network, secret, config or the `ingress` feed. */
  readonly onUse: (id: string, isUsed: boolean) => void;
  /** Called when a message was full and more remains to be sent. A later call to `flush` sends the next message. */
  readonly onMore: () => void;
  /** Whether the agent must not learn yet that the task is to stop or to start. */
  readonly isHeld: (task: Task) => boolean;
}

/** The leader's side of one agent's session: tracks what the agent has received, and sends the difference. */
export class AgentSession {
  readonly nodeId: string;
  /** The networks, secrets and configs that the node's tasks use. */
  usedIds: ReadonlySet<string> = new Set();
  /**
   * When the agent last sent a message. `advancedAtMs` is when it was last asked to advance its generation, the counter that tells its disk
   * from copies. See `HostClaims`.
   */
  heardAtMs = 0;
  advancedAtMs = 0;
  proxyStatus: ProxyStatus | undefined;
  readonly #feeds: FeedSender | LegacySender;
  readonly #stream: AgentStream;
  readonly #sources: Sources;
  readonly #ended = Promise.withResolvers<never>();
  /** For each network ID, the version that the host has applied. */
  readonly #acknowledged = new Map<string, number>();
  #assignments: AssignmentSet = emptyAssignmentSet;
  #managers: readonly string[] = [];
  #delegated: ManagerMessageInput = {};
  #nodeVersion = 0;
  #sequence = 0;
  #spreadMs = 0;
  #hasFencedTasks = false;
  #isStale = false;
  #hasOwnChanges = true;
  #isSending = false;
  #isAnswerDue = false;
  #hasSentSinceHeartbeat = false;
  #isEnded = false;

  constructor(nodeId: string, stream: AgentStream, sources: Sources, feeds: FeedDigests | undefined) {
    this.#feeds = feeds === undefined ? new LegacySender() : new FeedSender(feeds.digests);
    this.nodeId = nodeId;
    this.#stream = stream;
    this.#sources = sources;
    // Prevent an unhandled rejection, because the session may end before the dispatcher awaits `ended`.
    this.#ended.promise.catch(() => undefined);
  }

  /** A promise that rejects with the reason when the leader ends the session. */
  get ended(): Promise<never> {
    return this.#ended.promise;
  }

  get hasAssignments(): boolean {
    return this.#sequence > 0;
  }

  end(reason: Error): void {
    this.#isEnded = true;
    this.#ended.reject(reason);
  }

  write(message: ManagerMessageInput): Promise<void> {
    return this.#stream.write(this.#withPosition(message));
  }

  /** The agent saves each new position to disk, so only messages that command this node carry one. */
  #withPosition(message: ManagerMessageInput): ManagerMessageInput {
    const position = this.#sources.position?.();
    return position === undefined ? message : { ...message, position };
  }

  /** Writes without waiting; a failure ends the session. */
  send(message: ManagerMessageInput): void {
    this.write(message).catch((error: Error) => this.end(error));
  }

  /** Like `flush`, after a change to the node's own assignments. */
  refresh(): void {
    this.#hasOwnChanges = true;
    this.flush();
  }

  /** Sends what has changed. Changes are coalesced while the agent reads slowly. */
  flush(): void {
    this.#isStale = true;
    if (this.#isSending) return;
    this.#isSending = true;
    this.#sendChanges().catch((error: unknown) => this.end(error instanceof Error ? error : new Error(String(error))));
  }

  acknowledge(versions: readonly NetworkVersion[]): void {
    this.#acknowledged.clear();
    for (const { networkId, version } of versions) this.#acknowledged.set(networkId, version);
  }

  /** Returns the version of a network that the node has applied, or 0 if it has applied none. */
  acknowledgedVersion(networkId: string): number {
    return this.#acknowledged.get(networkId) ?? 0;
  }

  /**
   * Responds to a heartbeat if nothing has been sent since the previous heartbeat. That guarantees a message for every second heartbeat,
   * and an agent abandons its leader after four periods without any message.
   */
  answerHeartbeat(): void {
    this.#isAnswerDue ||= !this.#hasSentSinceHeartbeat;
    this.#hasSentSinceHeartbeat = false;
    if (this.#isAnswerDue) this.flush();
  }

  async #sendChanges(): Promise<void> {
    while (this.#isStale && !this.#isEnded) {
      this.#isStale = false;
      const message = this.#nextMessage();
      if (Object.keys(message).length === 0) continue;
      // For an older agent without feeds, only a heartbeat response counts as a message, because that agent relies on the network versions
      // in those responses.
      this.#hasSentSinceHeartbeat ||= this.#feeds instanceof FeedSender || message.heartbeat !== undefined;
      await this.#stream.write(message);
    }
    this.#isSending = false;
  }

  #nextMessage(): ManagerMessageInput {
    const message = this.#hasOwnChanges ? this.#ownChanges(this.#sources.view()) : {};
    this.#hasOwnChanges = false;
    const { nodes, published } = this.#sources.ingress();
    const networks = [...this.#assignments.networks.keys()].flatMap((id) => this.#sources.network(id) ?? []);
    const ingress = this.usedIds.has(ingressFeed) ? this.#sources.proxy() : undefined;
    const feeds: Feeds = { nodes, published, networks, ingress };
    const changes = { ...message.assignments, ...this.#feeds.next(feeds) };
    if (Object.keys(changes).length > 0) {
      this.#sequence += 1;
      message.assignments = { ...changes, complete: this.#sequence === 1, sequence: this.#sequence };
    }
    if (this.#feeds instanceof FeedSender) {
      if (this.#feeds.hasMore) this.#sources.onMore();
      if (this.#isAnswerDue) message.heartbeat = {};
    } else if (this.#isAnswerDue || this.#feeds.hasNewVersions) {
      message.heartbeat = { networks: networks.map(({ name, version }) => ({ networkId: name, version })) };
    }
    this.#isAnswerDue = false;
    return { ...message, ...this.#timingChange() };
  }

  #timingChange(): ManagerMessageInput {
    // A node with fenced tasks, which run only while they have a lease, keeps the timing of a small cluster, because the leases could
    // expire during a large cluster's longer waits.
    const timing = sessionTiming(this.#sources.view(), this.#hasFencedTasks ? 0 : undefined);
    if (timing.reconnectSpreadMs === this.#spreadMs) return {};
    this.#spreadMs = timing.reconnectSpreadMs;
    return timing;
  }

  #ownChanges(view: View): ManagerMessageInput {
    // Publish the pending changes of the nodes feed now, because the node's tasks need the node's own entry and cannot wait for the next
    // broadcast.
    this.#sources.ingress().nodes.seal();
    const message: ManagerMessageInput = {};
    const assignments = this.#assignmentChanges(view);
    if (assignments !== undefined) message.assignments = assignments;
    const node = nodeForAgent(view, this.nodeId);
    if (node !== undefined && node.version !== this.#nodeVersion) {
      message.node = node;
      this.#nodeVersion = node.version;
    }
    const managers = view.managers().flatMap(({ manager }) => manager?.address || []);
    if (!isEqual(managers, this.#managers)) {
      message.managers = managers;
      this.#managers = managers;
    }
    const delegatedStacks = view.cluster()?.delegated?.stacks ?? [];
    const delegated =
      delegatedStacks.length === 0 ? {} : { delegatedStacks, projectsDirectories: [...projectsDirectories(view)] };
    if (!isEqual(delegated, this.#delegated)) {
      Object.assign(message, delegated);
      this.#delegated = delegated;
    }
    return Object.keys(message).length === 0 ? message : this.#withPosition(message);
  }

  #assignmentChanges(view: View): AssignmentsInput | undefined {
    const assignments = assignmentSetOf(view, this.nodeId, this.#sources.isHeld, this.#assignments);
    let changes = diffAssignmentSets(this.#assignments, assignments);
    const runsProxy = this.#sources.proxy() !== undefined;
    if (!runsProxy && this.usedIds.has(ingressFeed)) {
      changes = { ...changes, ingressRemoved: true };
      this.#feeds.forget(ingressFeed);
      this.proxyStatus = undefined;
    }
    const used = new Set([
      ...assignments.networks.keys(),
      ...assignments.secrets.keys(),
      ...assignments.configs.keys(),
      ...(runsProxy ? [ingressFeed, ingressDrained] : []),
    ]);
    for (const id of used.symmetricDifference(this.usedIds)) this.#sources.onUse(id, used.has(id));
    for (const id of changes?.removedNetworkIds ?? []) this.#feeds.forget(id);
    this.usedIds = used;
    this.#assignments = assignments;
    this.#hasFencedTasks = assignments.tasks.values().some(needsLease);
    return changes;
  }
}
