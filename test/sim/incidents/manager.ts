/** A cluster's only manager, as `manager/manager.ts` puts it together, but with a bus in memory. */
import assert from 'node:assert/strict';
import { AuditLog, LeaderClient } from '../../../manager/api/index.ts';
import type { Bus } from '../../../manager/bus/index.ts';
import type { Archive } from '../../../manager/bus/telemetry/archive.ts';
import { ReportLog } from '../../../manager/bus/telemetry/report-log.ts';
import type { ManagerConfig } from '../../../manager/config.ts';
import { startLeading } from '../../../manager/leading.ts';
import { createServices } from '../../../manager/services.ts';
import { openState } from '../../../manager/state.ts';
import type { Store, View } from '../../../manager/store/index.ts';
import { followTerms } from '../../../manager/term.ts';
import type { ClusterSpec } from '../../../proto/gen/tallship/v1/ClusterSpec.ts';
import { createLog, Notifier } from '../../../proto/base/index.ts';
import type { NodeReport, ReportKind } from '../../../proto/model/health/telemetry.ts';
import type { Implementations } from '../../../proto/rpc/index.ts';
import type { KeyAndCertificate } from '../../../proto/rpc/tls/certificates.ts';
import { processClock } from '../machine/clock.ts';
import type { Programs } from './programs.ts';

export const managerAddress = '10.0.0.1:2377';
export const managerSocket = '/dev/null/manager.sock';

export interface ManagerOptions {
  /** Set for the first start, which founds the cluster. `node1` is the manager's own node. */
  readonly init?:
    | {
        readonly root: KeyAndCertificate;
        readonly workerIds: readonly string[];
        readonly formatVersion: number | undefined;
      }
    | undefined;
  readonly programs: Programs;
  /** Receives what the manager publishes on the bus. */
  readonly publish: Bus['publish'];
}

export interface SimulatedManager {
  /** Replaces `tsctl cluster update`, whose route of the Engine API the hosts do not serve. */
  readonly configure: (settings: Partial<ClusterSpec>) => Promise<unknown>;
  readonly view: () => View;
  readonly forUsers: Implementations;
  readonly forNodes: Implementations;
  readonly reports: Readonly<Record<ReportKind, Pick<ReportLog, 'receive'>>>;
}

/** Call it in the manager's process. */
export async function startManager({ init, programs, publish }: ManagerOptions): Promise<SimulatedManager> {
  const credentials = () => ({ key: '', certificate: '', root: '' });
  const onFailure = assert.ifError;
  const { store, raft, lease, metrics } = await openState({
    config: configOf(init),
    clusterId: 'c',
    credentials,
    onFailure,
  });
  const { bus, ...reports } = openBus(store, programs, publish);
  const log = createLog({ component: 'manager' });
  const leader = new LeaderClient(raft, credentials);
  const audit = new AuditLog({ store, raft, leader, clock: processClock, date: processClock, log });
  const started = Promise.withResolvers<ReturnType<typeof startLeading>>();
  const start = (followsOutage: boolean): ReturnType<typeof startLeading>['running'] => {
    const { telemetry } = bus;
    const latestReports = () => telemetry.flow.latest();
    const term = startLeading({
      store,
      raft,
      bus,
      reports: telemetry.reports,
      stats: telemetry.stats,
      latestReports,
      audit,
      ownNodeId: 'node1',
      followsOutage,
    });
    started.resolve(term);
    return term.running;
  };
  followTerms({ raft, log, onFailure, start });
  const term = await started.promise;
  await store.update((tx) => {
    init?.workerIds.forEach((id) => tx.create('NODE', { id }));
    if (init?.formatVersion !== undefined) tx.patch('CLUSTER', 'c', { formatVersion: init.formatVersion });
  });
  const services = createServices({
    store,
    raft,
    lease,
    metrics,
    bus,
    leader,
    audit,
    quorum: { monitor: { awaitVerdict: async () => undefined, period: () => assert.fail() }, ownNodeId: 'node1' },
    dispatcher: () => term.dispatcher,
    floating: () => term.floating,
    backups: () => term.backups,
    restores: () => term.restores,
    detector: () => term.detector,
    requests: () => term.requests,
    nodesAhead: () => term.history.nodesAhead(),
  });
  const configure: SimulatedManager['configure'] = (settings) =>
    store.update((tx) => {
      const { id, spec } = tx.view.cluster() ?? assert.fail();
      tx.patch('CLUSTER', id, { spec: { ...spec, ...settings } });
    });
  return { ...services, reports, configure, view: () => store.view() };
}

function configOf(init: ManagerOptions['init']): ManagerConfig {
  return {
    nodeId: 'node1',
    hostname: 'node1',
    advertiseAddress: managerAddress,
    listenAddress: managerAddress,
    socket: managerSocket,
    stateDirectory: '/dev/null/manager',
    busDirectory: '',
    certificateFile: '',
    keyFile: '',
    rootFile: '',
    mode: init === undefined ? 'restart' : 'init',
    init: init && { clusterId: 'c', rootKey: init.root.key, rootCertificate: init.root.certificate, spec: {} },
  };
}

/** The bus keeps the nodes' reports in memory only, and reads the logs from the programs. */
function openBus(
  store: Store,
  programs: Programs,
  publish: Bus['publish'],
): { bus: Bus } & Record<ReportKind, ReportLog> {
  const archive: Pick<Archive, 'last' | 'write' | 'read'> = {
    last: async () => undefined,
    write: () => true,
    async *read() {},
  };
  const [reports, stats] = [new Notifier<NodeReport>(), new Notifier<NodeReport>()];
  const open = (kind: ReportKind, notifier: Notifier<NodeReport>): ReportLog =>
    new ReportLog({
      kind,
      archive: archive as Archive,
      now: () => processClock.now(),
      publish: () => undefined,
      hostnameOf: (id) => store.view().get('NODE', id)?.description.hostname,
      onReport: (report) => notifier.notify(report),
    });
  const [flow, stat] = [open('flow', reports), open('stat', stats)];
  const readLogs: Bus['readLogs'] = async function* ({ serviceIds, taskIds, tail = Infinity, sinceMs, untilMs }) {
    const lines = programs
      .logsOf(taskIds.length > 0 ? taskIds : serviceIds)
      .filter(({ atMs }) => atMs >= (sinceMs ?? 0) && atMs <= (untilMs || Infinity));
    yield* lines.slice(Math.max(0, lines.length - tail));
  };
  const bus = { publish, addresses: () => [], readLogs, telemetry: { flow, stat, reports, stats } };
  return { bus: bus as unknown as Bus, flow, stat };
}
