import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { advised, start, CheckpointCluster } from './checkpoint-cluster.ts';

const sources = ['shop_data', 'shop_files', '/srv/wal'];
const schemasOf = (shop: CheckpointCluster): string[] => sources.map((source) => shop.read(source));

/** Three services that show no sign of using each other. Only their first release accepts newer data. */
async function afterSecondRelease(t: TestContext): Promise<CheckpointCluster> {
  const services = (image: string): object => ({
    db: { image, volumes: ['data:/data'] },
    web: { image, volumes: ['files:/files'] },
    archiver: { image, volumes: ['/srv/wal:/wal'] },
  });
  const shop = await start(t, services('tolerant:1'));
  for (const source of sources.slice(1)) shop.write(source, 'a');
  await shop.deploy(services('tolerant:2'));
  for (const source of sources) shop.write(source, 'b');
  return shop;
}

async function loseCopy(shop: CheckpointCluster, source: string): Promise<void> {
  const { location = '' } = { ...shop.sim.store.view().lookup('KEPT_COPY', 'of', source)[0] };
  shop.host.inAgent(({ volumes }) => volumes.checkpoints.remove(location));
  await shop.sim.clock.advance(3000);
}

describe('a rollback with data', { concurrency: 4 }, () => {
  for (const lost of sources)
    it(`changes nothing if the copy of ${lost} is lost, and names the command for the rest`, async (t) => {
      const shop = await afterSecondRelease(t);
      await loseCopy(shop, lost);
      assert.match(
        await shop.run('stack history'),
        /^1 .* unavailable: it lacks .*: node1 has deleted it, .* needs the space$/m,
      );
      const said = await shop.run('stack rollback --with-data --force', { code: 1 });
      assert.match(said, new RegExp(`it lacks \\w+ ${lost}: node1 has deleted it`));
      assert.deepEqual([schemasOf(shop), new Set(shop.images())], [['a b', 'a b', 'a b'], new Set(['tolerant:2'])]);

      const [, ofRest = ''] = /only the rest.*`tsctl (.*)`/.exec(said) ?? [];
      assert.match(await shop.run(ofRest), new RegExp(`${lost} stays as it is now.*node1 has deleted it`));
      assert.deepEqual(
        schemasOf(shop),
        sources.map((source) => (source === lost ? 'a b' : 'a')),
      );
    });

  it('changes nothing if a user has deleted the later checkpoint that had some of the data', async (t) => {
    const services = (db: number, web: number): object => ({
      db: { image: `tolerant:${db}`, volumes: ['data:/data'] },
      web: { image: `tolerant:${web}`, volumes: ['files:/files'] },
    });
    const shop = await start(t, services(1, 1));
    shop.write('shop_files', 'a');
    await shop.deploy(services(1, 2));
    await shop.deploy(services(2, 2));
    await shop.run('stack checkpoint rm --yes shop 2');
    const said = await shop.run('stack rollback --with-data shop 1', { code: 1 });
    assert.match(said, /it lacks volume shop_data: a user has deleted it.*shop 1 --only shop_files`/);
  });

  it('restores the later checkpoint with --only if the earliest one is gone, and does not delete it in its place', async (t) => {
    const services = (db: number, web: number): object => ({
      db: { image: `tolerant:${db}`, volumes: ['data:/data'] },
      web: { image: `tolerant:${web}`, volumes: ['files:/files'] },
    });
    const shop = await start(t, services(1, 1));
    shop.write('shop_files', 'a');
    await shop.deploy(services(1, 2));
    await shop.deploy(services(2, 2));
    shop.write('shop_data', 'b');
    await shop.run('stack checkpoint rm --yes shop 1');
    assert.match(await shop.run('stack checkpoint rm --yes shop 1', { code: 3 }), /has no checkpoint/);
    const said = await shop.run('stack rollback --with-data shop 1', { code: 1 });
    await shop.run(/only the rest.*`tsctl (.*)`/.exec(said)?.[1] ?? assert.fail(said));
    assert.equal(shop.read('shop_data'), 'a');
  });

  it('returns from an upgrade of a database although the checkpoint of other data is lost', async (t) => {
    const services = (major: number): object => ({
      db: { image: `postgres:${major}`, volumes: ['data:/var/lib/postgresql/data'] },
      web: { image: `tolerant:${major}`, volumes: ['files:/files'] },
    });
    const shop = await start(t, services(15));
    shop.write('shop_files', 'a');
    await shop.deploy(services(16), '--upgrade-data');
    await loseCopy(shop, 'shop_files');
    const said = await shop.run('stack rollback --with-data shop 1', { code: 1 });
    assert.match(said, /may not match/);
    await shop.run(/`tsctl (.* --only shop_data)`/.exec(said)?.[1] ?? assert.fail(said));
    assert.deepEqual([shop.read('shop_data'), shop.images()], ['a', ['postgres:15', 'tolerant:15']]);
  });

  it('restores only what --only names, and its undo returns only that', async (t) => {
    const shop = await afterSecondRelease(t);
    const asked = await shop.run('stack rollback --with-data --only shop_files', { code: 130, typed: 'n\n' });
    assert.match(asked, /only this part of its data:\r?\n +shop_files\r?\n/);
    const said = await shop.run('stack rollback --with-data --only shop_files');
    assert.match(said, /shop_data stays as it is now, because --only does not name it/);
    assert.deepEqual(schemasOf(shop), ['a b', 'a', 'a b']);
    shop.write('shop_data', 'c');
    await shop.sim.clock.advance(5000);
    await shop.run(advised(said, 'to undo this'));
    assert.deepEqual(schemasOf(shop), ['a b c', 'a b', 'a b']);
  });

  it("takes a volume's name in the Compose file for --only", async (t) => {
    const shop = await afterSecondRelease(t);
    await shop.run('stack rollback --with-data --only files');
    assert.deepEqual(schemasOf(shop), ['a b', 'a', 'a b']);
  });

  it('prefers the volume that has exactly the name that --only gives', async (t) => {
    const shop = await CheckpointCluster.start(t);
    const deploy = async (tag: number): Promise<void> => {
      const services = { web: { image: `tolerant:${tag}`, volumes: ['files:/a', 'other:/b'] } };
      const file = { services, volumes: { files: {}, other: { name: 'files' } } };
      await shop.run('stack deploy --no-resolve-image', { file });
      for (const source of ['files', 'shop_files']) shop.write(source, String(tag));
      await shop.sim.clock.advance(6000);
    };
    for (const tag of [1, 2]) await deploy(tag);
    await shop.run('stack rollback --with-data --only files');
    assert.deepEqual([shop.read('files'), shop.read('shop_files')], ['1', '1 2']);
  });

  it('leaves the set-aside data that --only does not name for a later rollback', async (t) => {
    const shop = await afterSecondRelease(t);
    await shop.run('stack rollback --with-data shop 1');
    await shop.sim.clock.advance(5000);
    await shop.run('stack rollback --with-data shop 2 --only shop_files');
    assert.deepEqual(schemasOf(shop), ['a', 'a b', 'a']);
    await shop.sim.clock.advance(5000);
    await shop.run('stack rollback --with-data shop 2 --only shop_data');
    assert.deepEqual(schemasOf(shop), ['a b', 'a b', 'a']);
  });

  it('refuses --only for data without a copy, without --with-data, and while a manager would ignore it', async (t) => {
    const shop = await afterSecondRelease(t);
    await loseCopy(shop, 'shop_data');
    for (const source of ['shop_data', 'typo'])
      assert.match(
        await shop.run(`stack rollback --with-data shop 1 --only shop_files --only ${source}`, { code: 1 }),
        new RegExp(`tsctl: --only names ${source}, but there are only copies of .*shop_files`),
      );
    assert.match(await shop.run('stack rollback --only shop_files', { code: 2 }), /--only needs --with-data/);
    await shop.sim.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 6 }));
    assert.match(await shop.run('stack rollback --with-data --only shop_files', { code: 1 }), /upgrade/);
    assert.deepEqual(schemasOf(shop), ['a b', 'a b', 'a b']);
  });
});
