import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { recordsOf } from '../../../manager/volumes/kept/index.ts';
import { advised, app, CheckpointCluster, start } from './checkpoint-cluster.ts';
import { stateDirectory } from './disk.ts';

describe('a changed mount', { concurrency: 4 }, () => {
  for (const [what, before, after, from, to] of [
    ['a directory to a volume', '/srv/mail:/data', 'data:/data', '/srv/mail', 'shop_data'],
    ['a volume to another', 'files:/data', 'data:/data', 'shop_files', 'shop_data'],
    ['a volume to a directory', 'data:/data', '/srv/mail:/data', 'shop_data', '/srv/mail'],
  ] as const)
    it(`takes the data from ${what}`, async (t) => {
      const shop = await start(t, app('app:1', [before]), from);
      assert.match(
        await shop.deploy(app('app:1', [after]), '--dry-run'),
        /without the data that it has there; .* deploy with --copy-data/,
      );
      const said = await shop.deploy(app('app:1', [after]), '--copy-data');
      assert.doesNotMatch(said, /warning/);
      shop.write(to, 'b');
      assert.deepEqual([shop.read(from), shop.read(to), shop.images()], ['1 a', '1 a b', ['app:1']]);
      assert.match(await shop.deploy(app('app:1', [after]), '--copy-data'), /nothing is copied/);
      await shop.run(advised(said, 'to undo this'));
      const mounted = shop.host.running().map(({ spec }) => spec.container.mounts[0]?.source);
      assert.deepEqual([mounted, shop.read(to)], [[from], '1 a b']);
      assert.match(await shop.deploy(app('app:1', [after]), '--copy-data', 2), /already has data/);
    });

  for (const [what, mount, source] of [
    ['volume', 'data:/data', 'shop_data'],
    ['directory', '/srv/mail:/data', '/srv/mail'],
  ] as const)
    it(`gives a failed release only a copy of the ${what} that a rollback has unmounted`, async (t) => {
      const shop = await start(t, app('app:1', ['files:/data']), 'shop_files');
      await shop.deploy(app('app:2-bad', [mount]), '--copy-data', 1);
      shop.write(source, 'b');
      const back = await shop.run('stack rollback --with-data');
      shop.write('shop_files', 'c');
      const said = await shop.run(advised(back, 'to undo this'), { code: 7 });
      const lastSetAside = (): string =>
        recordsOf(shop.sim.store.view(), source).findLast(({ form }) => form === 'KEPT_SET_ASIDE')?.location ??
        assert.fail();
      const kept = lastSetAside();
      shop.write(source, 'damage');
      await shop.run(advised(said, 'to undo this'));
      assert.deepEqual(
        [shop.images(), shop.read('shop_files'), shop.read(source), shop.read(kept)],
        [['app:1'], '1 a c', '2 a b damage', '2 a b'],
      );
      const again = await shop.run(advised(back, 'to undo this'), { code: 7 });
      assert.deepEqual([shop.read(source), shop.read(kept)], ['2 a b', '2 a b']);
      shop.host.disk.remove([lastSetAside()]);
      await shop.sim.clock.advance(8000);
      await shop.run(advised(again, 'to undo this'));
      assert.deepEqual([shop.images(), shop.read('shop_files')], [['app:1'], '1 a c']);
    });

  it('copies nested directories once when it returns to a failed release', async (t) => {
    const shop = await start(t, app('app:1', ['files:/data']), 'shop_files');
    await shop.deploy(app('app:2-bad', ['/srv/mail:/data', '/srv/mail/index:/index']), '--copy-data', 1);
    await shop.run(advised(await shop.run('stack rollback --with-data'), 'to undo this'), { code: 7 });
    const setAside = shop.sim.store
      .view()
      .list('KEPT_COPY')
      .filter(({ form }) => form === 'KEPT_SET_ASIDE');
    assert.deepEqual(
      setAside.map(({ of }) => of.source),
      ['/srv/mail'],
    );
  });

  it('keeps the way back to the original of a copy while another service looks at it, and through a move and back', async (t) => {
    const shop = await CheckpointCluster.start(t, 1, { nodes: 2 });
    const onFirst = { deploy: { placement: { constraints: ['node.hostname == node1'] } } };
    await shop.deploy(app('app:1', ['files:/data'], onFirst));
    await shop.deploy(app('app:2', undefined, onFirst), '--copy-data');
    await shop.run('service create -d --no-resolve-image --name look --mount src=shop_files,dst=/old,ro other');
    await shop.run('service rm look');
    await shop.sim.clock.advance(10_000);
    await shop.run('volume move --force shop_files node2');
    assert.match(await shop.run('stack rollback shop 1', { code: 1 }), /lacks the later writes/);
    const [, back = ''] =
      /move the data with `tsctl (.*?)`/.exec(await shop.run('stack rollback --with-data', { code: 1 })) ?? [];
    await shop.run(back);
    await shop.run('stack rollback --with-data');
    assert.deepEqual([shop.images(), shop.read('shop_files')], [['app:1'], '1']);
  });

  it('refuses a plain rollback to the original of a copy, also once that is gone', async (t) => {
    const shop = await start(t, app('app:1', ['files:/data']), 'shop_files');
    await shop.deploy(app('app:2'), '--copy-data');
    assert.match(
      await shop.run('stack rollback', { code: 1 }),
      /volume shop_files, which lacks the later writes to volume shop_data; .* stack rollback --with-data shop 1/,
    );
    shop.host.disk.remove(['shop_files']);
    await shop.sim.clock.advance(8000);
    assert.match(await shop.run('stack rollback', { code: 1 }), /volume shop_files, which is gone; [^;]*$/);
    assert.deepEqual(shop.images(), ['app:2']);
  });

  it("names --with-data for a plain rollback after a database's copy", async (t) => {
    const database = (volume: string): object => app('postgres:17', [`${volume}:/var/lib/postgresql/data`]);
    const shop = await start(t, database('files'), 'shop_files');
    shop.host.machine.disk.put(`${stateDirectory}/volumes/shop_files/_data/PG_VERSION`, '17');
    await shop.deploy(database('data'), '--copy-data');
    shop.host.machine.disk.put(`${stateDirectory}/volumes/shop_data/_data/PG_VERSION`, '17');
    await shop.sim.clock.advance(120_000);
    const said = await shop.run('stack rollback', { code: 2 });
    assert.doesNotMatch(said, /volume forget/);
    await shop.run(/without those writes, run `tsctl (.*?)`/.exec(said)?.[1] ?? assert.fail(said));
    assert.equal(shop.host.running()[0]?.spec.container.mounts[0]?.source, 'shop_files');
  });

  it('is named by a plain rollback if no data was copied', async (t) => {
    const shop = await start(t, app('app:1', ['files:/data']), 'shop_files');
    await shop.deploy(app('app:1'));
    assert.match(
      await shop.run('stack rollback'),
      /gets volume shop_files at \/data; .* stays in volume shop_data on node1/,
    );
    shop.host.disk.remove(['shop_data']);
    await shop.sim.clock.advance(8000);
    assert.match(await shop.run('stack rollback shop 2'), /gets volume shop_data at \/data, which has no data/);
  });

  it('is cancelled by a later deploy, which says so', async (t) => {
    const shop = await start(t, app('app:1', ['files:/data']), 'shop_files');
    const { promise: isCopying, resolve } = Promise.withResolvers<void>();
    t.mock.method(shop.host.disk.driver, 'measure', (_path: string, { signal }: { signal: AbortSignal }) => {
      resolve();
      return new Promise((_, reject) => signal.addEventListener('abort', reject));
    });
    const first = shop.deploy(app('app:1'), '--copy-data', 1);
    await isCopying;
    assert.match(
      await shop.deploy(app('app:1', ['files:/data'])),
      /warning: this deploy cancels the copy of the data of stack shop/,
    );
    assert.match(await first, /superseded/);
  });

  it('leaves the old version running if the copy fails', async (t) => {
    const shop = await start(t, app('app:1', ['files:/data']), 'shop_files');
    t.mock.method(shop.host.disk.driver, 'measure', () => Promise.reject(new Error('the disk is broken')));
    const file = { services: app('app:2'), volumes: { data: {} } };
    const said = await shop.run('stack deploy --no-resolve-image --copy-data --rollback-on-failure', { file, code: 1 });
    assert.match(said, /cannot copy the data of stack shop: .*broken; no data was replaced/);
    assert.deepEqual([shop.images(), shop.read('shop_files'), shop.read('shop_data')], [['app:1'], '1 a', 'missing']);
  });

  it('does not replace a directory that has files', async (t) => {
    const shop = await start(t, app('app:1'));
    shop.host.disk.states.set('/srv/other', 'STORAGE_EMPTY');
    shop.write('/srv/other', 'mine');
    assert.match(await shop.deploy(app('app:1', ['/srv/other:/data']), '--copy-data', 1), /already has data/);
    assert.deepEqual([shop.read('/srv/other'), shop.images()], ['mine', ['app:1']]);
  });

  it('is not rolled back automatically', async (t) => {
    const shop = await start(t, app('app:1', ['files:/data']), 'shop_files');
    const said = await shop.deploy(app('app:2-bad'), '--copy-data --rollback-on-failure', 1);
    assert.match(said, /is not rolled back/);
    await shop.run(advised(said, 'with its data'));
    assert.deepEqual([shop.images(), shop.read('shop_files')], [['app:1'], '1 a']);
  });
});
