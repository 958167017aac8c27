import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Outcome, TsctlOptions } from '../../../cli/testing/run-tsctl.ts';
import { backupsService } from '../../../manager/api/backups/backups.ts';
import { BackupLeader } from '../../../manager/backups/index.ts';
import { createLog, newId, sleep, VirtualClock } from '../../../proto/base/index.ts';
import type { BackupReply, BackupStep } from '../../../proto/model/backups/backup-steps.ts';
import { newestFirst, type BackupRun } from '../../../proto/model/backups/backups.ts';
import type { SimClock } from '../machine/clock.ts';
import { DataCluster } from './data-cluster.ts';
import { Terminal } from './terminal.ts';

/** The leader's backups on a simulated cluster, with a repository in memory. By default they have a clock of their own, so that days pass at once. */
export class BackupCluster {
  readonly data: DataCluster;
  readonly clock: SimClock;
  /** The runs that have a manifest, by ID. */
  readonly manifests = new Map<string, BackupRun>();
  /** `node1 save`, with ` via node2` for a paired step. */
  readonly steps: string[] = [];
  /** What each node has at the directory's path: equal names are one file system. */
  readonly disks = new Map([['node1', 'usb']]);
  /** May throw, to fail a step. */
  onStep: (node: string, step: BackupStep, reply: BackupReply) => void = () => undefined;
  /** Whether the node never answers the step. */
  hangs: (step: BackupStep) => boolean = () => false;
  password: string | undefined;
  damage = { isInIndex: false, errors: [] as string[] };
  alteredPackIds: string[] = [];
  unreadableRunIds: string[] = [];
  /** The manifests of the runs that a verification names. */
  damagedManifestIds: string[] = [];
  failingItem = '';
  isRestoring = false;
  saveMs = 0;
  leader: BackupLeader;
  #terminal: Terminal | undefined;
  #marked: string | undefined;

  constructor(data: DataCluster, clock: SimClock = new VirtualClock(data.sim.clock.now())) {
    this.data = data;
    this.clock = clock;
    this.leader = this.#lead();
  }

  static async start(t: TestContext, managers: 'current' | 'mixed' = 'current'): Promise<BackupCluster> {
    return BackupCluster.attach(t, await DataCluster.start(t, managers));
  }

  static async attach(t: TestContext, data: DataCluster): Promise<BackupCluster> {
    const cluster = new BackupCluster(data);
    const { store } = cluster.data.sim;
    const manager = { raftId: 1, address: '', leader: true, voter: true, reachability: 'REACHABLE' } as const;
    await store.update((tx) => tx.patch('NODE', cluster.data.agent(1).nodeId, { manager }));
    const Backups = backupsService({ store, backups: () => cluster.leader });
    const terminal = (cluster.#terminal = new Terminal(data.sim.leader, { Backups }));
    t.after(async () => {
      await terminal.close();
      await cluster.leader.stop();
    });
    return cluster;
  }

  get directory(): string {
    return this.#terminal?.directory ?? assert.fail();
  }

  tsctl(line: string, options: TsctlOptions = {}): Promise<Outcome> {
    return this.#terminal?.run(`backup ${line}`, options) ?? assert.fail();
  }

  /** Runs a backup to its end. */
  async run(): Promise<BackupRun> {
    const { id } = await this.leader.run(newId(), 'test');
    await this.clock.advance(1000);
    return this.runs().find((run) => run.id === id) ?? assert.fail();
  }

  runs(): BackupRun[] {
    return newestFirst(this.data.sim.store.view().list('BACKUP_RUN'));
  }

  /** `downMs` pass without a leader. */
  async elect(downMs = 0): Promise<void> {
    await this.leader.stop();
    await this.clock.advance(downMs);
    this.leader = this.#lead();
  }

  #lead(): BackupLeader {
    const { store } = this.data.sim;
    const nameOf = (id: string): string => store.view().get('NODE', id)?.description.hostname ?? id;
    const run = async (nodeId: string, step: BackupStep, signal: AbortSignal, via = ''): Promise<BackupReply> => {
      this.steps.push(`${nameOf(nodeId)} ${step.action}${via}`);
      if (this.hangs(step)) await sleep(this.clock, Infinity, signal);
      await (step.action === 'save' && this.saveMs > 0 ? sleep(this.clock, this.saveMs, signal) : undefined);
      const reply = this.#reply(nameOf(nodeId), step);
      this.onStep(nameOf(nodeId), step, reply);
      signal.throwIfAborted();
      return JSON.parse(JSON.stringify(reply)) as BackupReply;
    };
    return new BackupLeader({
      store,
      clock: this.clock,
      log: createLog({ component: 'backups', level: 'fatal' }),
      blocksBackups: () => this.isRestoring,
      steps: {
        run: ({ nodeId, step }, signal) => run(nodeId, step, signal),
        pair: async ({ nodeId, step }, server, signal) => [
          await run(nodeId, step, signal, ` via ${nameOf(server.nodeId)}`),
          {},
        ],
      },
    });
  }

  #reply(node: string, step: BackupStep): BackupReply {
    const runs = [...this.manifests.values()];
    const hasStateKey = 'repository' in step && 'stateKey' in step.repository;
    assert.ok(
      hasStateKey ? node === 'node1' : !['commit', 'list', 'verify'].includes(step.action),
      'only managers seal',
    );
    assert.doesNotMatch(JSON.stringify(step), /TSKEY/);
    switch (step.action) {
      case 'probe': {
        const disk = this.disks.get(node);
        if (step.mode !== 'read') this.#marked = step.mode === 'write' ? disk : undefined;
        return { directory: disk === undefined ? 'missing' : disk === this.#marked ? 'marked' : 'separate' };
      }
      case 'init': {
        if (this.password === undefined && !step.mayCreate) return { found: 'missing' };
        const found = this.password === undefined ? 'created' : 'opened';
        this.password ??= step.repository.password;
        return this.password === step.repository.password
          ? { found, repositoryId: 'repository' }
          : { found: 'foreign' };
      }
      case 'prepare':
        return { digests: node === 'node2' ? step.digests : [] };
      case 'save': {
        const saved = { snapshotId: newId(), bytes: 1000, addedBytes: 10, capturedAtMs: this.clock.now() };
        return {
          items: step.requests.map(({ item }) => ({
            ...item,
            ...(item.name === this.failingItem ? { error: 'broken' } : saved),
          })),
        };
      }
      case 'commit': {
        const run = { ...step.run, manifestId: newId() };
        this.manifests.set(run.id, run);
        return { runs: [run] };
      }
      case 'list':
        return {
          manifestIds: runs.map(({ manifestId }) => manifestId),
          runs: runs.filter(
            (run) => run.clusterId === step.clusterId && !step.knownManifestIds.includes(run.manifestId),
          ),
        };
      case 'forget':
        for (const id of step.runIds) this.manifests.delete(id);
        return {};
      case 'repair':
        return { wasDamaged: this.damage.isInIndex };
      case 'verify':
        return {
          errors: this.damage.errors,
          manifestIds: this.damagedManifestIds,
          alteredPackIds: this.alteredPackIds,
          unreadableRunIds: this.unreadableRunIds,
        };
      case 'check':
      case 'serve':
        return {};
    }
  }
}
