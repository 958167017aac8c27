import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { backupsService } from '../../../manager/api/backups/backups.ts';
import { operationsService } from '../../../manager/api/data/operations.ts';
import { restoresService } from '../../../manager/api/backups/restores.ts';
import { promoteVolume } from '../../../manager/api/data/volume-replication.ts';
import { moveVolume } from '../../../manager/api/data/volumes.ts';
import type { Operation } from '../../../proto/model/data/operations.ts';
import type { Task } from '../../../proto/model/index.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { AppError, type Implementations } from '../../../proto/rpc/index.ts';
import { BackupCluster } from './backup-cluster.ts';
import { attachCli } from './cli-cluster.ts';
import { DataCluster } from './data-cluster.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';
import { FakeRepository, RestoreCluster } from './restore-cluster.ts';
import { runWithList } from './run-with-list.ts';

const never = new Promise<void>(() => undefined);

interface Cli {
  /** Returns the standard output. */
  readonly ok: (line: string) => Promise<string>;
  /** Returns the error. */
  readonly fails: (line: string, code?: number) => Promise<string>;
  /** `kind: subject: phase` for each row of `operation ls`. */
  readonly list: () => Promise<string[]>;
  /** The ID of the only operation. */
  readonly id: () => Promise<string>;
}

/** `operation wait` has only the rights of a read-only credential. */
async function withCli(
  { sim }: DataCluster,
  use: (cli: Cli) => Promise<void>,
  more: Implementations = {},
): Promise<void> {
  let isAdmin = true;
  const asAdmin = <T>(work: () => T): T =>
    isAdmin ? work() : assert.fail(new AppError('forbidden', 'permission denied'));
  const { Backups } = more;
  const services: Implementations = {
    ...more,
    ...(Backups && { Backups: { ...Backups, RunBackup: (...input) => asAdmin(() => Backups.RunBackup(...input)) } }),
    VolumeReplication: { Promote: (request) => asAdmin(() => promoteVolume(sim.store, request)) },
  };
  const { tsctl, stop } = await attachCli(sim, services, undefined, {
    MoveVolume: (request) => asAdmin(() => moveVolume(sim.store, request)),
  });
  const run = async (line: string, expected: number): Promise<string> => {
    isAdmin = !line.startsWith('operation wait');
    const { code, out, err } = await tsctl(line);
    assert.equal(code, expected, `${line}: ${out}${err}`);
    return expected === 0 ? out : out + err;
  };
  const cli: Cli = {
    ok: (line) => run(line, 0),
    fails: (line, code = 1) => run(line, code),
    async list() {
      const operations: Operation[] = JSON.parse(await run('operation ls -o json', 0));
      return operations.map(({ kind, subject, phase }) => `${kind}: ${subject}: ${phase}`);
    },
    id: async () => (await run('operation ls -q', 0)).trim(),
  };
  try {
    await use(cli);
  } finally {
    await stop();
  }
}

function suggested(action: 'wait' | 'cancel', error: string): string {
  return new RegExp(`\`tsctl (operation ${action} \\w+)\``).exec(error)?.[1] ?? assert.fail(error);
}

/** A service `db` on node 1, whose volume `data` has the row `a`. */
async function database(t: TestContext): Promise<DataCluster> {
  const cluster = await DataCluster.start(t);
  await cluster.setDisk(1, 'data', 'STORAGE_USED');
  await cluster.deploy('db', ['data'], { task: { restart: { delayMs: 500 } } });
  cluster.agent(1).disk.rows.set('data', ['a']);
  return cluster;
}

describe('tsctl operation', { concurrency: true }, () => {
  it('fails a move whose service exits on the new node within its monitor period', async (t) => {
    const cluster = await database(t);
    const { clock } = cluster.sim;
    const spec = { update: { monitorMs: 3_600_000 }, task: { restart: { condition: 'RESTART_NONE' } } } as const;
    await cluster.deploy('app', ['files'], spec);
    const node = cluster.sim.agents.findIndex((agent) => agent.running().every((task) => task.serviceName !== 'app'));
    const { containers } = cluster.sim.agents[node] ?? assert.fail();
    const ids = new Set(containers.list().map(({ id }) => id));
    const endNewContainer = (): void => {
      const started = containers.list().find(({ id, status }) => status === 'running' && !ids.has(id));
      if (started === undefined) clock.after(1000, endNewContainer);
      // `tsctl` waits in real time, which is slower than the cluster's. This outlasts its shortest watch.
      else clock.after(150_000, () => containers.exit(started.id, 1));
    };
    endNewContainer();
    await withCli(cluster, async ({ fails }) =>
      assert.match(await fails(`volume move files node${node + 1}`), /task app\.1 .* failed/),
    );
  });

  it('cancels or follows the move that an error names, after which the refused command works', async (t) => {
    const cluster = await database(t);
    const copy = Promise.withResolvers<void>();
    cluster.sim.delayMoveStep = ({ type }) => (type === 'send' ? copy.promise : undefined);
    await withCli(cluster, async ({ ok, fails, list }) => {
      await ok('volume move -d data node2');
      assert.match(
        await ok('operation ls'),
        /^ID +KIND +SUBJECT +PHASE .*\n\w{12} +move +volume data to node2 +copying/,
      );
      const cancel = suggested('cancel', await fails('volume move data node3'));
      assert.equal(JSON.parse(await ok(`${cancel} -o json`)).phase, 'failed');
      await ok(cancel);
      assert.match(await fails(`${cancel.replace('cancel', 'wait')} -o json`), /"phase": "failed"[^]*was cancelled/);
      assert.equal(cluster.sim.store.view().list('VOLUME_MOVE').at(-1)?.isCancelled, true);
      assert.deepEqual([await list(), cluster.nodesOf('db')], [[], [1]]);

      await ok('volume move -d data node3');
      const wait = suggested('wait', await fails('volume move data node2'));
      copy.resolve();
      assert.deepEqual([JSON.parse(await ok(`${wait} -o json`)).services, cluster.nodesOf('db')], [['db'], [3]]);
      assert.match(await fails(wait.replace('wait', 'cancel')), /the data is already on node3/);
      await ok('volume move data node2');
      assert.deepEqual([cluster.nodesOf('db'), cluster.agent(2).disk.rows.get('data')], [[2], ['a']]);
      assert.match(await fails('operation wait nothing', 3), /no such operation: nothing/);
    });
  });

  it('is suggested for a task that waits for the final pass of a move', async (t) => {
    const cluster = await DataCluster.start(t);
    const { sim } = cluster;
    await cluster.setDisk(1, 'data', 'STORAGE_USED');
    await cluster.deploy('shop_db', ['data'], { labels: { [stackLabel]: 'shop' } });
    const isStopped = (): boolean => sim.store.view().list('VOLUME_MOVE')[0]?.phase === 'MOVE_STOPPED';
    sim.delayMoveStep = ({ type }) => (type === 'send' && isStopped() ? never : undefined);
    await withCli(cluster, async ({ ok }) => {
      await ok('volume move -d data node2');
      const isWaiting = ({ status }: Task): boolean => status.obstacle === 'OBSTACLE_DATA_HELD';
      await cluster.settle();
      assert.match(sim.store.view().list('TASK').find(isWaiting)?.status.message ?? '', /to move to node2/);
      assert.match((await runWithList(sim, 'stack status shop')).out, /watch: tsctl operation ls/);
    });
  });

  it('cancels or follows the restore that an error names', async (t) => {
    const data = await database(t);
    const cluster = new RestoreCluster(t, data, new FakeRepository());
    const manager = { raftId: 1, address: '', leader: true, voter: true, reachability: 'REACHABLE' } as const;
    await data.sim.store.update((tx) => tx.patch('NODE', 'node3', { manager }));
    await cluster.backUp();
    data.agent(1).disk.rows.set('data', ['b']);
    cluster.stepMs = 3_600_000;
    await cluster.begin({ source: 'data' });
    await data.settle();
    cluster.stepMs = 0;
    const Restores = restoresService({ restores: () => cluster.requests });
    const use = async ({ ok, fails, list }: Cli): Promise<void> => {
      assert.deepEqual(await list(), ['restore: volume data: staging']);
      const cancel = suggested('cancel', await fails('volume move data node2'));
      assert.equal(suggested('cancel', await fails('backup restore data')), cancel);
      await ok(cancel);
      assert.equal(data.sim.store.view().list('RESTORE')[0]?.status.isCancelled, true);
      await ok('volume move data node2');
      assert.deepEqual(cluster.seenBy('db', 'data'), ['node2: b']);

      const { id } = await cluster.begin({ source: 'data' });
      assert.equal(JSON.parse(await ok(`operation wait -o json ${id}`)).phase, 'done');
      assert.deepEqual(cluster.seenBy('db', 'data'), ['node2: a']);
      assert.match(await fails(`operation cancel ${id}`), /it has replaced the data already/);
      assert.deepEqual(await list(), []);
      const [, listed] = /^(\w+) +restore +volume data +done/m.exec(await ok('operation ls -a')) ?? assert.fail();
      assert.match(await ok(`backup restore --undo ${listed} --dry-run`), /replace volume data on node2/);
    };
    await withCli(data, use, { Restores });
  });

  it('cancels a promotion while it waits for the fence', async (t) => {
    const cluster = await ReplicatedCluster.create(t, { volumes: ['data', 'logs'] });
    await cluster.power(1, 'off');
    // The promotion gets no further while nobody runs its steps.
    await cluster.sim.abdicate();
    await cluster.promote({ isConfirmed: true });
    await withCli(cluster, async ({ ok, fails, list, id }) => {
      assert.deepEqual(await list(), ['promotion: volume data, volume logs to node2: fencing']);
      await ok(`operation cancel ${await id()}`);
      assert.match(await fails('operation wait p1'), /the promotion of .* failed: it was cancelled/);
      assert.equal(cluster.sim.store.view().get('REPLICATION', 'data')?.promotion?.isCancelled, true);
    });
    cluster.sim.lead();
    await cluster.power(1, 'on');
    assert.deepEqual([cluster.nodesOf('db'), cluster.rows(1)], [[1], ['a']]);
  });

  it('follows the failover that an error names, and says why it cannot be cancelled', async (t) => {
    const cluster = await ReplicatedCluster.create(t, { labels: auto });
    cluster.afterFirst('activate', () => cluster.sim.abdicate());
    await cluster.power(1, 'off');
    await cluster.wait(60);
    await withCli(cluster, async ({ ok, fails, list, id }) => {
      assert.deepEqual(await list(), ['promotion: volume data to node2: activating']);
      assert.match(await fails(`operation cancel ${await id()}`), /node2 is taking the data over/);
      const wait = suggested('wait', await fails('volume forget data node1'));
      cluster.sim.lead();
      await ok(wait);
      assert.deepEqual([await list(), cluster.nodesOf('db')], [[], [2]]);
    });
  });

  it('follows the conversion that an error names, and says why it cannot be cancelled', async (t) => {
    const passes = { live: Promise.withResolvers<void>(), final: Promise.withResolvers<void>() };
    const cluster = await ReplicatedCluster.create(t, {
      prepare({ sim }) {
        sim.replicas.beforeStep = (step) => step.type === 'convert' && passes[step.isFinal ? 'final' : 'live'].promise;
      },
    });
    await withCli(cluster, async ({ fails, list, id }) => {
      assert.deepEqual(await list(), ['conversion: volume data: copying']);
      assert.match(await fails(`operation cancel ${await id()}`), /would start again .* tallship.copies/);
    });
    passes.live.resolve();
    await cluster.settle();
    await cluster.sim.abdicate();
    await withCli(cluster, async ({ ok, fails, list }) => {
      assert.deepEqual(await list(), ['conversion: volume data: stopped']);
      const wait = suggested('wait', await fails('volume move data node2'));
      assert.match(await fails(wait.replace('wait', 'cancel')), /is exchanging the volume/);
      passes.final.resolve();
      cluster.sim.lead();
      await ok(wait);
      await ok('volume move data node2');
    });
    assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2)], [[2], ['a']]);
  });

  it('reports a conversion that ends with its label', async (t) => {
    const cluster = await ReplicatedCluster.create(t, {
      prepare: ({ sim }) => (sim.replicas.beforeStep = ({ type }) => type === 'convert' && never),
    });
    const { store } = cluster.sim;
    const real = operationsService(store);
    const GetOperation: typeof real.GetOperation = async (...input) => {
      const operation = await real.GetOperation(...input);
      await store.update((tx) => tx.put('VOLUME_SETTINGS', { id: 'data', labels: {} }));
      return operation;
    };
    const use = async ({ fails, id }: Cli): Promise<void> =>
      assert.match(await fails(`operation wait ${await id()}`), /failed: it was abandoned/);
    await withCli(cluster, use, { Operations: { ...real, GetOperation } });
  });

  it('reports a conversion that has failed', async (t) => {
    const copy = Promise.withResolvers<void>();
    const cluster = await ReplicatedCluster.create(t, {
      prepare: ({ sim }) => (sim.replicas.beforeStep = ({ type }) => type === 'convert' && copy.promise),
    });
    await withCli(cluster, async ({ fails, id }) => {
      const wait = `operation wait ${await id()}`;
      copy.reject(new AppError('failedPrecondition', 'the pool is full'));
      assert.match(await fails(wait), /the conversion of volume data failed: .*the pool is full/);
    });
  });

  it('cancels a backup without turning backups off, and follows the next one', async (t) => {
    const cluster = await BackupCluster.start(t);
    await cluster.data.deploy('db', ['data']);
    await cluster.tsctl('configure /mnt/usb');
    cluster.saveMs = 3_600_000;
    const { nextRunAtMs = 0 } = cluster.data.sim.store.view().list('BACKUP_CONFIG')[0] ?? {};
    await cluster.clock.advance(nextRunAtMs - cluster.clock.now() + 1000);
    cluster.saveMs = 0;
    const Backups = backupsService({ store: cluster.data.sim.store, backups: () => cluster.leader });
    const use = async ({ ok, fails, list }: Cli): Promise<void> => {
      assert.deepEqual(await list(), ['backup: the cluster: running']);
      const cancel = suggested('cancel', await fails('backup configure /mnt/usb'));
      await ok(cancel);
      assert.match(await fails(cancel.replace('cancel', 'wait')), /failed: it was cancelled/);
      await cluster.clock.advance(3_600_000);
      assert.equal(cluster.runs().length, 1, 'a cancelled backup is not retried');
      assert.equal(cluster.runs()[0]?.isCancelled, true);
      await ok('backup configure /mnt/usb');
      const id = (await ok('backup run -d')).trim();
      assert.equal(await ok(`operation wait ${id}`), `${id}\n`);
      assert.equal(cluster.manifests.size, 1);
    };
    await withCli(cluster.data, use, { Backups });
  });
});

it('a volume whose record cannot be written delays the replication of no other', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  const { store } = cluster.sim;
  for (const name of ['bad', 'good']) {
    await cluster.setDisk(1, name, 'STORAGE_USED');
    await cluster.deploy(name, [name]);
  }
  const update = store.update.bind(store);
  store.update = (build, actor) =>
    update((tx) => {
      build(tx);
      assert.equal(tx.get('REPLICATION', 'bad'), undefined);
    }, actor);
  await cluster.label({ 'tallship.copies': '2' }, ['bad', 'good']);
  assert.equal(cluster.standbys('good').length, 1);
});

describe('a step that hangs on a node', { concurrency: true }, () => {
  /** Turns timers of hours into as many minutes, because an hour of a simulated cluster is costly. */
  function shortenHours(t: TestContext, { sim: { clock } }: DataCluster): void {
    const after = clock.after.bind(clock);
    clock.after = (delayMs, callback) => after(delayMs >= 3_600_000 ? delayMs / 60 : delayMs, callback);
    t.after(() => void (clock.after = after));
  }

  it('fails its move, which restarts the service, and delays no other move', async (t) => {
    const cluster = await database(t);
    const { sim } = cluster;
    await cluster.setDisk(1, 'other', 'STORAGE_USED');
    await cluster.deploy('other', ['other']);
    shortenHours(t, cluster);
    sim.delayMoveStep = ({ id, type }) => (id === 'data' && type === 'seal' ? never : undefined);
    for (const source of ['data', 'other'])
      await moveVolume(sim.store, { id: source, source, node: 'node2', from: '', force: false, cancel: false });
    await sim.clock.advance(20_000);
    assert.deepEqual([cluster.nodesOf('db'), cluster.nodesOf('other')], [[], [2]]);
    await sim.clock.advance(60_000);
    assert.match(sim.store.view().get('VOLUME_MOVE', 'data')?.error ?? '', /^node1: the step "seal" did not finish/);
    assert.deepEqual(cluster.nodesOf('db'), [1]);
  });

  it('fails its restore at the first deadline, and the service gets its data back', async (t) => {
    const cluster = await RestoreCluster.start(t);
    await cluster.data.deploy('db', ['data']);
    cluster.data.agent(1).disk.rows.set('data', ['a']);
    await cluster.backUp();
    cluster.data.agent(1).disk.rows.set('data', ['b']);
    shortenHours(t, cluster.data);
    cluster.onStep = ({ type }) => void (cluster.stepMs = type === 'swap' ? 3_000_000 : 0);
    const { error } = await cluster.restore({ source: 'data' }, 80_000);
    assert.match(error, /^node1: the step "swap" did not finish/);
    assert.deepEqual(cluster.seenBy('db', 'data'), ['node1: b']);
  });

  it('fails the configuration of backups, which then no longer keeps the repository to itself', async (t) => {
    const cluster = await BackupCluster.start(t);
    const probing = Promise.withResolvers<void>();
    cluster.hangs = ({ action }) => action === 'probe' && (probing.resolve(), true);
    const configuring = cluster.tsctl('configure /mnt/usb');
    await probing.promise;
    cluster.hangs = () => false;
    await cluster.clock.advance(3_600_000);
    assert.match((await configuring).err, /the step "probe" did not finish/);
    assert.equal((await cluster.tsctl('configure /mnt/usb')).code, 0);
  });
});
