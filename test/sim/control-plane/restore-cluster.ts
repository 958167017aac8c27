import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Outcome, TsctlOptions } from '../../../cli/testing/run-tsctl.ts';
import { submitDeployment } from '../../../manager/api/stacks/deployments.ts';
import { createControl, stackWriter } from '../../../manager/api/index.ts';
import { restoresService } from '../../../manager/api/backups/restores.ts';
import { planData } from '../../../manager/backups/plan.ts';
import { RestoreRequests, startRestorer } from '../../../manager/backups/restore/index.ts';
import { replacementsOf } from '../../../manager/deployments/index.ts';
import type { RaftStatus } from '../../../manager/raft/index.ts';
import { noLogs } from '../../../manager/testing/no-logs.ts';
import { createLog, newId, sleep, type Running } from '../../../proto/base/index.ts';
import type { StartRestoreRequestInput } from '../../../proto/gen/tallship/v1/StartRestoreRequest.ts';
import { deriveKey } from '../../../proto/rpc/backups/backup-keys.ts';
import { objectsForRestore } from '../../../proto/model/backups/saved-objects.ts';
import { backupConfigId, backupItem, type BackupItem, type BackupRun } from '../../../proto/model/backups/backups.ts';
import { keptLabel } from '../../../proto/model/data/replication-steps.ts';
import { fieldOfStoredKind, type StoredKind } from '../../../proto/model/index.ts';
import type { RestoreReply, RestoreStatus, RestoreStep } from '../../../proto/model/backups/restore.ts';
import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import { AppError, decode, encode } from '../../../proto/rpc/index.ts';
import { probesFor } from '../../../manager/notifications/testing/notified.ts';
import type { SimulatedHost } from '../agent/host.ts';
import { DataCluster } from './data-cluster.ts';
import { Terminal } from './terminal.ts';

type Rows = readonly string[] | undefined;

/** What outlives a cluster. */
export class FakeRepository {
  readonly runs: BackupRun[] = [];
  readonly rows = new Map<string, Rows>();
  readonly states = new Map<string, string>();
}

export const repository = { target: { directory: { path: '/backups', nodeId: '' } }, recoveryKey: 'key' };
export const raft = {
  status: (): RaftStatus => ({ members: [] }) as unknown as RaftStatus,
  linearizableRead: async (): Promise<undefined> => undefined,
};

function labelsOn(host: SimulatedHost, source: string): Record<string, string> {
  const labels = {};
  host.inAgent(({ volumes }) => void Object.assign(labels, volumes.find(source)?.labels));
  return labels;
}

/** The leader's restores on a simulated cluster. The steps act on the simulated disks; `agent/backup/restore` tests the real ones. */
export class RestoreCluster {
  readonly data: DataCluster;
  readonly bucket: FakeRepository;
  /** What swaps have replaced, by its name. */
  readonly kept = new Map<string, Rows>();
  /** Runs after each step has taken effect. It may throw, or inject a fault that loses the reply. */
  onStep: (step: RestoreStep) => void = () => undefined;
  /** The IDs of the nodes on which the repository is missing. */
  readonly unmounted = new Set<string>();
  /** How often a request has reported that it cannot read the repository. */
  unreadableCount = 0;
  /** How long the reply about an item takes. */
  stepMs = 50;
  /** The nodes' latest flow reports. */
  reports: NodeReport[] = [];
  readonly requests: RestoreRequests;
  readonly #t: TestContext;
  readonly #options: Parameters<typeof startRestorer>[0];
  readonly #staged = new Map<string, Rows>();
  readonly #swapped = new Map<string, string>();
  #restorer: Running;

  constructor(t: TestContext, data: DataCluster, bucket: FakeRepository) {
    const { store, clock } = data.sim;
    this.#t = t;
    this.data = data;
    this.bucket = bucket;
    const run = async (call: { nodeId: string; step: RestoreStep }, signal: AbortSignal): Promise<RestoreReply> => {
      const host = data.sim.agents.find(({ nodeId }) => nodeId === call.nodeId) ?? assert.fail(call.nodeId);
      const requireReachable = (): void => {
        if (!host.isReachable) throw new AppError('unavailable', 'the connection to a node was lost');
      };
      requireReachable();
      const reply = this.#step(host, call.step);
      this.onStep(call.step);
      if ('item' in call.step) await sleep(clock, this.stepMs, signal);
      requireReachable();
      return reply;
    };
    this.#options = {
      store,
      clock,
      log: createLog({ component: 'restores', level: 'fatal' }),
      steps: { run, pair: async (call, _server, signal) => [await run(call, signal), {}] },
      writer: stackWriter(raft),
      replacements: replacementsOf(stackWriter(raft)),
      deploy: (request) => submitDeployment(store, raft, request, 'test'),
    };
    this.requests = new RestoreRequests({
      ...this.#options,
      latestReports: () => this.reports,
      onUnreadable: () => void (this.unreadableCount += 1),
    });
    this.#restorer = startRestorer(this.#options);
    t.after(() => this.#restorer.stop());
  }

  static async start(t: TestContext, bucket = new FakeRepository()): Promise<RestoreCluster> {
    const data = await DataCluster.start(t);
    const manager = { raftId: 1, address: '', leader: true, voter: true, reachability: 'REACHABLE' } as const;
    await data.sim.store.update((tx) => tx.patch('NODE', data.agent(3).nodeId, { manager }));
    return new RestoreCluster(t, data, bucket);
  }

  /** Saves what the leader's plan for a run lists. */
  async backUp(failing = '', stack?: string): Promise<BackupRun> {
    const { store, clock, agents } = this.data.sim;
    await store.update((tx) => tx.put('BACKUP_CONFIG', { id: backupConfigId, schedule: '0 3 * * *', ...repository }));
    const view = store.view();
    const [id, capturedAtMs] = [newId(), clock.now()];
    const items = planData(view, stack).map(({ item }): BackupItem => {
      if (item.name === failing) return { ...item, error: 'the disk is broken' };
      if (item.kind === 'BACKUP_DUMP' && item.error + item.skipped !== '') return item;
      const snapshotId = `${id}/${item.name}`;
      const host = agents.find(({ nodeId }) => nodeId === item.nodeId) ?? assert.fail();
      this.bucket.rows.set(snapshotId, host.disk.rows.get(item.sources[0]?.source ?? ''));
      const sources = item.sources.map((one) => ({ ...one, labels: labelsOn(host, one.source) }));
      return item.skipped === '' ? { ...item, sources, snapshotId, capturedAtMs } : item;
    });
    const objects = Object.entries(fieldOfStoredKind).flatMap(([kind, field]) =>
      view
        .list(kind as StoredKind)
        .map((object) => ({ [field]: kind === 'CLUSTER' ? { ...object, id: 'old' } : object })),
    );
    const read = objectsForRestore(objects);
    this.bucket.states.set(id, encode('SnapshotRecord', { objects: read }).toString('base64'));
    items.push(backupItem({ kind: 'BACKUP_STATE', name: 'cluster state', snapshotId: id, capturedAtMs }));
    const run = { id, items, clusterId: 'old', startedAtMs: capturedAtMs, manifestId: id, ...(stack && { stack }) };
    await store.update(
      (tx) => void this.bucket.runs.push(tx.create('BACKUP_RUN', { ...run, state: 'BACKUP_COMPLETE' })),
    );
    await clock.advance(1000);
    return this.bucket.runs.at(-1) ?? assert.fail();
  }

  begin(request: StartRestoreRequestInput, signal: AbortSignal = new AbortController().signal): Promise<RestoreStatus> {
    const whole = decode('StartRestoreRequest', encode('StartRestoreRequest', { id: newId(), ...request }));
    return this.requests.start(whole, 'test', signal);
  }

  async restore(request: StartRestoreRequestInput, durationMs = 8000): Promise<RestoreStatus> {
    const { id } = await this.begin(request);
    await this.data.sim.clock.advance(durationMs);
    return this.requests.get(id);
  }

  async elect(): Promise<void> {
    await Promise.all([this.#restorer.stop(), this.data.sim.abdicate()]);
    this.data.sim.lead();
    this.#restorer = startRestorer(this.#options);
  }

  /** `node2: a,b` for each running task of the service. */
  seenBy(service: string, source: string): string[] {
    return this.data
      .nodesOf(service)
      .map((node) => `node${node}: ${this.data.agent(node).disk.rows.get(source)?.join()}`);
  }

  tsctl(line: string, options: TsctlOptions = {}): Promise<Outcome> {
    return this.run(`backup restore ${line}`, options);
  }

  async run(line: string, options: TsctlOptions = {}): Promise<Outcome> {
    const { store, leader } = this.data.sim;
    const unused = (): never => assert.fail('the simulated cluster has no tunnels, logs, metrics or other managers');
    const services = {
      Control: createControl({
        store,
        raft,
        openTunnel: unused,
        readLogs: noLogs,
        readMetrics: unused,
        probes: () => probesFor(store),
      }),
      Restores: restoresService({
        restores: () => this.requests,
      }),
    };
    const terminal = new Terminal(leader, services);
    this.#t.after(() => terminal.close());
    return terminal.run(line, options);
  }

  #step(host: SimulatedHost, step: RestoreStep): RestoreReply {
    if ('repository' in step && step.repository.password !== deriveKey(repository.recoveryKey, 'restic'))
      throw new AppError('failedPrecondition', 'the recovery key does not open the repository');
    if ('repository' in step && this.unmounted.has(host.nodeId)) {
      if (step.type === 'runs') return {};
      throw new AppError('failedPrecondition', 'there is no repository at /backups');
    }
    if (step.type === 'state') assert.ok(step.repository.stateKey, 'only managers unseal');
    if (step.type === 'runs') {
      const runs = this.bucket.runs.filter(({ id }) => id.startsWith(step.prefix) && !step.knownIds.includes(id));
      assert.ok(runs.length === 0 || step.repository.stateKey, 'only managers unseal');
      return { runs };
    }
    if (step.type === 'state') return { state: this.bucket.states.get(step.snapshotId) ?? '' };
    if (!('item' in step)) return {};
    const { data, from, origin } = step.item;
    const key = `${host.nodeId} ${step.id} ${data.source}`;
    if (step.type === 'clear') return { path: `/staging/${data.source}` };
    if (step.type === 'download' || step.type === 'seal')
      this.#staged.set(key, (origin === 'ORIGIN_KEPT' ? this.kept : this.bucket.rows).get(from));
    else if (step.type === 'swap') {
      assert.ok(this.#staged.has(key), 'only complete data is swapped in');
      if (!this.#swapped.has(key)) {
        const old = host.disk.rows.get(data.source);
        const name = old === undefined ? '' : `${data.source}-${step.suffix}`;
        this.kept.set(name, old);
        this.#swapped.set(key, name);
        const volume = { name, driver: '', driverOptions: {}, labels: { [keptLabel]: data.source } };
        if (old !== undefined && !name.startsWith('/')) host.inAgent(({ volumes }) => volumes.ensure(volume));
      }
      this.#put(host, data.source, this.#staged.get(key), data.labels);
      return { kept: this.#swapped.get(key) ?? '' };
    } else {
      const name = step.type === 'revert' ? this.#swapped.get(key) : undefined;
      if (name !== undefined) this.#put(host, data.source, this.kept.get(name));
      if (name) host.disk.remove([name]);
      for (const map of [this.#staged, this.#swapped]) map.delete(key);
    }
    return {};
  }

  #put(host: SimulatedHost, source: string, rows: Rows, labels = {}): void {
    const users = host.running().filter(({ spec }) => spec.container.mounts.some((mount) => mount.source === source));
    assert.deepEqual(users, [], `no task runs on ${source} while it is exchanged`);
    if (rows === undefined) return host.disk.remove([source]);
    host.inAgent(async ({ volumes, node }) => {
      if (!source.startsWith('/')) await volumes.ensure({ name: source, driver: '', driverOptions: {}, labels });
      host.disk.rows.set(source, rows);
      await node.storage.receive({ id: '', sources: [source], anonymous: {}, replaceable: [] });
    });
  }
}
