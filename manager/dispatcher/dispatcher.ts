import { follow, newId, type Clock, type Log, type Running } from '../../proto/base/index.ts';
import { runInSlices } from '../../proto/base/steps.ts';
import type { AgentMessage } from '../../proto/gen/tallship/v1/AgentMessage.ts';
import type { Hello } from '../../proto/gen/tallship/v1/Hello.ts';
import type { Node } from '../../proto/model/index.ts';
import { isEqual } from '../../proto/model/index.ts';
import { AppError, NotLeaderError, type CallContext, type Implementation } from '../../proto/rpc/index.ts';
import type { Batch, ChangeEvent, Store, Transaction } from '../store/index.ts';
import { Broadcaster } from './broadcaster.ts';
import { relayContent } from './content-relay.ts';
import { ContentReplicator } from './content-replicator.ts';
import { Drains } from './drains.ts';
import { AffectedObjects } from './events.ts';
import { Leases, type LeaseOptions } from './leases.ts';
import { Liveness } from './liveness.ts';
import { NetworkStateCache } from './network-state-cache.ts';
import { IngressState } from './ingress-state.ts';
import { refuseUnencryptedAgent } from './node-encryption.ts';
import { isHostAlive } from './reachable.ts';
import { sessionTiming } from './session-timing.ts';
import { SessionIndex } from './session-index.ts';
import { AgentSession, type AgentStream, type Sources } from './session.ts';
import { HeartbeatMonitor } from './heartbeat-monitor.ts';
import { StatusWriter } from './status-writer.ts';
import { Tunnels, type Tunnel } from './tunnels.ts';

export interface DispatcherOptions extends Pick<LeaseOptions, 'confirmTerm'> {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  /** Where agents find the bus, `host:port`. */
  readonly busAddresses: () => readonly string[];
  readonly newId?: () => string;
  /** Whether a host answers though its agent does not; asks the host itself when absent. */
  readonly isHostAlive?: (address: string) => Promise<boolean>;
}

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
  readonly #sessions: SessionIndex;
  readonly #broadcaster: Broadcaster;
  readonly #statuses: StatusWriter;
  readonly #tunnels: Tunnels;
  readonly #content: ContentReplicator;
  readonly #liveness: Liveness;
  readonly #leases: Leases;
  readonly #running: Running;
  #cache = new NetworkStateCache();
  #common = new IngressState();
  #needsRebuild = true;
  /** Sessions wait for the first build of the feeds. */
  readonly #built = Promise.withResolvers<void>();
  /** The version of the last change that the feeds reflect. */
  #version = 0;
  #events: ChangeEvent[] = [];
  readonly #drains: Drains;
  readonly #silence: HeartbeatMonitor;
  #cancelReview: () => void = () => undefined;
  #isStopped = false;

  constructor(options: DispatcherOptions) {
    const { store, clock, log } = options;
    this.#options = options;
    this.#sessions = new SessionIndex(() => store.view());
    this.#broadcaster = new Broadcaster(clock, (feed) => this.#sessions.usersOf(feed.name));
    const watcher = store.watch();
    const { view } = watcher;
    const periodMs = (): number => sessionTiming(store.view()).heartbeatPeriodMs;
    const ready = view.list('NODE').filter((node) => node.status.state === 'READY');
    this.#liveness = new Liveness(
      periodMs,
      ready.map((node) => node.id),
      clock.now(),
      () => sessionTiming(store.view()).reconnectSpreadMs,
    );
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

  /**
   * The version of a network that all hosts which need it have in their kernels; 0 while some node's word is missing, Infinity when no
   * node needs it.
   */
  acknowledgedVersion(networkId: string): number {
    return this.#sessions.acknowledgedVersion(networkId);
  }

  /** A byte stream to a node's own API (empty address), or to `task:<task id>:<port>`. */
  async openTunnel(nodeId: string, address: string): Promise<Tunnel> {
    const session = this.#sessions.get(nodeId);
    if (session === undefined)
      throw new AppError('nodeDisconnected', `node ${nodeId} is not connected; wait until it is ready`);
    return this.#tunnels.open(nodeId, (tunnelId) => session.write({ tunnel: { tunnelId, address } }));
  }

  /** Ends all sessions, so that agents look for the next leader. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#silence.stop();
    this.#broadcaster.stop();
    this.#leases.stop();
    this.#content.stop();
    this.#cancelReview();
    for (const session of this.#sessions.values())
      session.end(new NotLeaderError('this manager is no longer the leader'));
    await Promise.all([this.#running.stop(), this.#statuses.stop()]);
  }

  #note(batch: Batch): void {
    this.#needsRebuild ||= batch.overflow;
    for (const event of batch.events) this.#events.push(event);
  }

  async #rebuild(): Promise<void> {
    const view = this.#options.store.view();
    const cache = await runInSlices(NetworkStateCache.build(view));
    this.#common = await runInSlices(IngressState.build(view));
    this.#cache = cache;
    this.#version = view.version;
    this.#needsRebuild = false;
    this.#built.resolve();
    for (const { id } of view.list('NODE')) this.#sessions.noteNode(id);
    for (const { nodeId } of this.#sessions.values()) this.#endIfGone(nodeId);
    this.#broadcaster.add([], this.#sessions.values());
  }

  async #passOn(): Promise<undefined> {
    if (this.#needsRebuild) await this.#rebuild();
    const view = this.#options.store.view();
    const events = this.#events.filter((event) => event.version > this.#version);
    this.#events = [];
    const touched = new AffectedObjects();
    for (const event of events) touched.note(event, view, this.#cache);
    const feeds = touched.update(view, this.#cache, this.#common);
    // The view may be newer than the events, and its version would promise changes that the feeds lack.
    this.#version = events.at(-1)?.version ?? this.#version;
    for (const feed of feeds) feed.version = this.#version;
    this.#broadcaster.add(feeds, this.#sessionsAffectedBy(touched));
    for (const nodeId of touched.places) {
      this.#sessions.noteNode(nodeId);
      this.#endIfGone(nodeId);
    }
    if (!touched.heartbeats) return;
    // Agents learn of it when they begin anew.
    for (const session of this.#sessions.values())
      session.end(new AppError('unavailable', 'the heartbeat period changed'));
  }

  #sessionsAffectedBy({ managers, nodes, dependencies }: AffectedObjects): Iterable<AgentSession> {
    if (managers) return this.#sessions.values();
    const users = [...dependencies].flatMap((id) => [...this.#sessions.usersOf(id)]);
    return new Set([...[...nodes].flatMap((id) => this.#sessions.get(id) ?? []), ...users]);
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
    await this.#built.promise;
    await this.#welcome(nodeId, hello);
    // Also where the lead was lost while the node's state was on its way: nobody would end this session any more.
    if (this.#isStopped) throw new NotLeaderError('this manager is no longer the leader');
    const view = (): ReturnType<Store['view']> => this.#options.store.view();
    const sources: Sources = {
      view,
      common: () => this.#common,
      isHeld: (task) => this.#drains.isHeld(task, view()),
      network: (id) => this.#cache.feed(id),
      onMore: () => this.#broadcaster.requeue(session),
      onUse: (id, isUsed) => this.#sessions.setUse(session, id, isUsed),
    };
    const session = new AgentSession(nodeId, stream, sources, hello.feeds);
    this.#sessions.get(nodeId)?.end(new AppError('cancelled', 'the node opened a newer session'));
    this.#sessions.add(session);
    this.#content.disconnect(nodeId);
    try {
      const busAddresses = [...this.#options.busAddresses()];
      const { heartbeatPeriodMs } = sessionTiming(view(), 0);
      const clusterId = view().cluster()?.id ?? '';
      await session.write({ welcome: { heartbeatPeriodMs, clusterId, busAddresses } });
      session.flush();
      await Promise.race([this.#listen(messages, session), session.ended, untilAborted(context.signal)]);
    } finally {
      session.end(new AppError('cancelled', 'the session has ended'));
      if (this.#sessions.delete(session)) this.#content.disconnect(nodeId);
    }
  }

  /** The node is ready from here on. */
  async #welcome(nodeId: string, { description, address, vtepAddress }: Hello): Promise<void> {
    this.#liveness.heard(nodeId, this.#options.clock.now());
    await this.#updateFor(nodeId, (tx) => {
      const node = tx.get('NODE', nodeId);
      if (node === undefined) throw removedError(nodeId);
      refuseUnencryptedAgent({ ...node, description }, tx.view.cluster());
      const next: Partial<Node> = {
        description,
        status: { state: 'READY', message: '', address },
        network: { ...node.network, vtepAddress, vtepPort: tx.view.cluster()?.spec.dataPathPort ?? 0 },
      };
      if (!isEqual({ ...node, ...next }, node)) tx.patch('NODE', nodeId, next);
    });
  }

  /** A write that the node's further messages wait for. */
  #updateFor(nodeId: string, build: (tx: Transaction) => void): Promise<void> {
    const { store, clock } = this.#options;
    return this.#liveness.pauseDuring(nodeId, store.update(build), () => clock.now());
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
      session.answerHeartbeat();
    }
    const { description } = message;
    if (description !== undefined) {
      await this.#updateFor(nodeId, (tx) => {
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
    const feed = this.#cache.feed(networkId);
    if (feed === undefined) throw new AppError('notFound', `network ${networkId} not found`);
    if (session?.usedIds.has(networkId) !== true) {
      throw new AppError('forbidden', `no task on this node is attached to network ${networkId}`);
    }
    return { networkId, version: feed.version, endpoints: feed.list('endpoints'), services: feed.list('services') };
  }

  /** Lets stops through that were held back, for as long as there are any; see Drains. */
  #reviewDrains(): void {
    this.#cancelReview();
    if (this.#isStopped) return;
    this.#cancelReview = this.#options.clock.after(drainReviewMs, () => {
      const mesh = { version: this.#common.published.version, upTo: this.#version };
      const nodeIds = this.#drains.review(this.#options.store.view(), (id) => this.acknowledgedVersion(id), mesh);
      this.#broadcaster.add(
        [],
        [...nodeIds].flatMap((id) => this.#sessions.get(id) ?? []),
      );
      if (!this.#drains.isEmpty) this.#reviewDrains();
    });
  }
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
