import { follow, newId, type Clock, type Log, type Running } from '../../proto/base/index.ts';
import type { AgentMessage } from '../../proto/gen/tallship/v1/AgentMessage.ts';
import type { Hello } from '../../proto/gen/tallship/v1/Hello.ts';
import type { Node } from '../../proto/model/index.ts';
import { isEqual } from '../../proto/model/index.ts';
import { AppError, encode, NotLeaderError, type CallContext, type Implementation } from '../../proto/rpc/index.ts';
import type { Batch, ChangeEvent, Store } from '../store/index.ts';
import { relayContent } from './content-relay.ts';
import { ContentReplicator } from './content-replicator.ts';
import { Drains } from './drains.ts';
import { AffectedObjects } from './events.ts';
import { Leases, type LeaseOptions } from './leases.ts';
import { Liveness } from './liveness.ts';
import { NetworkStateCache } from './network-state-cache.ts';
import { IngressState } from './ingress-state.ts';
import { isHostAlive } from './reachable.ts';
import { AgentSession, type AgentStream } from './session.ts';
import { HeartbeatMonitor } from './heartbeat-monitor.ts';
import { StatusWriter } from './status-writer.ts';
import { Tunnels, type Tunnel } from './tunnels.ts';

export interface DispatcherOptions extends Pick<LeaseOptions, 'confirmTerm'> {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  /** Puts a message on the bus; it may get lost. */
  readonly publish: (subject: string, data: Uint8Array) => void;
  /** Where agents find the bus, `host:port`. */
  readonly busAddresses: () => readonly string[];
  readonly newId?: () => string;
  /** Whether a host answers though its agent does not; asks the host itself when absent. */
  readonly isHostAlive?: (address: string) => Promise<boolean>;
}

const heartbeatPeriodMsDefault = 1000;
const drainReviewMs = 100;

/** Talks to the agents: tells them what to run, hears how it goes, notices when one falls silent. Runs on the leader, for one term. */
export class Dispatcher implements Running {
  readonly service: Implementation<'Dispatcher'> = {
    Session: (stream, context) => this.#converse(stream, context),
    GetNetworkState: ({ networkId }, context) => this.#networkState(networkId, context),
    AcceptTunnel: (stream, context) => {
      const [id = ''] = context.metadata.get('ts-tunnel');
      return this.#tunnels.accept(id.toString(), nodeIdOf(context), stream, context.signal);
    },
    Leave: (_, context) => this.#leave(nodeIdOf(context)),
    RenewLease: ({ taskId }, context) => this.#leases.renew(nodeIdOf(context), taskId),
    FetchContent: (request, context) =>
      relayContent(request, {
        nodeId: nodeIdOf(context),
        signal: context.signal,
        replicator: this.#content,
        openTunnel: (nodeId, address) => this.openTunnel(nodeId, address),
      }),
    ReplicateContent: async ({ digests, leavingNodeId }, context) => {
      if (this.#options.store.view().get('NODE', nodeIdOf(context))?.spec.role !== 'MANAGER') {
        throw new AppError('forbidden', 'only a manager node may ask for content to be replicated');
      }
      return leavingNodeId === '' ? this.#content.replicate(digests) : this.#content.evacuate(leavingNodeId);
    },
  };

  readonly #options: DispatcherOptions;
  readonly #sessions = new Map<string, AgentSession>();
  readonly #statuses: StatusWriter;
  readonly #tunnels: Tunnels;
  readonly #content: ContentReplicator;
  readonly #liveness: Liveness;
  readonly #leases: Leases;
  readonly #running: Running;
  #cache: NetworkStateCache;
  #common: IngressState;
  /** The version of the last change that the book knows. */
  #version: number;
  #events: ChangeEvent[] = [];
  readonly #drains: Drains;
  readonly #silence: HeartbeatMonitor;
  #cancelReview: () => void = () => undefined;
  #isStopped = false;

  constructor(options: DispatcherOptions) {
    const { store, clock, log } = options;
    this.#options = options;
    const watcher = store.watch();
    const { view } = watcher;
    const periodMs = (): number => this.#periodMs;
    const ready = view.list('NODE').filter((node) => node.status.state === 'READY');
    this.#liveness = new Liveness(
      periodMs,
      ready.map((node) => node.id),
      clock.now(),
    );
    this.#cache = NetworkStateCache.of(view);
    this.#common = IngressState.of(view);
    this.#version = view.version;
    this.#statuses = new StatusWriter(options);
    this.#leases = new Leases(options);
    this.#tunnels = new Tunnels(clock, options.newId ?? newId);
    this.#content = new ContentReplicator({
      clock,
      view: () => store.view(),
      hasSession: (id) => this.#sessions.has(id),
      send: (id, content) => this.#sessions.get(id)?.send({ content }),
    });
    this.#running = follow({
      source: watcher,
      clock,
      onError: (error) => log.error({ err: error }, 'failed to send changes to the agents'),
      follower: { observe: (batch: Batch) => this.#note(batch), work: async () => this.#passOn() },
    });
    this.#drains = new Drains(
      () => clock.now(),
      () => this.#reviewDrains(),
    );
    this.#silence = new HeartbeatMonitor({
      ...options,
      periodMs,
      liveness: this.#liveness,
      hasSession: (id) => this.#sessions.has(id),
      isHostAlive: options.isHostAlive ?? isHostAlive,
    });
  }

  get #periodMs(): number {
    return this.#options.store.view().cluster()?.spec.heartbeatPeriodMs ?? heartbeatPeriodMsDefault;
  }

  /**
   * The version of a network that all hosts which need it have in their kernels; 0 while some node's word is missing, Infinity when no
   * node needs it.
   */
  acknowledgedVersion(networkId: string): number {
    let lowest = Infinity;
    for (const node of this.#options.store.view().list('NODE')) {
      if (node.status.state !== 'READY') continue;
      const session = this.#sessions.get(node.id);
      if (session === undefined) return 0;
      lowest = Math.min(lowest, session.acknowledgedVersion(networkId) ?? Infinity);
    }
    return lowest;
  }

  /** A byte stream to a node's own API (empty address), or to `task:<task id>:<port>`. */
  async openTunnel(nodeId: string, address: string): Promise<Tunnel> {
    const session = this.#sessions.get(nodeId);
    if (session === undefined)
      throw new AppError('unavailable', `node ${nodeId} is not connected; wait until it is ready`);
    return this.#tunnels.open(nodeId, (tunnelId) => session.write({ tunnel: { tunnelId, address } }));
  }

  /** Ends all sessions, so that agents look for the next leader. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#silence.stop();
    this.#leases.stop();
    this.#content.stop();
    this.#cancelReview();
    for (const session of this.#sessions.values())
      session.end(new NotLeaderError('this manager is no longer the leader'));
    await Promise.all([this.#running.stop(), this.#statuses.stop()]);
  }

  #note(batch: Batch): void {
    if (!batch.overflow) {
      for (const event of batch.events) this.#events.push(event);
      return;
    }
    this.#events = [];
    this.#cache = NetworkStateCache.of(batch.view);
    this.#common = IngressState.of(batch.view);
    this.#version = batch.version;
    this.#refresh(() => true);
    for (const nodeId of this.#sessions.keys()) this.#endIfGone(nodeId);
  }

  #passOn(): undefined {
    const view = this.#options.store.view();
    const events = this.#events.filter((event) => event.version > this.#version);
    this.#events = [];
    const touched = new AffectedObjects();
    for (const event of events) touched.note(event, view, this.#cache);
    const common = { nodes: this.#common.nodes, published: this.#common.published };
    touched.update(view, this.#cache, this.#common);
    // The view may be newer than the events: a higher number would promise what the book does not know yet.
    this.#version = events.at(-1)?.version ?? this.#version;
    for (const change of this.#cache.flush(this.#version)) {
      this.#options.publish(`ts.net.${change.networkId}`, encode('NetworkState', change));
    }
    const concernsAll =
      touched.managers || common.nodes !== this.#common.nodes || common.published !== this.#common.published;
    for (const session of this.#sessions.values()) {
      const hasOwnNews = touched.nodes.has(session.nodeId) || usesAny(session, touched);
      if (hasOwnNews || concernsAll) session.refresh(hasOwnNews);
    }
    for (const nodeId of touched.nodes) this.#endIfGone(nodeId);
    if (!touched.heartbeats) return;
    // Agents learn of it when they begin anew.
    for (const session of this.#sessions.values())
      session.end(new AppError('unavailable', 'the heartbeat period changed'));
  }

  #refresh(concerns: (session: AgentSession) => boolean): void {
    for (const session of this.#sessions.values()) if (concerns(session)) session.refresh();
  }

  /** Only a new session makes a node ready: one that was called down has to begin anew, even if it was heard since. */
  #endIfGone(nodeId: string): void {
    const node = this.#options.store.view().get('NODE', nodeId);
    if (node === undefined) {
      this.#liveness.forget(nodeId);
      this.#sessions.get(nodeId)?.end(removedError(nodeId));
    } else if (node.status.state === 'DOWN') {
      const reason = new AppError('unavailable', 'the node missed too many heartbeats and must reconnect');
      this.#sessions.get(nodeId)?.end(reason);
    }
  }

  async #converse(stream: AgentStream, context: CallContext): Promise<void> {
    const nodeId = nodeIdOf(context);
    const messages = stream[Symbol.asyncIterator]();
    const first = await messages.next();
    const hello = first.done === true ? undefined : first.value.hello;
    if (hello === undefined) throw new AppError('invalid', 'the first message of a session must be hello');
    await this.#welcome(nodeId, hello);
    // Also where the lead was lost while the node's state was on its way: nobody would end this session any more.
    if (this.#isStopped) throw new NotLeaderError('this manager is no longer the leader');
    const view = (): ReturnType<Store['view']> => this.#options.store.view();
    const session = new AgentSession(nodeId, stream, {
      view,
      common: () => this.#common,
      isHeld: (task) => this.#drains.isHeld(task, view()),
    });
    this.#sessions.get(nodeId)?.end(new AppError('cancelled', 'the node opened a newer session'));
    this.#sessions.set(nodeId, session);
    this.#content.disconnect(nodeId);
    try {
      const busAddresses = [...this.#options.busAddresses()];
      const clusterId = view().cluster()?.id ?? '';
      await session.write({ welcome: { heartbeatPeriodMs: this.#periodMs, clusterId, busAddresses } });
      session.refresh();
      await Promise.race([this.#listen(messages, session), session.ended, untilAborted(context.signal)]);
    } finally {
      if (this.#sessions.get(nodeId) === session) {
        this.#sessions.delete(nodeId);
        this.#content.disconnect(nodeId);
      }
    }
  }

  /** The node is ready from here on. */
  async #welcome(nodeId: string, { description, address, vtepAddress }: Hello): Promise<void> {
    this.#liveness.heard(nodeId, this.#options.clock.now());
    await this.#options.store.update((tx) => {
      const node = tx.get('NODE', nodeId);
      if (node === undefined) throw removedError(nodeId);
      const next: Partial<Node> = {
        description,
        status: { state: 'READY', message: '', address },
        network: { ...node.network, vtepAddress, vtepPort: tx.view.cluster()?.spec.dataPathPort ?? 0 },
      };
      if (!isEqual({ ...node, ...next }, node)) tx.patch('NODE', nodeId, next);
    });
  }

  /** Without this word the node would count as restarting for a while, because its host still answers. */
  async #leave(nodeId: string): Promise<object> {
    await this.#options.store.update((tx) => {
      const node = tx.get('NODE', nodeId);
      if (node === undefined) return;
      tx.patch('NODE', nodeId, { status: { ...node.status, state: 'DOWN', message: 'it has left the cluster' } });
    });
    this.#liveness.forget(nodeId);
    return {};
  }

  async #listen(messages: AsyncIterator<AgentMessage>, session: AgentSession): Promise<void> {
    for (let next = await messages.next(); next.done !== true; next = await messages.next()) {
      await this.#hear(next.value, session);
    }
  }

  async #hear(message: AgentMessage, session: AgentSession): Promise<void> {
    const { nodeId } = session;
    this.#liveness.heard(nodeId, this.#options.clock.now());
    if (message.reports.length > 0) this.#statuses.add(nodeId, message.reports);
    if (message.content !== undefined && this.#sessions.get(nodeId) === session) {
      this.#content.report(nodeId, message.content);
    }
    if (message.heartbeat !== undefined) {
      session.acknowledge(message.heartbeat.networks);
      await session.answerHeartbeat((networkId) => this.#cache.versionOf(networkId));
    }
    const { description } = message;
    if (description !== undefined) {
      await this.#options.store.update((tx) => {
        const node = tx.get('NODE', nodeId);
        if (node !== undefined && !isEqual(node.description, description)) tx.patch('NODE', nodeId, { description });
      });
    }
  }

  async #networkState(
    networkId: string,
    context: CallContext,
  ): ReturnType<Implementation<'Dispatcher'>['GetNetworkState']> {
    const session = this.#sessions.get(nodeIdOf(context));
    const state = this.#cache.state(networkId);
    if (state === undefined) throw new AppError('notFound', `network ${networkId} not found`);
    if (session?.uses('networks', networkId) !== true) {
      throw new AppError('forbidden', `no task on this node is attached to network ${networkId}`);
    }
    return state;
  }

  /** Lets stops through that were held back, for as long as there are any; see Drains. */
  #reviewDrains(): void {
    this.#cancelReview();
    if (this.#isStopped) return;
    this.#cancelReview = this.#options.clock.after(drainReviewMs, () => {
      const mesh = { version: this.#common.version, upTo: this.#version };
      const nodeIds = this.#drains.review(this.#options.store.view(), (id) => this.acknowledgedVersion(id), mesh);
      this.#refresh((session) => nodeIds.has(session.nodeId));
      if (!this.#drains.isEmpty) this.#reviewDrains();
    });
  }
}

function usesAny(session: AgentSession, { networks, secrets, configs }: AffectedObjects): boolean {
  const uses = (kind: 'networks' | 'secrets' | 'configs', ids: ReadonlySet<string>): boolean =>
    [...ids].some((id) => session.uses(kind, id));
  return uses('networks', networks) || uses('secrets', secrets) || uses('configs', configs);
}

function removedError(nodeId: string): AppError {
  return new AppError('forbidden', `node ${nodeId} is no longer a member of the cluster; it must leave and rejoin`);
}

function nodeIdOf({ peer }: CallContext): string {
  if (peer === undefined || peer === 'local') {
    throw new AppError('unauthenticated', 'this call requires a node certificate');
  }
  return peer.nodeId;
}

async function untilAborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  await new Promise<void>((resolve) => {
    signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
