/** Which data a deploy's checkpoint covers, and what its plan says about the rest. */
import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { checkpointsOf } from '../../../manager/volumes/kept/index.ts';
import { CheckpointSteps } from '../../../agent/backup/checkpoint.ts';
import { advised, app, start, type CheckpointCluster } from './checkpoint-cluster.ts';

const labelled = (labels: object): object => ({ deploy: { labels } });
const always = labelled({ 'tallship.checkpoint': 'always' });
const never = labelled({ 'tallship.checkpoint': 'never' });
const usesDb = { depends_on: ['db'] };
const db = { image: 'db', volumes: ['data:/data'] };

/** The sources of the newest checkpoint's copies. */
function covered({ sim }: CheckpointCluster): string[] {
  const { items = [] } = { ...checkpointsOf(sim.store.view(), 'shop').at(-1) };
  return items.flatMap(({ data, name }) => (name === '' ? [] : data.source)).toSorted();
}

/** Deploys services, and replicates the volume `shop_data`. */
async function startReplicated(t: TestContext, services: object): Promise<CheckpointCluster> {
  const shop = await start(t, services);
  await shop.run('volume update --label-add tallship.copies=2 shop_data');
  await shop.sim.clock.advance(20_000);
  assert.equal(shop.sim.store.view().get('REPLICATION', 'shop_data')?.pooledNodeId, shop.host.nodeId);
  return shop;
}

describe('a new image for a service without data', { concurrency: 4 }, () => {
  for (const [how, use] of [
    ['depends_on', usesDb],
    ['its environment', { environment: { URL: 'postgres://db/shop' } }],
  ] as const)
    it(`keeps the replicated database that it uses by ${how}, and is undone with it`, async (t) => {
      const services = (image: string): object => ({ db, web: { image, ...use } });
      const shop = await startReplicated(t, services('web'));
      const said = await shop.deploy(services('app:2-bad'), '', 1);
      shop.write('shop_data', 'damage');
      await shop.run(advised(said, 'with its data'));
      assert.deepEqual([shop.read('shop_data'), shop.images()], ['a', ['db', 'web']]);
    });

  it("keeps the database's other data with the snapshot, and names the data that it leaves out", async (t) => {
    const services = (image: string): object => ({
      db: { ...db, volumes: ['data:/data', 'files:/log'] },
      queue: { image: 'queue', volumes: ['/srv/queue:/data'] },
      other: { image: 'other', volumes: ['/srv/other:/data'] },
      web: { image, depends_on: ['db', 'queue'] },
    });
    const shop = await startReplicated(t, services('web:1'));
    for (const flags of ['--dry-run', '']) {
      const lines = (await shop.deploy(services('web:2'), flags))
        .split('\n')
        .filter((one) => /checkpoint of/.test(one));
      assert.equal(lines.length, 3, lines.join('\n'));
      assert.match(lines.join('\n'), /! no checkpoint .* shop_queue: .*shop_web with tallship.checkpoint=always/);
      assert.match(lines.join('\n'), /= no checkpoint .* shop_other: .*depends_on/);
    }
    assert.deepEqual(covered(shop), ['shop_data', 'shop_files']);
  });

  it('keeps the replicated data as a precaution if it shows no dependency, unless that data uses it', async (t) => {
    const services = (web: string, cache: string): object => ({
      db: { ...db, depends_on: ['cache'] },
      web: { image: web },
      cache: { image: cache },
    });
    const shop = await startReplicated(t, services('web:1', 'cache:1'));
    await shop.deploy(services('web:1', 'cache:2'));
    assert.deepEqual(covered(shop), []);
    await shop.deploy(services('web:2', 'cache:2'));
    assert.deepEqual(covered(shop), ['shop_data']);
    assert.equal(checkpointsOf(shop.sim.store.view(), 'shop').at(-1)?.isPrecaution, true);
  });

  for (const [flags, code] of [
    ['', 1],
    ['--rollback-on-failure', 6],
  ] as const)
    it(`names its precaution after a failure, but does not restore it ${flags}`, async (t) => {
      const shop = await startReplicated(t, { db, web: { image: 'web' } });
      const said = await shop.deploy({ db, web: { image: 'app:2-bad' } }, flags, code);
      if (flags === '') assert.match(said, /^to roll back, run: tsctl stack rollback shop 1\nto return to/m);
      shop.write('shop_data', 'damage');
      await shop.run(advised(said, flags === '' ? 'with its data' : 'may have changed the data'));
      assert.deepEqual([shop.read('shop_data'), shop.images()], ['a', ['db', 'web']]);
    });

  it('names its precaution after the service has rolled itself back', async (t) => {
    const deploy = { update_config: { failure_action: 'rollback' } };
    const shop = await startReplicated(t, { db, web: { image: 'web', deploy } });
    const said = await shop.deploy({ db, web: { image: 'app:2-bad', deploy } }, '', 1);
    shop.write('shop_data', 'damage');
    await shop.run(advised(said, 'may have changed the data'));
    assert.deepEqual([shop.read('shop_data'), shop.images()], ['a', ['db', 'web']]);
  });

  it('pushes out no other checkpoint with its precautions', async (t) => {
    const services = (web: number, site: number): object => ({
      db,
      web: { image: `web:${web}`, ...usesDb },
      site: { image: `site:${site}` },
    });
    const shop = await startReplicated(t, services(1, 1));
    for (const site of [1, 2, 3, 4, 5]) await shop.deploy(services(2, site));
    assert.equal(shop.copies().length, 4);
    await shop.run('stack rollback --with-data shop 1');
  });

  it('gets the checkpoint that its plan has advised, even if it shows no dependency', async (t) => {
    const shop = await start(t, { db, web: { image: 'web:1' } });
    assert.match(await shop.deploy({ db, web: { image: 'web:2' } }), /shop_web with tallship.checkpoint=always/);
    assert.deepEqual(covered(shop), []);
    await shop.deploy({ db, web: { image: 'web:3', ...always } });
    assert.deepEqual(covered(shop), ['shop_data']);
  });
});

describe('a label applies to its own service', { concurrency: 4 }, () => {
  const media = (image: string, more: object = {}): object => ({
    media: { image, volumes: ['files:/files'], ...more },
  });

  function breakVolume(t: TestContext, { host }: CheckpointCluster, name: string): void {
    const { driver } = host.disk;
    const measure = driver.measure.bind(driver);
    t.mock.method(driver, 'measure', (...args: Parameters<typeof measure>) =>
      args[0].includes(name) ? Promise.reject(new Error('the disk is broken')) : measure(...args),
    );
  }

  it("so `always` does not require another service's data", async (t) => {
    const shop = await start(t, { ...app('app:1'), ...media('media:1') });
    breakVolume(t, shop, 'shop_files');
    const said = await shop.deploy({ ...app('app:2', undefined, always), ...media('media:2') });
    assert.match(said, /warning: no checkpoint of volume shop_files/);
    assert.deepEqual(covered(shop), ['shop_data']);
  });

  it('nor data that its service only may use', async (t) => {
    const shop = await start(t, { db, web: { image: 'web:1' } });
    breakVolume(t, shop, 'shop_data');
    assert.match(
      await shop.deploy({ db, web: { image: 'web:2', ...always } }),
      /warning: no checkpoint of volume shop_data/,
    );
  });

  it('but `always` requires the data that its service uses', async (t) => {
    const shop = await start(t, { db, ...media('media:1', usesDb) });
    breakVolume(t, shop, 'shop_data');
    await shop.deploy({ db, ...media('media:2', { ...usesDb, ...always }) }, '', 1);
    assert.deepEqual(shop.images(), ['db', 'media:1']);
  });

  it('so `never` leaves the database its checkpoint', async (t) => {
    const shop = await start(t, { db, ...media('media:1', usesDb) });
    await shop.deploy({ db, ...media('media:2', { ...usesDb, ...never }) });
    assert.deepEqual(covered(shop), ['shop_data']);
  });
});

it("a short freeze timeout does not apply to another service's data", async (t) => {
  const hasty = labelled({ 'tallship.backup.freeze-timeout': '100ms' });
  const services = (tag: number): object => ({
    ...app(`app:${tag}`),
    media: { image: `media:${tag}`, volumes: ['files:/files'], ...hasty },
  });
  const shop = await start(t, services(1));
  const run = t.mock.method(CheckpointSteps.prototype, 'run');
  await shop.deploy(services(2));
  const copies = run.mock.calls.flatMap(({ arguments: [step] }) => (step.type === 'keep' ? step.copies : []));
  assert.deepEqual(Object.fromEntries(copies.map((one) => [one.source, one.freezeTimeoutMs])), {
    shop_data: 2000,
    shop_files: 100,
  });
});

it('a later checkpoint does not stand for the data from before a release that kept none', async (t) => {
  const shop = await start(t, { db, web: { image: 'web:1', ...usesDb } });
  await shop.deploy({ db, web: { image: 'web:2', ...usesDb } });
  await shop.deploy({ db, web: { image: 'web:3', ...usesDb, ...always } });
  assert.match(await shop.run('stack rollback --with-data shop 1', { code: 1 }), /has no checkpoint/);
  await shop.run('stack rollback --with-data shop 2');
});

for (const [label, more] of Object.entries({ auto: {}, always }))
  it(`the plan says that data which a removed stack has left gets no checkpoint, with \`${label}\``, async (t) => {
    const release = (image: string): object => app(image, undefined, more);
    const shop = await start(t, release('app:1'));
    await shop.run('stack rm shop');
    await shop.sim.clock.advance(6000);
    assert.match(await shop.deploy(release('app:2')), /! no checkpoint of volume shop_data/);
    assert.deepEqual([shop.read('shop_data'), shop.copies()], ['2 a', []]);
    assert.doesNotMatch(await shop.deploy(release('app:3')), /no checkpoint/);
    assert.equal(shop.copies().length, 1);
  });
