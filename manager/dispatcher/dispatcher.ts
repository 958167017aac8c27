import {
  follow,
  newId,
  Notifier,
  Reconciler,
  untilAborted,
  type Clock,
  type Log,
  type Running,
} from '../../proto/base/index.ts';
import { Pace } from '../../proto/base/pace.ts';
import { runInSlices } from '../../proto/base/sliced-work.ts';
import type { AgentMessage } from '../../proto/gen/tallship/v1/AgentMessage.ts';
import type { ExitRequest } from '../../proto/gen/tallship/v1/ExitRequest.ts';
import type { Hello } from '../../proto/gen/tallship/v1/Hello.ts';
import type { ShutdownProgress } from '../../proto/gen/tallship/v1/ShutdownProgress.ts';
import type { ShutdownStep } from '../../proto/gen/tallship/v1/ShutdownStep.ts';
import type { Node } from '../../proto/model/index.ts';
import { isEqual } from '../../proto/model/index.ts';
import { ingressFeed } from '../../proto/rpc/feed-page.ts';
import { AppError, NotLeaderError, type CallContext, type Implementation } from '../../proto/rpc/index.ts';
import { networkState } from '../legacy/legacy-sender.ts';
import {
  behindError,
  putInventory,
  requireSeen,
  type Batch,
  type ChangeEvent,
  type Store,
  type Transaction,
} from '../store/index.ts';
import { isToStart } from './assignment-set.ts';
import { Attachments, type AttachmentOptions } from './network/attachments.ts';
import { revokeProtocol } from '../../proto/model/cluster/standby-renewal.ts';
import { Broadcaster } from './broadcaster.ts';
import { relayContent } from './tunnels/content-relay.ts';
import { ContentReplicator, type ContentReplicatorOptions } from './tunnels/content-replicator.ts';
import { Drains } from './routes/drains.ts';
import { AffectedObjects } from './affected-objects.ts';
import { HostClaims, isSameHost, isUnannouncedReboot, type HostClaimsOptions } from './liveness/host-claims.ts';
import type { LeaderHistory } from './leader-history.ts';
import { Leases, type LeaseOptions } from './liveness/leases.ts';
import { Liveness } from './liveness/liveness.ts';
import { NetworkStateCache } from './network/network-state-cache.ts';
import { IngressState } from './routes/ingress-state.ts';
import { refuseUnencryptedAgent } from './network/node-encryption.ts';
import { withKnownMtu } from './network/node-mtu.ts';
import { ProxyFeed } from './routes/proxy-feed.ts';
import { ProxyNodes } from './routes/proxy-nodes.ts';
import { isHostAlive } from './liveness/reachable.ts';
import { sessionTiming } from './session-timing.ts';
import { SessionIndex } from './session-index.ts';
import { AgentSession, type AgentStream, type Sources } from './session.ts';
import { HeartbeatMonitor, type HeartbeatMonitorOptions } from './liveness/heartbeat-monitor.ts';
import { StartHolds } from './network/start-holds.ts';
import { StatusWriter } from './status-writer.ts';
import { StepRelay } from './tunnels/step-relay.ts';
import { Tunnels, type Endpoint, type NodeTunnel } from './tunnels/tunnels.ts';

export interface DispatcherOptions
  extends
    Pick<LeaseOptions, 'confirmTerm' | 'volumeLeaseOf'>,
    Pick<HostClaimsOptions, 'markRolledBack'>,
    Pick<AttachmentOptions, 'attach'>,
    Pick<HeartbeatMonitorOptions, 'ownNodeId' | 'followsOutage'>,
    Pick<ContentReplicatorOptions, 'standbyNeeds'> {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  /** Returns the `host:port` addresses at which agents connect to the event bus. */
  readonly busAddresses: () => readonly string[];
  readonly history?: Pick<LeaderHistory, 'position' | 'isBehind'>;
  readonly newId?: () => string;
  readonly shutdowns?: {
    advance(nodeId: string, step: ShutdownStep): Promise<ShutdownProgress>;
    announceExit(nodeId: string, request: ExitRequest): Promise<ShutdownProgress>;
  };
  /** Whether a host responds although its agent does not. The default probes the host. */
  readonly isHostAlive?: (address: string) => Promise<boolean>;
}

/** How often delayed stops and starts are reviewed without an acknowledgement, because they may time out or a node may go down. */
const holdReviewMs = 100;

/** Sends agents their assignments, records their reports and detects missed heartbeats. Runs on the leader, for one term. */
export class Dispatcher implements Running {
  readonly service: Implementation<'Dispatcher'> = {
    Session: (stream, context) => this.#runSession(stream, context),
    CheckClaim: async (request, context) => {
      const node = this.#requireNode(nodeIdOf(context));
      if (request.takeOver) return { generation: this.#claims.takeOver(node) };
      const { seen } = request;
      if (seen !== undefined && (await this.#options.history?.isBehind(node.id, { ...node, seen })) === true)
        throw behindError();
      if (request.rejoin) return { generation: await this.#claims.rejoin(node, request, context.address) };
      await this.#claims.check(node, request);
      return {};
    },
    GetNetworkState: async ({ networkId }, context) =>
      networkState(networkId, this.#cache.feed(networkId), this.#sessions.get(nodeIdOf(context))?.usedIds),
    AcceptTunnel: (stream, context) => {
      const [id = ''] = context.metadata.get('ts-tunnel');
      return this.#tunnels.accept(id.toString(), nodeIdOf(context), stream, context.signal);
    },
    FindAttachableNetwork: async ({ reference }, context) => {
      this.#requireNode(nodeIdOf(context));
      return this.#attachments.findNetwork(reference);
    },
    Leave: (_, context) => this.#leave(nodeIdOf(context)),
    ShutDown: async ({ step }, context) => {
      this.#claims.noteShutdown(nodeIdOf(context));
      return (await this.#options.shutdowns?.advance(nodeIdOf(context), step)) ?? {};
    },
    AnnounceExit: async (request, context) =>
      (await this.#options.shutdowns?.announceExit(nodeIdOf(context), request)) ?? {},
    RenewLease: async (request, context) => {
      requireSeen(this.#options.store.view(), request.seen);
      return this.#leases.renew(nodeIdOf(context), request);
    },
    FetchContent: (request, context) =>
      relayContent(request, {
        fetcher: this.#endpointOf(nodeIdOf(context)),
        signal: context.signal,
        replicator: this.#content,
        openTunnel: (nodeId, address) => this.openTunnel(nodeId, address),
      }),
    ReplicateContent: async ({ digests, leavingNodeId, nodeIds }, context) => {
      if (this.#options.store.view().get('NODE', nodeIdOf(context))?.spec.role !== 'MANAGER') {
        throw new AppError('forbidden', 'only a manager node may ask for content to be replicated');
      }
      return leavingNodeId === '' ? this.#content.replicate(digests, nodeIds) : this.#content.evacuate(leavingNodeId);
    },
  };

  readonly ingress: ProxyNodes;
  readonly #options: DispatcherOptions;
  readonly #sessions: SessionIndex;
  readonly #broadcaster: Broadcaster;
  readonly #statusWriter: StatusWriter;
  readonly #tunnels: Tunnels;
  readonly #content: ContentReplicator;
  readonly #liveness: Liveness;
  readonly #leases: Leases;
  readonly #attachments: Attachments;
  readonly #claims: HostClaims;
  readonly #running: Running;
  #cache = new NetworkStateCache();
  #ingress = new IngressState();
  #proxies = new ProxyFeed();
  #needsRebuild = true;
  /**
   * Resolves when the feeds (the shared state that is streamed to agents) have been built for the first time in this term. New sessions
   * wait for it.
   */
  readonly #built = Promise.withResolvers<void>();
  /** The store version of the last change that is included in the feeds that agents are sent. */
  #version = 0;
  readonly #progress = new Notifier();
  #events: ChangeEvent[] = [];
  readonly #drains: Drains;
  readonly #starts: StartHolds;
  readonly #heartbeatMonitor: HeartbeatMonitor;
  readonly #holdReconciler: Reconciler;
  /** Limits the reviews that acknowledgements cause, because a review reads the sessions of all nodes. */
  readonly #reviewPace = new Pace(10);
  #isStopped = false;

  constructor(options: DispatcherOptions) {
    const { store, clock, log } = options;
    this.#options = options;
    this.#sessions = new SessionIndex(() => store.view());
    this.#broadcaster = new Broadcaster(clock, (feed) => this.#sessions.usersOf(feed.name));
    this.ingress = new ProxyNodes({
      store,
      sessions: this.#sessions,
      proxies: () => this.#proxies,
      upTo: () => this.#version,
      progress: this.#progress,
    });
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
    this.#statusWriter = new StatusWriter(options);
    const relay = new StepRelay({
      openTunnel: (nodeId, address) => this.openTunnel(nodeId, address),
      findNode: (nodeId) => store.view().get('NODE', nodeId),
    });
    this.#leases = new Leases({ ...options, revokeSteps: relay.steps(revokeProtocol) });
    this.#attachments = new Attachments({ ...options, sessions: this.#sessions });
    this.#tunnels = new Tunnels(clock, options.newId ?? newId);
    this.#content = new ContentReplicator({
      ...options,
      view: () => store.view(),
      hasSession: (id) => this.#sessions.has(id),
      send: (id, content) => this.#sessions.get(id)?.send({ content }),
    });
    const onError = (error: unknown): void => log.error({ err: error }, 'failed to send changes to the agents');
    this.#running = follow({
      source: watcher,
      clock,
      onError,
      follower: { observe: (batch: Batch) => this.#collect(batch), work: async () => this.#publishChanges() },
    });
    this.#drains = new Drains(
      () => clock.now(),
      () => this.#holdReconciler.markDirty(),
    );
    this.#starts = new StartHolds({
      now: () => clock.now(),
      onFirst: () => this.#holdReconciler.markDirty(),
      hasPolicies: (id) => this.#cache.hasPolicies(id),
      acknowledgedVersion: (id) => this.acknowledgedVersion(id),
    });
    this.#holdReconciler = new Reconciler({ reconcile: () => this.#reviewHolds(), onError, clock });
    const hosts = { isHostAlive: options.isHostAlive ?? isHostAlive };
    this.#claims = new HostClaims({ ...options, ...hosts, sessionOf: (id) => this.#sessions.get(id) });
    this.#heartbeatMonitor = new HeartbeatMonitor({
      ...options,
      periodMs,
      liveness: this.#liveness,
      hasSession: (id) => this.#sessions.has(id),
      latestClaimOf: (node) => this.#claims.latestClaimOf(node),
      ...hosts,
    });
  }

  /**
   * Returns the highest version of a network that all nodes using the network have applied. It is 0 until each of those nodes has reported,
   * and Infinity if no node uses the network.
   */
  acknowledgedVersion(networkId: string): number {
    return this.#sessions.acknowledgedVersion(networkId);
  }

  /** A byte stream to a node's own API (empty address), or to `task:<task id>:<port>`. */
  async openTunnel(nodeId: string, address: string): Promise<NodeTunnel> {
    const session = this.#sessions.get(nodeId);
    if (session === undefined) {
      const name = this.#options.store.view().get('NODE', nodeId)?.description.hostname || nodeId;
      throw new AppError('nodeDisconnected', `node ${name} is not connected; wait until it is ready`);
    }
    const tunnel = await this.#tunnels.open(nodeId, (tunnelId) => session.write({ tunnel: { tunnelId, address } }));
    return { ...tunnel, ...this.#endpointOf(nodeId) };
  }

  #endpointOf(nodeId: string): Endpoint {
    return { nodeId, address: this.#options.store.view().get('NODE', nodeId)?.status.address ?? '' };
  }

  /** Ends all sessions, so that agents look for the next leader. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#heartbeatMonitor.stop();
    this.#broadcaster.stop();
    this.#leases.stop();
    this.#content.stop();
    for (const session of this.#sessions.values())
      session.end(new NotLeaderError('this manager is no longer the leader'));
    await Promise.all([this.#running.stop(), this.#statusWriter.stop(), this.#holdReconciler.stop()]);
  }

  #collect(batch: Batch): void {
    this.#needsRebuild ||= batch.overflow;
    for (const event of batch.events) this.#events.push(event);
    const isAdded = batch.events.some(({ kind, action }) => kind === 'FLOATING_IP' && action === 'created');
    if (isAdded || (batch.overflow && this.#options.store.view().count('FLOATING_IP') > 0))
      for (const session of this.#sessions.values()) session.send({ hasFloatingIps: true });
  }

  async #rebuild(): Promise<void> {
    const view = this.#options.store.view();
    const cache = await runInSlices(NetworkStateCache.build(view));
    this.#ingress = await runInSlices(IngressState.build(view));
    this.#cache = cache;
    this.#proxies = ProxyFeed.build(view);
    this.#version = view.version;
    this.#needsRebuild = false;
    this.#attachments.updateBridges(view);
    this.#built.resolve();
    for (const { id } of view.list('NODE')) this.#sessions.noteNode(id);
    for (const { nodeId } of this.#sessions.values()) this.#endIfGone(nodeId);
    this.#broadcaster.add([], this.#sessions.values());
  }

  async #publishChanges(): Promise<undefined> {
    if (this.#needsRebuild) await this.#rebuild();
    const view = this.#options.store.view();
    const events = this.#events.filter((event) => event.version > this.#version);
    this.#events = [];
    const affected = new AffectedObjects();
    for (const event of events) {
      affected.note(event, view, this.#cache);
      this.#proxies.note(event, view);
    }
    const feeds = affected.update(view, this.#cache, this.#ingress);
    const hadRoutes = this.#proxies.hasRoutes;
    if (this.#proxies.update(view)) feeds.push(this.#proxies.feed);
    affected.allNodes ||= this.#proxies.hasRoutes !== hadRoutes;
    // Take the version from the last event. The view may be newer than the events, so its version would claim changes that the feeds do not
    // contain yet.
    this.#version = events.at(-1)?.version ?? this.#version;
    for (const feed of feeds) feed.version = this.#version;
    this.#progress.notify();
    this.#broadcaster.add(feeds, this.#sessionsAffectedBy(affected));
    for (const nodeId of affected.nodeAddresses) {
      this.#sessions.noteNode(nodeId);
      this.#endIfGone(nodeId);
    }
    if (affected.networks) this.#attachments.updateBridges(view);
    if (!affected.heartbeats) return;
    // End all sessions, because agents learn the new heartbeat period only when they reconnect.
    for (const session of this.#sessions.values())
      session.end(new AppError('unavailable', 'the heartbeat period changed'));
  }

  #sessionsAffectedBy({ allNodes, nodes, dependencies }: AffectedObjects): Iterable<AgentSession> {
    if (allNodes) return this.#sessions.values();
    const users = [...dependencies].flatMap((id) => [...this.#sessions.usersOf(id)]);
    return new Set([...[...nodes].flatMap((id) => this.#sessions.get(id) ?? []), ...users]);
  }

  /**
   * Ends the session of a node that was removed or marked down. A node that was marked down must reconnect even if it has sent a heartbeat
   * since, because only a new session makes a node ready.
   */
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

  async #runSession(stream: AgentStream, context: CallContext): Promise<void> {
    const nodeId = nodeIdOf(context);
    const messages = stream[Symbol.asyncIterator]();
    const first = await messages.next();
    const hello = first.done === true ? undefined : first.value.hello;
    if (hello === undefined) throw new AppError('invalid', 'the first message of a session must be hello');
    await this.#built.promise;
    const { history } = this.#options;
    if ((await history?.isBehind(nodeId, hello)) === true) {
      // The node is alive, so its tasks and volumes must not be given to others on the strength of an older state.
      if (this.#options.store.view().get('NODE', nodeId)?.status.state === 'READY')
        this.#liveness.heard(nodeId, this.#options.clock.now());
      throw behindError();
    }
    const before = this.#requireNode(nodeId);
    await this.#admit(before, hello);
    // Check again for loss of leadership during the write, because a stopped dispatcher would never end this session.
    if (this.#isStopped) throw new NotLeaderError('this manager is no longer the leader');
    const view = (): ReturnType<Store['view']> => this.#options.store.view();
    const sources: Sources = {
      view,
      position: history && (() => history.position()),
      ingress: () => this.#ingress,
      isHeld: (task) => (isToStart(task) ? this.#starts : this.#drains).isHeld(task, view()),
      network: (id) => this.#cache.feed(id),
      proxy: () => (this.ingress.includes(nodeId) ? this.#proxies.feed : undefined),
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
      await session.write({ welcome: { heartbeatPeriodMs, clusterId, busAddresses }, ...this.#attachments.initial() });
      if (view().count('FLOATING_IP') > 0) session.send({ hasFloatingIps: true });
      session.flush();
      this.#claims.noteSession(session, before);
      await untilAborted(Promise.race([this.#readMessages(messages, session), session.ended]), context.signal);
    } catch (error) {
      if (!context.signal.aborted) throw error;
    } finally {
      session.end(new AppError('cancelled', 'the session has ended'));
      if (this.#sessions.delete(session)) this.#content.disconnect(nodeId);
      this.#progress.notify();
      if (session.proxyStatus !== undefined) this.ingress.changes.notify(nodeId);
    }
  }

  /**
   * Checks that the host may act as the node and is not a copy of its disk, stores the description from its hello message, and marks the
   * node as ready.
   */
  async #admit(before: Node, hello: Hello): Promise<void> {
    const { id: nodeId } = before;
    const { description, address, vtepAddress, claim } = hello;
    // Count the hello as a heartbeat before the check for a copied disk, which may take a while. A host whose address has changed then
    // stays ready while its old session times out.
    if (isSameHost(before, claim)) this.#liveness.heard(nodeId, this.#options.clock.now());
    await this.#claims.check(before, hello);
    this.#liveness.heard(nodeId, this.#options.clock.now());
    await this.#updateFor(nodeId, (tx) => {
      const node = tx.get('NODE', nodeId);
      if (node === undefined) throw removedError(nodeId);
      if (!isEqual(node.host, before.host))
        throw new AppError('conflict', `node ${nodeId} has just connected; try again`);
      const recorded = claim ?? node.host;
      const host = recorded && { generation: recorded.generation, bootId: claim?.bootId ?? '' };
      refuseUnencryptedAgent({ ...node, description }, tx.view.cluster());
      const shutdown = hello.isShuttingDown === true ? node.status.shutdown : undefined;
      const { exitAnnouncedAtMs } = node.status;
      const exit = hello.isExiting === true && exitAnnouncedAtMs !== undefined && { exitAnnouncedAtMs };
      const next: Partial<Node> = {
        description: putInventory(tx, node, withKnownMtu(description, node)),
        ...(host && { host }),
        ...(isUnannouncedReboot(node, claim) && { unannouncedRebootAtMs: tx.nowMs }),
        status: { state: 'READY', message: '', address, ...(shutdown && { shutdown }), ...exit },
        network: { ...node.network, vtepAddress, vtepPort: tx.view.cluster()?.spec.dataPathPort ?? 0 },
      };
      if (!isEqual({ ...node, ...next }, node)) tx.patch('NODE', nodeId, next);
    });
    this.#claims.noteAdmitted(nodeId, claim);
  }

  #requireNode(nodeId: string): Node {
    const node = this.#options.store.view().get('NODE', nodeId);
    if (node === undefined) throw removedError(nodeId);
    return node;
  }

  /**
   * Writes to the store on behalf of a node. The node's heartbeat deadline is suspended meanwhile, because its messages are not read until
   * the write ends.
   */
  #updateFor(nodeId: string, build: (tx: Transaction) => void): Promise<void> {
    const { store, clock } = this.#options;
    return this.#liveness.pauseDuring(nodeId, store.update(build), () => clock.now());
  }

  /**
   * Marks a node that is leaving the cluster as down at once. Otherwise its agent would be assumed to be restarting for a while, because
   * the host still responds.
   */
  async #leave(nodeId: string): Promise<object> {
    await this.#options.store.update((tx) => {
      const node = tx.get('NODE', nodeId);
      if (node === undefined) return;
      tx.patch('NODE', nodeId, {
        status: { ...node.status, state: 'DOWN', message: 'it has left the cluster', hasLeft: true },
      });
    });
    this.#liveness.forget(nodeId);
    return {};
  }

  async #readMessages(messages: AsyncIterator<AgentMessage>, session: AgentSession): Promise<void> {
    for (let next = await messages.next(); next.done !== true; next = await messages.next()) {
      await this.#handleMessage(next.value, session);
    }
  }

  async #handleMessage(message: AgentMessage, session: AgentSession): Promise<void> {
    const { nodeId } = session;
    this.#liveness.heard(nodeId, this.#options.clock.now());
    this.#claims.noteMessage(session, message);
    // A newer session reports every task again, and a late report of this one could displace a final status that is yet to be stored.
    const isReplaced = (this.#sessions.get(nodeId) ?? session) !== session;
    if (message.reports.length > 0 && !isReplaced) this.#statusWriter.add(nodeId, message.reports);
    if (message.content !== undefined && this.#sessions.get(nodeId) === session) {
      this.#content.report(nodeId, message.content);
    }
    if (message.attachments !== undefined && this.#sessions.get(nodeId) === session) {
      this.#attachments.request(session, message.attachments);
    }
    if (message.proxy !== undefined) {
      session.proxyStatus = message.proxy;
      this.ingress.changes.notify(nodeId);
    }
    if (message.heartbeat !== undefined) {
      const applied = session.acknowledgedVersion(ingressFeed);
      session.acknowledge(message.heartbeat.networks);
      if (session.acknowledgedVersion(ingressFeed) !== applied) this.ingress.changes.notify(nodeId);
      session.answerHeartbeat();
      const nowMs = this.#options.clock.now();
      if (this.#hasHolds && this.#reviewPace.next(nowMs) <= nowMs) this.#holdReconciler.markDirty();
    }
    const { description, generation = 0 } = message;
    if (description === undefined && generation === 0) return;
    const written = this.#updateFor(nodeId, (tx) => {
      const node = tx.get('NODE', nodeId);
      if (node === undefined || this.#sessions.get(nodeId) !== session) return;
      const stored = description && putInventory(tx, node, withKnownMtu(description, node));
      if (stored !== undefined && !isEqual(node.description, stored)) tx.patch('NODE', nodeId, { description: stored });
      if (node.host !== undefined && generation > node.host.generation)
        tx.patch('NODE', nodeId, { host: { ...node.host, generation } });
    });
    await this.#answerDuring(session, written);
  }

  /**
   * Sends heartbeat responses periodically until a write ends. The agent's heartbeats are not read during the write, and without responses
   * the agent would consider a leader with a slow disk dead.
   */
  async #answerDuring(session: AgentSession, written: Promise<void>): Promise<void> {
    const { store, clock } = this.#options;
    const { heartbeatPeriodMs } = sessionTiming(store.view(), 0);
    const answer = (): void => {
      session.answerHeartbeat();
      cancel = clock.after(heartbeatPeriodMs, answer);
    };
    let cancel = clock.after(heartbeatPeriodMs / 2, answer);
    await written.finally(() => cancel());
  }

  /**
   * Releases the delayed task stops and starts that may proceed; see `Drains` and `StartHolds`. Returns the delay until the next review, or
   * undefined if nothing is delayed.
   */
  #reviewHolds(): number | undefined {
    const feeds = { mesh: this.#ingress.published.version, ingress: this.#proxies.feed.version, upTo: this.#version };
    const view = this.#options.store.view();
    const nodeIds = this.#drains
      .review(view, (id) => this.acknowledgedVersion(id), feeds)
      .union(this.#starts.review(view));
    const sessions = [...nodeIds].flatMap((id) => this.#sessions.get(id) ?? []);
    if (sessions.length > 0) this.#broadcaster.add([], sessions);
    return this.#hasHolds ? holdReviewMs : undefined;
  }

  get #hasHolds(): boolean {
    return !this.#drains.isEmpty || !this.#starts.isEmpty;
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
