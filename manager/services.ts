import type { Registry } from 'prom-client';
import type { Log } from '../proto/base/index.ts';
import { createLog, systemClock } from '../proto/base/index.ts';
import { restoreProtocol } from '../proto/model/backups/restore.ts';
import { checkpointProtocol } from '../proto/model/data/checkpoint-steps.ts';
import { dnsHookProtocol } from '../proto/model/routes/provider-hooks.ts';
import { AppError, NotLeaderError, type Implementation, type Implementations } from '../proto/rpc/index.ts';
import {
  createControl,
  guardServices,
  notificationsService,
  telemetryService,
  type AuditLog,
  type LeaderClient,
} from './api/index.ts';
import { backupsService, type BackupsServiceOptions } from './api/backups/backups.ts';
import { listWithoutQuorum, quorumService, type QuorumOptions } from './api/health/quorum.ts';
import { certificatesService } from './api/routes/certificates.ts';
import { createIngress } from './api/routes/ingress.ts';
import { floatingServices, type FloatingServicesOptions } from './api/routes/floating-ips.ts';
import { operationsService } from './api/data/operations.ts';
import { restoresService, type RestoresServiceOptions } from './api/backups/restores.ts';
import { departuresService } from './api/cluster/departure.ts';
import { stateEncryption } from './api/cluster/state-encryption.ts';
import { volumeReplication } from './api/data/volume-replication.ts';
import { jobsService } from './api/services/run-job.ts';
import type { Bus } from './bus/index.ts';
import { createAuthority } from './ca/index.ts';
import { DnsHook } from './certificates/index.ts';
import { ClusterMetrics } from './cluster-metrics.ts';
import { dispatcherService, StepRelay, type Dispatcher } from './dispatcher/index.ts';
import { nodeServices } from './node-services.ts';
import type { HealthList } from './health/index.ts';
import type { RaftNode } from './raft/index.ts';
import type { ReadLease } from './read-lease.ts';
import type { PastRequests } from './routes/index.ts';
import type { Store } from './store/index.ts';
import { SecondVoter } from './second-voter.ts';
import type { LatestReports } from './volumes/index.ts';

/** A certificate renewal waits this long for a quorum, and then proceeds without one. */
const refreshTimeoutMs = 2000;

export interface ServicesOptions {
  readonly store: Store;
  readonly raft: RaftNode;
  readonly lease: ReadLease;
  readonly metrics: Registry;
  readonly bus: Bus;
  readonly leader: LeaderClient;
  readonly audit: AuditLog;
  readonly quorum: Pick<QuorumOptions, 'monitor' | 'ownNodeId'>;
  readonly dispatcher: () => Dispatcher | undefined;
  readonly floating: FloatingServicesOptions['floating'];
  readonly backups: BackupsServiceOptions['backups'];
  readonly restores: RestoresServiceOptions['restores'];
  readonly detector: () => HealthList | undefined;
  readonly requests: () => PastRequests | undefined;
  readonly nodesAhead: () => readonly string[];
}

/** Creates the RPC services that every manager serves, whether it is the leader or a follower. */
export function createServices({
  store,
  raft,
  lease,
  metrics,
  bus,
  leader,
  audit,
  quorum,
  dispatcher,
  floating,
  backups,
  restores,
  detector,
  requests,
  nodesAhead,
}: ServicesOptions): { readonly forUsers: Implementations; readonly forNodes: Implementations } {
  const clusterMetrics = new ClusterMetrics(store, raft);
  const openTunnel: Dispatcher['openTunnel'] = async (nodeId, address) => {
    const current = dispatcher();
    if (current === undefined) throw new NotLeaderError('this manager is no longer the leader');
    return current.openTunnel(nodeId, address);
  };
  const relay = new StepRelay({ openTunnel, findNode: (nodeId) => store.view().get('NODE', nodeId) });
  const dnsHook = new DnsHook({ store, clock: systemClock, hookSteps: relay.steps(dnsHookProtocol) });
  const latestReports: LatestReports = () => bus.telemetry.flow.latest();
  const control = createControl({
    store,
    latestReports,
    requests,
    probes: () => detector()?.probes,
    raft: { status: () => raft.status(), linearizableRead: (signal) => lease.confirm(signal) },
    leasedRead: () => lease.read(),
    openTunnel,
    checkpointSteps: relay.steps(checkpointProtocol),
    restoreSteps: relay.steps(restoreProtocol),
    readLogs: (request, signal) => bus.readLogs(request, signal),
    readMetrics: async () => (await metrics.metrics()) + (await clusterMetrics.text()),
  });
  const { FloatingIps, FloatingLeases } = floatingServices({ store, floating });
  const forUsers: Implementations = {
    Control: control,
    Audit: audit.service,
    Telemetry: telemetryService(store, bus),
    Notifications: notificationsService(store, detector),
    Certificates: certificatesService(store),
    Ingress: createIngress({
      store,
      openTunnel,
      dnsHook,
      proxies: () => dispatcher()?.ingress.nodes() ?? [],
      proxyChanges: () => dispatcher()?.ingress.changes,
      healthList: (render) => detector()?.list('', render),
    }),
    Backups: backupsService({ store, backups }),
    VolumeReplication: volumeReplication(store, latestReports),
    Restores: restoresService({ restores }),
    Operations: operationsService(store),
    Jobs: jobsService(store),
    Departures: departuresService(store),
    StateEncryption: stateEncryption(store, raft),
    FloatingIps,
  };
  const secondVoter = new SecondVoter(raft);
  const forNodes: Implementations = {
    Dispatcher: dispatcherService({
      dispatcher,
      view: () => store.view(),
      leader: () => raft.status().leader?.address,
      needsVoteOf: (nodeId) => secondVoter.invite(nodeId),
    }),
    CertificateAuthority: createAuthority({
      store,
      now: Date.now,
      refresh: () => raft.linearizableRead(AbortSignal.timeout(refreshTimeoutMs)),
      forward: (request, context) =>
        leader.isLeading ? undefined : leader.to('CertificateAuthority', context).issue(request),
    }),
    RaftTransport: { ...raft.service, Join: admitManagers(store, raft, secondVoter) },
    FloatingLeases,
    Quorum: quorumService({ ...quorum, store, latestReports }),
    ...nodeServices({ store, raft, bus }),
  };
  const guards = {
    store,
    raft,
    leader,
    audit,
    nodesAhead,
    listWithoutQuorum: listWithoutQuorum({ ...quorum, store, latestReports }),
  };
  return { forUsers: guardServices(forUsers, guards), forNodes };
}

/**
 * Wraps Raft's Join to admit only nodes that have the manager role, because a demoted manager's certificate stays valid. Only a leader that
 * has applied all earlier terms knows the current roles, so any other refuses, where Raft itself would queue the request.
 */
export function admitManagers(
  store: Store,
  raft: Pick<RaftNode, 'status' | 'service'>,
  secondVoter?: SecondVoter,
): Implementation<'RaftTransport'>['Join'] {
  return async (request, context) => {
    const { leading, leader } = raft.status();
    const nodeId = typeof context.peer === 'object' ? context.peer.nodeId : '';
    const returning = secondVoter?.admit(nodeId, request.address);
    if (returning !== undefined) return returning;
    if (!leading) throw new NotLeaderError('this manager is not the leader', leader?.address);
    if (store.view().get('NODE', nodeId)?.spec.role !== 'MANAGER') {
      throw new AppError(
        'forbidden',
        `node ${nodeId} is not a manager; promote it first: tsctl node promote ${nodeId}`,
      );
    }
    return raft.service.Join(request, context);
  };
}

/** Logs a failed call without its payload. */
export function callErrors(log: Log = createLog({ component: 'rpc' })): (method: string, error: unknown) => void {
  return (method, error) => log.error({ err: error, method }, 'RPC failed');
}
