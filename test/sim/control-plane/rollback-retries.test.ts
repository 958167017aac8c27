import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import type { Task } from '../../../proto/model/index.ts';
import { app, start, type CheckpointCluster } from './checkpoint-cluster.ts';

/** A web service without data, in front of a database that each release migrates. */
async function afterSecondRelease(t: TestContext, web: object = {}, webVersion = 2): Promise<CheckpointCluster> {
  const release = (version: number, ofWeb: number): object => ({
    ...app(`app:${version}`),
    web: { image: `web:${ofWeb}`, depends_on: ['app'], ...web },
  });
  const shop = await start(t, release(1, 1));
  await shop.deploy(release(2, webVersion));
  return shop;
}

/** Crashes the next tasks of `web:1`, and returns the ones that it has crashed. */
function crash(shop: CheckpointCluster, count: number): Set<string> {
  const [{ sim }, crashed] = [shop, new Set<string>()];
  const [usual, sinceMs] = [sim.fate, sim.clock.now()];
  sim.fate = (task) => {
    const isNew = task.spec.container.image === 'web:1' && task.createdAtMs >= sinceMs;
    if (isNew && task.status.state !== 'STARTING' && crashed.size < count) crashed.add(task.id);
    return crashed.has(task.id) ? 'FAILED' : usual(task);
  };
  return crashed;
}

const replicas = (order: string): object => ({ deploy: { replicas: 3, update_config: { order } } });

describe('a rollback of a stack', { concurrency: 4 }, () => {
  for (const [name, web, webVersion, count] of [
    ['crashes once', {}, 2, 1],
    ['crashes four times', {}, 2, 4],
    ['is only restarted, and crashes four times', {}, 1, 4],
    ['has replicas that stop first, and crashes twice', replicas('stop-first'), 2, 2],
    ['has replicas that start first, and crashes twice', replicas('start-first'), 2, 2],
  ] as const)
    it(`succeeds if its application ${name} while the database recovers`, async (t) => {
      const shop = await afterSecondRelease(t, web, webVersion);
      const crashed = crash(shop, count);
      await shop.run('stack rollback --with-data --force shop 1');
      assert.deepEqual([crashed.size, new Set(shop.images())], [count, new Set(['app:1', 'web:1'])]);
      const revisions = JSON.parse(await shop.run('stack history -o json'));
      assert.partialDeepStrictEqual(revisions.at(-1), { action: 'rollback', status: 'healthy' });
    });

  it('waits for a replacement that is still starting when the time for retries is over', async (t) => {
    const shop = await afterSecondRelease(t);
    const [{ sim }, crashed] = [shop, crash(shop, 1)];
    const [usual, readyAtMs] = [sim.fate, sim.clock.now() + 100_000];
    const isSlow = ({ id, spec }: Task): boolean =>
      spec.container.image === 'web:1' && crashed.size > 0 && !crashed.has(id);
    sim.fate = (task) => (isSlow(task) ? 'STARTING' : usual(task));
    sim.clock.after(100_000, () => {
      const { containers } = shop.host;
      for (const { id } of containers.list().filter(({ health }) => health?.status === 'starting'))
        containers.change(id, 'health_status', { health: { status: 'healthy', failingStreak: 0, log: [] } });
    });
    await shop.run('stack rollback --with-data --force shop 1');
    assert.ok(sim.clock.now() >= readyAtMs);
  });

  it('fails once the time for retries is over, and advises no return to the release that it has left', async (t) => {
    const shop = await afterSecondRelease(t);
    crash(shop, Infinity);
    const said = await shop.run('stack rollback --with-data --force shop 1', { code: 7 });
    const advice = said.slice(said.indexOf('tsctl:'));
    assert.match(advice, /shop_web.*failed/);
    assert.doesNotMatch(advice, /rollback (--with-data )?shop 2|service rollback/);
  });

  it('keeps its target healthy if that crashes on migrated data, so that the data can follow', async (t) => {
    const shop = await start(t, app('app:1'));
    await shop.deploy(app('app:2-bad'), '', 1);
    await shop.run('stack rollback', { code: 7 });
    assert.match(await shop.run('stack history'), /^1 .* healthy/m);
    await shop.run('stack rollback --with-data');
    assert.deepEqual([shop.read('shop_data'), shop.images()], ['1 a', ['app:1']]);
  });

  it('stops no further replica while the first ones keep crashing', async (t) => {
    const web = (image: string): object => ({ web: { image, ...replicas('stop-first') } });
    const shop = await start(t, web('web:1'));
    await shop.deploy(web('web:2'));
    crash(shop, Infinity);
    await shop.run('stack rollback shop 1', { code: 7 });
    assert.ok(shop.images().includes('web:2'));
  });

  it('fails at the first crash that the restart policy does not retry', async (t) => {
    const shop = await afterSecondRelease(t, { restart: 'no' });
    crash(shop, 1);
    const beganMs = shop.sim.clock.now();
    await shop.run('stack rollback --with-data --force shop 1', { code: 7 });
    assert.ok(shop.sim.clock.now() - beganMs < 60_000);
  });
});

it('a deploy still fails at the first crash of a new task', async (t) => {
  const shop = await start(t, { web: { image: 'web:0' } });
  crash(shop, 1);
  await shop.deploy({ web: { image: 'web:1' } }, '', 1);
});
