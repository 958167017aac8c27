import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { CheckpointCluster, start } from './checkpoint-cluster.ts';

const db = (tag: number, more: object = {}): object => ({
  db: { image: `db:${tag}`, volumes: ['data:/data'], ...more },
});

describe('a checkpoint serves the earlier revisions', { concurrency: 4 }, () => {
  it('only if no client had a new image, even if that client no longer uses the data', async (t) => {
    const shop = await start(t, { ...db(1), web: { image: 'web:1', depends_on: ['db'] } });
    await shop.deploy({ ...db(1), web: { image: 'web:2', depends_on: ['db'] } });
    shop.write('shop_data', 'migrated');
    await shop.deploy({ ...db(2), web: { image: 'web:2' } });
    assert.match(await shop.run('stack rollback --with-data shop 1', { code: 1 }), /no deploy has kept one/);
    await shop.run('stack rollback --with-data shop 2');
  });

  it('only if no new image has reached the data later, through a changed mount', async (t) => {
    const services = (web: number, source: string): object => ({
      ...db(1, { volumes: [`${source}:/data`] }),
      web: { image: `web:${web}`, depends_on: ['db'], deploy: { labels: { 'tallship.checkpoint': 'always' } } },
    });
    const shop = await start(t, services(1, 'data'));
    await shop.deploy(services(1, 'files'));
    shop.write('shop_files', 'a');
    await shop.sim.clock.advance(6000);
    for (const [web, source] of [
      [2, 'files'],
      [2, 'data'],
      [3, 'data'],
    ] as const)
      await shop.deploy(services(web, source));
    assert.match(await shop.run('stack rollback --with-data shop 1', { code: 1 }), /no deploy has kept one/);
    await shop.run('stack rollback --with-data shop 4');
  });

  it('only if no new image has reached the data later, through a dependency that is declared later', async (t) => {
    const shop = await start(t, { ...db(1), web: { image: 'web:1' } });
    await shop.deploy({ ...db(1), web: { image: 'web:2' } });
    await shop.deploy({ ...db(1), web: { image: 'web:2', depends_on: ['db'] } });
    await shop.deploy({ ...db(2), web: { image: 'web:2', depends_on: ['db'] } });
    assert.match(await shop.run('stack rollback --with-data shop 1', { code: 1 }), /no deploy has kept one/);
    await shop.run('stack rollback --with-data shop 2');
  });

  it('although a service that uses the data only now had a new image then', async (t) => {
    const shop = await start(t, { ...db(1), web: { image: 'web:1' } });
    await shop.deploy({ ...db(1), web: { image: 'web:2' } });
    await shop.deploy({ ...db(2), web: { image: 'web:2', environment: { DB_HOST: 'db' } } });
    shop.write('shop_data', 'b');
    await shop.run('stack rollback --with-data shop 1');
    assert.equal(shop.read('shop_data'), 'a');
  });

  it('although the history no longer has the revisions in between', async (t) => {
    const shop = await start(t, db(1));
    for (const value of ['1', '2']) await shop.deploy(db(1, { environment: { A: value } }));
    await shop.deploy(db(2));
    await shop.sim.store.update((tx) => tx.remove('REVISION', 'shop/2'));
    shop.write('shop_data', 'b');
    await shop.run('stack rollback --with-data shop 1');
    assert.equal(shop.read('shop_data'), 'a');
  });

  for (const [tag, code] of [
    [1, 0],
    [2, 1],
  ] as const)
    it(`${code === 0 ? 'that' : 'but not those that another image followed, if'} a cluster of format version 6 has recorded`, async (t) => {
      const shop = await CheckpointCluster.start(t);
      const setVersion = (version: number): Promise<unknown> =>
        shop.sim.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: version }));
      const never = { deploy: { labels: { 'tallship.checkpoint': 'never' } } };
      await setVersion(6);
      await shop.deploy(db(1));
      shop.write('shop_data', 'a');
      await shop.deploy(db(tag, never));
      assert.equal(shop.sim.store.view().get('REVISION', 'shop/2')?.lineage, undefined);
      await setVersion(formatVersion);
      await shop.deploy(db(tag));
      await shop.deploy(db(3));
      shop.write('shop_data', 'b');
      await shop.run('stack rollback --with-data shop 1', { code });
      assert.equal(shop.read('shop_data'), code === 0 ? 'a' : 'a b');
    });
});

for (const version of [5, 6])
  it(`the checkpoints that a cluster of format version ${version} keeps in its stack move out of it, and stay usable`, async (t) => {
    const shop = await CheckpointCluster.start(t);
    const { store } = shop.sim;
    const counts = (): number[] => [
      store.view().get('STACK', 'shop')?.checkpoints.length ?? 0,
      store.view().count('CHECKPOINT'),
    ];
    await store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: version }));
    for (const tag of [1, 2, 3]) {
      await shop.deploy(db(tag));
      shop.write('shop_data', String(tag));
      await shop.sim.clock.advance(6000);
    }
    assert.deepEqual(counts(), [2, 0]);
    await store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
    await shop.deploy(db(4));
    assert.deepEqual([counts(), shop.copies().length], [[0, 3], 3]);
    // Only the record of the copy has its location.
    assert.partialDeepStrictEqual(store.view().get('CHECKPOINT', 'shop/3')?.content.items, [
      { name: '', obstacle: '' },
    ]);
    for (const [revision, rows] of [
      [3, '1 2 3'],
      [2, '1 2'],
      [1, '1'],
    ] as const) {
      await shop.run(`stack rollback --with-data shop ${revision}`);
      assert.equal(shop.read('shop_data'), rows);
    }
    await shop.run('stack rm --force shop');
    await shop.sim.clock.advance(10_000);
    assert.deepEqual([counts(), shop.copies()], [[0, 0], []]);
  });
