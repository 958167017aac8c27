/** A command that replaces data has its turn and its room before it stops a service. */
import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { cancelRestore } from '../../../manager/backups/restore/transitions.ts';
import { holdOn } from '../../../manager/volumes/hold.ts';
import { statusOf } from '../../../manager/deployments/index.ts';
import type { SubmitDeploymentRequestInput } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import { isUnderway } from '../../../proto/model/backups/restore.ts';
import { advised, app, CheckpointCluster, start } from './checkpoint-cluster.ts';
import { chain, Stack } from './stack.ts';

const gibibyte = 2 ** 30;
const postgres = (tag: number): object => ({
  db: { image: `postgres:${tag}`, volumes: ['data:/var/lib/postgresql/data'] },
});

function tasksOf({ host }: CheckpointCluster, stack = 'shop'): string[] {
  return host.running().flatMap(({ id, serviceName }) => (serviceName.startsWith(`${stack}_`) ? id : []));
}

/** Gives every volume 10 GiB, on a disk with `free` GiB, of which 2 must stay free. */
function limitSpace(t: TestContext, { host }: CheckpointCluster, free: number): void {
  const { driver } = host.disk;
  const usage = { bytes: 10 * gibibyte, inodes: 1, isEmpty: false, isSpecial: false };
  const disk = { device: 1, bsize: gibibyte, blocks: 100, bavail: free, files: 1e6, ffree: 9e5 };
  t.mock.method(driver, 'spaceOf', () => disk);
  t.mock.method(driver, 'measure', async () => usage);
}

/** Lets no copy get under way until the returned function is called. */
function holdCopies(t: TestContext, { host }: CheckpointCluster): () => void {
  const { driver } = host.disk;
  const [measure, gate] = [driver.measure.bind(driver), Promise.withResolvers<void>()];
  t.mock.method(driver, 'measure', (...args: Parameters<typeof measure>) => gate.promise.then(() => measure(...args)));
  return gate.resolve;
}

/** Starts the stacks `shop` and `blog`, each with a checkpoint. No copy gets under way until `release` is called. */
async function startTwo(
  t: TestContext,
  formatVersion = 6,
): Promise<{ cluster: CheckpointCluster; release: () => void }> {
  const cluster = await CheckpointCluster.start(t);
  await cluster.sim.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  await cluster.deploy(app('app:1'));
  cluster.write('shop_data', 'a');
  for (const image of ['app:1', 'app:2']) await cluster.deploy(app(image), '-p blog');
  await cluster.deploy(app('app:2'));
  return { cluster, release: holdCopies(t, cluster) };
}

const rollback = (stack: string, timeoutMs = 0): SubmitDeploymentRequestInput => ({
  stack,
  rollbackTo: 1,
  withData: true,
  options: { timeoutMs },
});

function lastOf({ sim }: CheckpointCluster, stack: string): ReturnType<typeof statusOf> {
  const view = sim.store.view();
  return statusOf(view, view.lookup('DEPLOYMENT', 'stack', stack).at(-1) ?? assert.fail());
}

describe('two rollbacks with data', { concurrency: 4 }, () => {
  it('take turns if they are submitted together, and keep their services running meanwhile', async (t) => {
    const { cluster, release } = await startTwo(t);
    const { sim } = cluster;
    const before = [tasksOf(cluster), tasksOf(cluster, 'blog')];
    await Promise.all(['shop', 'blog'].map((name) => new Stack(sim).submit(rollback(name))));
    await sim.clock.advance(90_000);
    assert.deepEqual([tasksOf(cluster), tasksOf(cluster, 'blog')], before);
    const [running, other] = sim.store.view().list('RESTORE').filter(isUnderway);
    const waits = ['shop', 'blog'].flatMap((name) => lastOf(cluster, name).progress.map(({ warning }) => warning));
    assert.equal(other, undefined);
    assert.equal(waits.filter((one) => one.includes(running?.id.slice(0, 12) ?? assert.fail())).length, 1);
    await sim.abdicate();
    sim.lead();
    release();
    await sim.clock.advance(60_000);
    for (const name of ['shop', 'blog']) assert.equal(lastOf(cluster, name).state, 'DEPLOYMENT_SUCCEEDED');
    assert.deepEqual([cluster.read('shop_data'), cluster.read('blog_data')], ['1 a', '1']);
  });

  it('stop nothing if one is cancelled and the other times out', async (t) => {
    const { cluster } = await startTwo(t);
    const { sim } = cluster;
    const before = [tasksOf(cluster), tasksOf(cluster, 'blog')];
    await new Stack(sim).submit(rollback('blog'));
    await sim.clock.advance(2000);
    await new Stack(sim).submit(rollback('shop', 20_000));
    await sim.clock.advance(25_000);
    await sim.store.update((tx) => cancelRestore(tx, tx.view.list('RESTORE')[0]?.id ?? ''));
    await sim.clock.advance(5000);
    for (const name of ['shop', 'blog']) assert.equal(lastOf(cluster, name).state, 'DEPLOYMENT_FAILED');
    assert.deepEqual([tasksOf(cluster), tasksOf(cluster, 'blog')], before);
  });
});

describe("an upgrade and another stack's rollback with data", { concurrency: 4 }, () => {
  // An upgrade copies its data after it has stopped the database, and a rollback before it stops anything.
  const cases = [
    { name: 'the rollback waits', order: ['blog', 'shop'], tasksOfFirst: 0 },
    { name: 'the upgrade waits', order: ['shop', 'blog'], tasksOfFirst: 1 },
  ] as const;
  for (const { name, order, tasksOfFirst } of cases)
    it(`both succeed if ${name}, which stops no service before its turn`, async (t) => {
      const cluster = await start(t, app('app:1'));
      const { sim } = cluster;
      await cluster.deploy(app('app:2'));
      await cluster.deploy(postgres(15), '-p blog');
      const { spec } = sim.store.view().byName('SERVICE', 'blog_db') ?? assert.fail();
      const next = { ...spec, task: { ...spec.task, container: { ...spec.task.container, image: 'postgres:17' } } };
      const upgrade = { stack: 'blog', desired: { ...chain(next), upgradesData: true } };
      const [requests, [first, second]] = [{ blog: upgrade, shop: rollback('shop') }, order];
      const [before, release] = [tasksOf(cluster, second), holdCopies(t, cluster)];

      await new Stack(sim).submit(requests[first]);
      await sim.clock.advance(10_000);
      await new Stack(sim).submit(requests[second]);
      await sim.clock.advance(90_000);
      assert.deepEqual([tasksOf(cluster, first).length, tasksOf(cluster, second)], [tasksOfFirst, before]);
      assert.match(lastOf(cluster, second).progress[0]?.summary ?? '', /waiting for its turn/);
      assert.match(
        lastOf(cluster, second).progress[0]?.warning ?? '',
        first === 'blog' ? /being upgraded/ : /being restored/,
      );

      release();
      const waiting = new Stack(sim);
      const isReplaced = (): boolean =>
        sim.store
          .view()
          .list('RESTORE')
          .some(({ status }) => status.isSwitched);
      waiting.onTick = () => {
        if (!isReplaced()) assert.deepEqual(tasksOf(cluster, second), before);
      };
      await waiting.until(() => order.every((stack) => lastOf(cluster, stack).state !== 'DEPLOYMENT_RUNNING'));
      for (const stack of order) assert.equal(lastOf(cluster, stack).state, 'DEPLOYMENT_SUCCEEDED');
      assert.deepEqual([cluster.images(), cluster.read('shop_data')], [['app:1', 'postgres:17'], '1 a']);
      const origins = sim.store
        .view()
        .list('RESTORE')
        .flatMap(({ status }) => status.items.map(({ origin }) => origin));
      assert.deepEqual(origins.toSorted(), ['ORIGIN_CHECKPOINT', 'ORIGIN_UPGRADE']);
    });
});

describe('too little space stops no service', { concurrency: 4 }, () => {
  const expectRefusal = async (shop: CheckpointCluster, command: () => Promise<string>): Promise<void> => {
    const before = tasksOf(shop);
    assert.match(await command(), /not enough space/);
    await shop.sim.clock.advance(5000);
    assert.deepEqual(
      [
        tasksOf(shop),
        shop.sim.store
          .view()
          .list('RESTORE')
          .flatMap(({ unclean }) => unclean),
      ],
      [before, []],
    );
  };

  /** Plays data that is on another mount than its checkpoints, so that a restore must copy them. */
  const separateMounts = (t: TestContext, { host }: CheckpointCluster): void =>
    host.inAgent(({ volumes }) => void t.mock.method(volumes.checkpoints, 'lend', () => false));

  it('on a node under disk pressure, which would not start it again', async (t) => {
    const shop = await start(t, app('app:1'));
    await shop.deploy(app('app:2'));
    const before = tasksOf(shop);
    await shop.sim.store.update((tx) => {
      const { id, description } = tx.get('NODE', 'node1') ?? assert.fail();
      tx.patch('NODE', id, { description: { ...description, diskPressure: 'it is full' } });
    });
    assert.match(await shop.run('stack rollback --with-data', { code: 1 }), /could not start again; it is full/);
    assert.match(await shop.deploy(app('app:2', ['files:/data']), '--copy-data', 1), /could not start again/);
    assert.deepEqual([tasksOf(shop), shop.read('shop_data')], [before, '2 a']);
  });

  it('nor does a command whose client can run only on a paused node', async (t) => {
    const shop = await CheckpointCluster.start(t, 1, { nodes: 2 });
    const other = shop.sim.agents[1] ?? assert.fail();
    const on = (node: string): object => ({ deploy: { placement: { constraints: [`node.hostname==${node}`] } } });
    const services = (volume = 'data', node = 'node2', image = 'app:2'): object => ({
      ...app(image, [`${volume}:/data`], on('node1')),
      worker: { image: 'worker', depends_on: ['app'], ...on(node) },
    });
    for (const image of ['app:1', 'app:2']) await shop.deploy(services('data', 'node2', image));
    await shop.run('node update --availability pause node2');
    const running = (): string[] => [...tasksOf(shop), ...other.running().map(({ id }) => id)];
    const before = running();
    const refusal = /shop_worker can run only on node2, .*could not start again; first run `tsctl (.*)`/;
    assert.match(await shop.deploy(services('files'), '--copy-data', 1), refusal);
    const [, remedy = assert.fail()] = refusal.exec(await shop.run('stack rollback --with-data', { code: 1 })) ?? [];
    assert.deepEqual([running(), shop.read('shop_data')], [before, '2']);
    await shop.run(remedy);
    await shop.run('stack rollback --with-data');
    assert.deepEqual([shop.read('shop_data'), other.running().length], ['1', 1]);
    // A deploy that moves the client needs nothing of the paused node.
    await shop.run('node update --availability pause node2');
    await shop.deploy(services('files', 'node1'), '--copy-data');
    assert.deepEqual(shop.images(), ['app:2', 'worker']);
  });

  it('nor does a command whose database already waits for a drained node', async (t) => {
    const shop = await CheckpointCluster.start(t, 1, { nodes: 2 });
    const other = shop.sim.agents[1] ?? assert.fail();
    const on = (node: string): object => ({ deploy: { placement: { constraints: [`node.hostname==${node}`] } } });
    const services = (image: string, volume = 'data'): object => ({
      ...app(image, [`${volume}:/data`], on('node1')),
      web: { image: 'web', depends_on: ['app'], ...on('node2') },
    });
    for (const image of ['app:1', 'app:2']) await shop.deploy(services(image));
    await shop.run('node update --availability drain node1');
    await shop.sim.clock.advance(30_000);
    const before = other.running().map(({ id }) => id);
    const refusal = /is on node1, .*could not start again; first run `tsctl (.*)`/;
    assert.match(await shop.deploy(services('app:2', 'files'), '--copy-data', 1), refusal);
    const [, remedy = assert.fail()] = refusal.exec(await shop.run('stack rollback --with-data', { code: 1 })) ?? [];
    assert.deepEqual([shop.images(), other.running().map(({ id }) => id), shop.read('shop_data')], [[], before, '2']);
    await shop.run(remedy);
    await shop.run('stack rollback --with-data');
    assert.deepEqual([shop.read('shop_data'), other.running().length], ['1', 1]);
  });

  for (const halt of ['service scale shop_app=0', 'stack stop -p shop app'])
    it(`a paused node is no obstacle to a rollback after ${halt}`, async (t) => {
      const shop = await CheckpointCluster.start(t, 1, { nodes: 2 });
      const other = shop.sim.agents[1] ?? assert.fail();
      const on = (node: string): object => ({ deploy: { placement: { constraints: [`node.hostname==${node}`] } } });
      for (const version of [1, 2])
        await shop.deploy({
          ...app(`app:${version}`, undefined, on('node1')),
          web: { image: `web:${version}`, ...on('node2') },
        });
      await shop.run(halt);
      await shop.run('node update --availability pause node1');
      await shop.run('stack rollback --with-data shop 1');
      const images = other.running().map(({ spec }) => spec.container.image);
      assert.deepEqual([shop.read('shop_data'), images], ['1', ['web:1']]);
    });

  it('nor does a command whose node is shutting down', async (t) => {
    const shop = await start(t, app('app:1'));
    await shop.deploy(app('app:2'));
    const before = tasksOf(shop);
    await shop.sim.store.update((tx) => {
      const { id, status } = tx.get('NODE', 'node1') ?? assert.fail();
      tx.patch('NODE', id, { status: { ...status, shutdown: { startedAtMs: Math.floor(tx.nowMs) } } });
    });
    assert.match(await shop.run('stack rollback --with-data', { code: 1 }), /accepts no tasks, so its services could/);
    assert.deepEqual([tasksOf(shop), shop.read('shop_data')], [before, '2 a']);
  });

  it('for a rollback', async (t) => {
    const shop = await start(t, app('app:1'));
    await shop.deploy(app('app:2'));
    separateMounts(t, shop);
    limitSpace(t, shop, 11);
    await expectRefusal(shop, () => shop.run('stack rollback --with-data', { code: 7 }));
  });

  it('for a rollback whose first copy would fit only in place of the checkpoint of its second', async (t) => {
    const both = (first: string, second: string): object => ({
      ...app(first),
      other: { image: second, volumes: ['files:/files'] },
    });
    const shop = await start(t, both('app:1', 'app:1'));
    await shop.deploy(both('app:2', 'app:1'));
    await shop.deploy(both('app:2', 'app:2'));
    const copies = shop.copies();
    separateMounts(t, shop);
    limitSpace(t, shop, 11);
    await expectRefusal(shop, () => shop.run('stack rollback --with-data shop 1', { code: 7 }));
    assert.deepEqual(shop.copies(), copies);
  });

  it('for two copies of which each would fit', async (t) => {
    const shop = await start(t, app('app:1', ['data:/data', 'files:/files']));
    limitSpace(t, shop, 21);
    await expectRefusal(shop, () => shop.deploy(app('app:1', ['/srv/a:/data', '/srv/b:/files']), '--copy-data', 1));
  });

  it('for an upgrade whose old files would fit, but not the new ones beside them', async (t) => {
    const shop = await start(t, postgres(15));
    limitSpace(t, shop, 21);
    await expectRefusal(shop, () => shop.deploy(postgres(17), '--upgrade-data', 1));
  });
});

describe('a copy to another mount', { concurrency: 4 }, () => {
  it('holds its original from before the stop', async (t) => {
    const shop = await start(t, app('app:1'));
    const { store } = shop.sim;
    const holds = new Set<string | undefined>();
    const { driver } = shop.host.disk;
    const measure = driver.measure.bind(driver);
    t.mock.method(driver, 'measure', (...args: Parameters<typeof measure>) => {
      holds.add(holdOn('shop_data', store.view())?.operation);
      return measure(...args);
    });
    await shop.deploy(app('app:1', ['files:/data']), '--copy-data');
    assert.deepEqual([[...holds], shop.read('shop_files')], [['restore'], '1 a']);
  });
});

describe('a cluster before format version 6', { concurrency: 4 }, () => {
  it('refuses a rollback with data while another has the turn, which then finishes', async (t) => {
    const { cluster, release } = await startTwo(t, 5);
    const { sim } = cluster;
    await new Stack(sim).submit(rollback('blog'));
    await sim.clock.advance(5000);
    const before = tasksOf(cluster);
    await assert.rejects(new Stack(sim).submit(rollback('shop')), { code: 'failedPrecondition' });
    await sim.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 6 }));
    release();
    await sim.clock.advance(30_000);
    assert.deepEqual([lastOf(cluster, 'blog').state, cluster.read('blog_data')], ['DEPLOYMENT_SUCCEEDED', '1']);
    assert.deepEqual(tasksOf(cluster), before);
  });
});

it('a rollback with data that fails before it has replaced any is retried with its data', async (t) => {
  const shop = await start(t, app('app:1'));
  await shop.deploy(app('app:2'));
  const { driver } = shop.host.disk;
  const full = t.mock.method(driver, 'measure', async () => {
    shop.host.powerOff();
    throw new Error('the power is off');
  });
  const said = await shop.run('stack rollback --with-data', { code: 7 });
  full.mock.restore();
  shop.host.powerOn();
  await shop.sim.clock.advance(30_000);
  await shop.run(advised(said, 'to retry the rollback'));
  assert.deepEqual([shop.images(), shop.read('shop_data')], [['app:1'], '1 a']);
});
