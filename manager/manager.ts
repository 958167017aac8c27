import { chmod, mkdir, rm } from 'node:fs/promises';
import type { Server } from 'node:net';
import { dirname } from 'node:path';
import { X509Certificate } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { createLog, systemClock, type Log } from '../proto/base/index.ts';
import { AppError, identityOf, serve, TlsListener, type Implementations, type RpcServer } from '../proto/rpc/index.ts';
import { hasRetiredRoot } from '../proto/rpc/tls/trust.ts';
import { startAnnouncing } from './announce.ts';
import type { AdmitClient } from '../proto/rpc/server.ts';
import { admitClients, AuditLog, LeaderClient } from './api/index.ts';
import { Bus, type BusOptions } from './bus/index.ts';
import { readCredentials, type ManagerConfig } from './config.ts';
import { startLeading } from './leading.ts';
import { openQuorumMonitor, startOutageReport } from './quorum/index.ts';
import { demoteLostManagers, untilLeading } from './recovery.ts';
import { callErrors, createServices } from './services.ts';
import { openState } from './state.ts';
import type { Store } from './store/index.ts';
import { followTerms } from './term.ts';

const termEndMs = 2000;

export interface ManagerOptions {
  readonly config: ManagerConfig;
  /** The socket that is already bound to the API's port, if that port is privileged and had to be bound as root. */
  readonly boundPort?: Server | undefined;
  readonly log: Log;
  /** Called after a fatal error. The process should then exit, so that its agent restarts it. */
  readonly onFailure: (error: Error) => void;
}

export interface Manager {
  /** Loads renewed certificates. */
  reload(): Promise<void>;
  /** Transfers leadership, then stops all components. */
  stop(): Promise<void>;
}

/** Wires a manager's components together, and resolves when its API is serving. */
export async function startManager({ config, boundPort, log, onFailure }: ManagerOptions): Promise<Manager> {
  let credentials = await readCredentials(config);
  const clusterId = identityOf(new X509Certificate(credentials.certificate).raw)?.clusterId ?? '';
  const listener = new TlsListener(credentials, boundPort);
  const { store, raft, lease, metrics } = await openState({
    config,
    clusterId,
    credentials: () => credentials,
    onFailure,
  });
  const bus = new Bus(busOptions(config, clusterId, store));
  const leader = new LeaderClient(raft, () => credentials);
  let term: ReturnType<typeof startLeading> | undefined;
  const date = { now: (): number => term?.date.now() ?? 0 };
  const audit = new AuditLog({ store, raft, leader, clock: systemClock, date, log: createLog({ component: 'audit' }) });
  const quorumLog = createLog({ component: 'quorum' });
  const monitor = await openQuorumMonitor({ ...config, raft, credentials: () => credentials, log: quorumLog });
  const terms = followTerms({
    raft,
    log,
    onFailure,
    start: (followsOutage) => {
      const { reports, stats, flow } = bus.telemetry;
      term = startLeading({
        store,
        raft,
        bus,
        reports,
        stats,
        pastStats: (sinceMs) => bus.telemetry.stat.since(sinceMs),
        latestReports: () => flow.latest(),
        audit,
        ownNodeId: config.nodeId,
        followsOutage,
      });
      // Release the components' indexes and health series, which a follower has no use for.
      const release = { stop: async () => void (term = undefined) };
      return [
        release,
        ...term.running,
        startOutageReport({
          store,
          monitor,
          detector: term.detector,
          clock: systemClock,
          log: quorumLog,
        }),
      ];
    },
  });
  const { forUsers, forNodes } = createServices({
    store,
    raft,
    lease,
    metrics,
    bus,
    leader,
    audit,
    quorum: { monitor, ownNodeId: config.nodeId },
    dispatcher: () => (raft.status().leading ? term?.dispatcher : undefined),
    floating: () => (raft.status().leading ? term?.floating : undefined),
    backups: () => (raft.status().leading ? term?.backups : undefined),
    restores: () => (raft.status().leading ? term?.restores : undefined),
    detector: () => (raft.status().leading ? term?.detector : undefined),
    requests: () => (raft.status().leading ? term?.requests : undefined),
    nodesAhead: () => (raft.status().leading ? (term?.history.nodesAhead() ?? []) : []),
  });
  const servers: RpcServer[] = [];
  const announcing = startAnnouncing({ config, raft, credentials: () => credentials, log });

  const manager: Manager = {
    async reload() {
      const { root } = credentials;
      credentials = await readCredentials(config);
      listener.renew(credentials);
      if (hasRetiredRoot(root, credentials.root)) bus.disconnectPeers();
      else bus.reload();
    },
    async stop() {
      const ended = terms.stop();
      // Limit the wait for the term's end, because without a quorum, components block on writes that fail only when Raft stops.
      await Promise.race([Promise.all([ended, audit.flush()]), sleep(termEndMs)]);
      // Stop Raft before the servers, which must stay up during the leadership transfer.
      await raft.stop();
      await ended;
      // Give the audit log time to send the new leader its records of calls that ended during the transfer.
      await Promise.race([audit.stop(), sleep(termEndMs, undefined, { ref: false })]);
      leader.close();
      await Promise.all([...servers.map((server) => server.stop()), bus.stop(), announcing.stop(), monitor.stop()]);
    },
  };
  try {
    servers.push(...(await listen(config, listener, { ...forUsers, ...forNodes }, admitClients(forUsers, store))));
    if (config.mode !== 'restart') await untilClusterLoaded(store);
    // After `cluster init`, wait until this manager leads, because a request usually follows at once and the first election is slow on a
    // busy host.
    if (config.mode === 'init') await untilLeading(raft);
    if (config.mode === 'recover') await demoteLostManagers(store, raft, config.nodeId);
  } catch (error) {
    await manager
      .stop()
      .catch((failure: unknown) => log.error({ err: failure }, 'the manager did not shut down cleanly'));
    throw error;
  }
  return manager;
}

function busOptions(config: ManagerConfig, clusterId: string, store: Store): BusOptions {
  const { nodeId, listenAddress, advertiseAddress, busDirectory: directory, busPorts } = config;
  const hostOf = (address: string): string => address.replace(/:\d+$/, '');
  return {
    store,
    clock: systemClock,
    log: createLog({ component: 'bus' }),
    nodeId,
    clusterId,
    listenHost: hostOf(listenAddress),
    advertiseHost: hostOf(advertiseAddress),
    directory,
    files: config,
    ...(busPorts === undefined ? {} : { ports: busPorts }),
  };
}

/** Serves other nodes over mTLS, and local root over a Unix socket. */
async function listen(
  config: ManagerConfig,
  listener: TlsListener,
  services: Implementations,
  admitClient: AdmitClient,
): Promise<RpcServer[]> {
  const onError = callErrors();
  const remote = await serve({ address: config.listenAddress, listener, services, admitClient, onError });
  await mkdir(dirname(config.socket), { recursive: true });
  // Remove the socket that a killed manager may have left behind.
  await rm(config.socket, { force: true });
  const { RaftTransport: _, ...localServices } = services;
  const local = await serve({ address: `unix:${config.socket}`, services: localServices, onError });
  await chmod(config.socket, 0o600);
  return [remote, local];
}

const joinTimeoutMs = 60_000;

/** Waits until a new member has received the cluster state, without which it cannot serve requests. */
async function untilClusterLoaded(store: Store): Promise<void> {
  const watch = store.watch({ signal: AbortSignal.timeout(joinTimeoutMs) });
  if (watch.view.cluster() !== undefined) return watch.close();
  for await (const _ of watch) if (store.view().cluster() !== undefined) return;
  throw new AppError('timeout', 'did not receive the cluster state from the other managers; check their logs');
}
