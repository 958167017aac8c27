import { createLog, createRandom, systemClock, type Running } from '../proto/base/index.ts';
import { backupProtocol } from '../proto/model/backups/backup-steps.ts';
import { checkpointProtocol } from '../proto/model/data/checkpoint-steps.ts';
import { cloneProtocol } from '../proto/model/data/clone-steps.ts';
import { deleteVolumeProtocol } from '../proto/model/data/delete-volume.ts';
import { dnsHookProtocol } from '../proto/model/routes/provider-hooks.ts';
import { prefetchProtocol } from '../proto/model/images/prefetch.ts';
import { endLeaseProtocol } from '../proto/model/cluster/lease-end.ts';
import { revokeProtocol } from '../proto/model/cluster/standby-renewal.ts';
import { replicationProtocol } from '../proto/model/data/replication-steps.ts';
import { restoreProtocol } from '../proto/model/backups/restore.ts';
import type { Steps } from '../proto/model/data/steps.ts';
import { moveProtocol, type MoveReply, type MoveStep } from '../proto/model/data/volume-move.ts';
import { resendSubject } from '../proto/model/health/telemetry.ts';
import { encode } from '../proto/rpc/index.ts';
import { submitDeployment } from './api/stacks/deployments.ts';
import { getsAddressesWithout, startAllocator, type Allocator } from './allocator/index.ts';
import {
  serviceScaler,
  stackWriter,
  startEvents,
  startOneOffCollector,
  startSweeper,
  startVersionCollector,
  type AuditLog,
} from './api/index.ts';
import { startAutoscaler } from './autoscaler/index.ts';
import { BackupLeader, startRehearser } from './backups/index.ts';
import { blocksBackups, RestoreRequests, startRestorer } from './backups/restore/index.ts';
import type { Bus } from './bus/index.ts';
import { startRootRotation } from './ca/index.ts';
import { startIssuer } from './certificates/index.ts';
import {
  replacementsOf,
  restoreVolumes,
  startCheckpointer,
  startCloner,
  startDeployer,
  startVolumeDeleter,
} from './deployments/index.ts';
import { isHostAlive, LeaderHistory, startDispatcher, StepRelay, type Dispatcher } from './dispatcher/index.ts';
import { FloatingLeases } from './floating/index.ts';
import { startMembers } from './members.ts';
import type { HealthList } from './health/index.ts';
import { sendWebhook, startNotifier, type NotifierOptions } from './notifications/index.ts';
import { startOrchestrator, startTaskDateRepair } from './orchestrator/index.ts';
import { startPreviewExpiry } from './previews/index.ts';
import type { RaftNode } from './raft/index.ts';
import { startRebalancer } from './rebalancer/index.ts';
import { startRejoinCleanup } from './rejoin-cleanup.ts';
import { RequestHistory, type PastReports } from './routes/index.ts';
import { fitsBeside, startScheduler, tryPlacement } from './scheduler/index.ts';
import { Shutdowns } from './shutdowns/index.ts';
import { AgreedDate, type Store } from './store/index.ts';
import {
  markRolledBack,
  standbyNeeds,
  startMover,
  startReplicator,
  trackVolumes,
  type LatestReports,
  volumeLeaseOf,
} from './volumes/index.ts';
import { startSettingsFollower } from './volumes/settings/index.ts';

export interface LeadingOptions {
  readonly store: Store;
  readonly raft: RaftNode;
  readonly bus: Pick<Bus, 'publish' | 'addresses'>;
  readonly reports: NotifierOptions['reports'];
  readonly stats?: NotifierOptions['reports'];
  readonly pastStats?: PastReports;
  readonly latestReports?: LatestReports;
  readonly audit?: Pick<AuditLog, 'record'>;
  readonly ownNodeId?: string;
  /** Whether the cluster had no leader for a while before this term; see `TermsOptions.start`. */
  readonly followsOutage?: boolean;
  /** How volume moves reach the agents. Default: through the dispatcher's tunnels. */
  readonly moveSteps?: Steps<MoveStep, MoveReply>;
}

/** Everything that only the leader runs, for one term. The components communicate through the store and the ports passed here. */
export function startLeading({
  store,
  raft,
  bus,
  reports,
  stats,
  pastStats,
  latestReports,
  audit,
  ownNodeId,
  followsOutage,
  moveSteps,
}: LeadingOptions): {
  dispatcher: Dispatcher;
  floating: FloatingLeases;
  backups: BackupLeader;
  restores: RestoreRequests;
  detector: HealthList;
  requests: RequestHistory;
  history: Pick<LeaderHistory, 'nodesAhead'>;
  date: Pick<AgreedDate, 'now'>;
  running: Running[];
} {
  const clock = systemClock;
  const common = (component: string): { store: Store; clock: typeof clock; log: ReturnType<typeof createLog> } => ({
    store,
    clock,
    log: createLog({ component }),
  });
  const publish = (subject: string, data: Uint8Array): void => bus.publish(subject, data);
  const { term, epoch } = raft.status();
  const confirmTerm = (): Promise<boolean> => raft.confirmTerm(term);
  const history = new LeaderHistory({ ...common('dispatcher'), epoch, confirmTerm });
  const floating = new FloatingLeases({ ...common('floating'), confirmTerm });
  const shutdowns = new Shutdowns({ ...common('shutdowns'), raft, floating, ownNodeId });
  const dispatcher = startDispatcher({
    ...common('dispatcher'),
    busAddresses: () => bus.addresses(),
    attach: (nodeId, requests) => allocator.attach(nodeId, requests),
    confirmTerm,
    history,
    ownNodeId,
    followsOutage,
    shutdowns,
    standbyNeeds,
    volumeLeaseOf,
    markRolledBack,
  });
  const allocator: Allocator = startAllocator({
    ...common('allocator'),
    random: createRandom(Date.now()),
    acknowledged: (networkId) => dispatcher.acknowledgedVersion(networkId),
  });
  const relay = new StepRelay({
    openTunnel: (nodeId, address) => dispatcher.openTunnel(nodeId, address),
    findNode: (nodeId) => store.view().get('NODE', nodeId),
  });
  const backups = new BackupLeader({
    ...common('backups'),
    steps: relay.steps(backupProtocol),
    blocksBackups,
  });
  const replication = {
    steps: relay.steps(replicationProtocol),
    prefetchSteps: relay.steps(prefetchProtocol),
    revokeSteps: relay.steps(revokeProtocol),
    endLeaseSteps: relay.steps(endLeaseProtocol),
  };
  const restoring = { ...common('restores'), steps: relay.steps(restoreProtocol), writer: stackWriter(raft) };
  const statsSource = stats && {
    subscribe: stats.subscribe.bind(stats),
    flush: (nodeId: string): void => publish(resendSubject(nodeId), encode('ResendRequest', { flush: true })),
  };
  const requests = new RequestHistory(clock, statsSource, store, pastStats);
  const notifier = startNotifier({
    ...common('notifications'),
    reports,
    stats: stats ?? { subscribe: () => () => {} },
    busNodeId: stats && ownNodeId,
    requests,
    history,
    raft,
    isHostAlive,
    openRepository: () => backups.open(),
    proxies: dispatcher.ingress,
    confirmTerm,
    send: sendWebhook,
  });
  const restores = new RestoreRequests({
    ...restoring,
    latestReports,
    onUnreadable: () => notifier.suspectRepository(),
  });
  const agreed = stats && new AgreedDate({ store, clock, stats });
  const date = agreed ?? clock;
  const running = [
    ...(agreed ? [agreed] : []),
    history,
    requests,
    backups,
    startRestorer({
      ...restoring,
      replacements: replacementsOf(restoring.writer),
      deploy: (request) => submitDeployment(store, raft, request, 'backup restore'),
    }),
    startRehearser({
      ...common('backups'),
      restores,
      submit: (request, actor) => submitDeployment(store, raft, request, actor),
    }),
    startReplicator({ ...common('replicator'), ...replication, tryPlacement }),
    startMover({ ...common('mover'), steps: moveSteps ?? relay.steps(moveProtocol), replication, tryPlacement }),
    startSettingsFollower(common('volumes')),
    dispatcher,
    shutdowns,
    floating,
    allocator,
    startOrchestrator({
      roomRules: { fitsBeside, getsAddressesWithout },
      ...common('orchestrator'),
      proxies: dispatcher.ingress,
      restoreVolumes,
      requests,
    }),
    startAutoscaler({ ...common('autoscaler'), scale: serviceScaler(raft), ...(stats && { stats }) }),
    startRebalancer(common('rebalancer')),
    startScheduler({ ...common('scheduler'), createDataRules: trackVolumes }),
    startDeployer({
      ...common('deployer'),
      proxies: dispatcher.ingress,
      writer: stackWriter(raft, requests),
      requests,
    }),
    startVolumeDeleter({ ...common('deployer'), writer: stackWriter(raft), steps: relay.steps(deleteVolumeProtocol) }),
    startCloner({ ...common('deployer'), writer: stackWriter(raft), steps: relay.steps(cloneProtocol) }),
    startCheckpointer({
      ...common('deployer'),
      date,
      writer: stackWriter(raft),
      steps: relay.steps(checkpointProtocol),
    }),
    startPreviewExpiry({
      ...common('previews'),
      date,
      async submit(request, actor) {
        await submitDeployment(store, raft, request, actor);
        // Write the audit record here, because an expiry is not an API call and so bypasses the interceptor that records other removals.
        const subject = { action: 'remove stack and volumes', stack: request.stack, object: '' };
        audit?.record(() => [{ actor, ...subject, outcome: 'ok', reason: '' }]);
      },
    }),
    startSweeper(common('sweeper')),
    startVersionCollector(common('sweeper')),
    startOneOffCollector(common('sweeper')),
    startTaskDateRepair(common('sweeper')),
    startRootRotation(common('ca')),
    startIssuer({ ...common('certificates'), proxies: dispatcher.ingress, hookSteps: relay.steps(dnsHookProtocol) }),
    startMembers({ ...common('members'), raft }),
    startRejoinCleanup({ ...common('members'), raft }),
    notifier,
    startEvents({ ...common('events'), raft, audit, publish }),
  ];
  return { dispatcher, floating, backups, restores, detector: notifier, requests, history, date, running };
}
