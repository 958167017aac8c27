import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, statfsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import { VirtualClock } from '../../../proto/base/virtual-clock.ts';
import { pollUntil, unmount } from '../../host/index.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { makeHost, mebibyte, signal, skip } from '../../worker/replica/testing/test-node.ts';
import { backUp, restore } from '../index.ts';

const freeOf = (path: string): number => statfsSync(path).bavail * statfsSync(path).bsize;
const loopsOf = (file: string): string =>
  execFileSync('losetup', ['-nO', 'DIO,AUTOCLEAR', '-j', file], { encoding: 'utf8' });

async function until(condition: () => boolean): Promise<void> {
  assert.ok(await pollUntil(systemClock, { periodMs: 20, timeoutMs: 20_000 }, condition), String(condition));
}

if (skip !== false || inOwnMounts(import.meta.filename)) {
  test('the pool is created on first use, and no volume is usable without it', { skip }, async (t) => {
    const host = makeHost(t);
    const [pool, file] = [join(host.path, 'volumes/.pool'), join(host.path, 'volumes/.pool.img')];
    let node = await host.start();
    await node.create('plain', {});
    assert.deepEqual(readdirSync(join(host.path, 'volumes')), ['plain']);
    await node.create();
    node.sh('echo one >row');
    assert.match(loopsOf(file), /^ *1 +1\n$/);

    await node.volumes.close();
    unmount(pool);
    await until(() => loopsOf(file) === '');
    renameSync(file, `${file}.away`);
    node = await host.start();
    assert.equal(node.volumes.isUnmounted('data'), true);
    await assert.rejects(node.volumes.mount('data', 'c1'), /in a pool that is not mounted, or missing/);
    await assert.rejects(node.create(), /in a pool that is not mounted, or missing/);
    await assert.rejects(node.volumes.pool?.reserve(0) ?? assert.fail(), /the pool .* is missing/);
    assert.deepEqual(readdirSync(pool), []);
    renameSync(`${file}.away`, file);
    await until(() => !node.volumes.isUnmounted('data'));
    assert.deepEqual(node.volumes.inspect('data').labels, { 'tallship.copies': '2' });

    await node.volumes.close();
    // The script also removes files of this machine's own installation, so hide their directories.
    const hidden = ['/usr/local/bin', '/etc/needrestart'].filter((path) => existsSync(path));
    for (const path of hidden) execFileSync('mount', ['-t', 'tmpfs', 'hidden', path]);
    const uninstall = join(import.meta.dirname, '../../../deploy/configure-host');
    assert.match(execFileSync('sh', [uninstall, '--remove'], { encoding: 'utf8' }), /run: mount -o loop .*pool\.img/);
    for (const path of hidden) unmount(path);
    await until(() => loopsOf(file) === '');
    const clock = new VirtualClock();
    node = await host.start({ clock });
    assert.equal(readFileSync(join(await node.volumes.mount('data', 'c1'), 'row'), 'utf8'), 'one\n');
    await node.volumes.release('c1');
    await node.volumes.remove('data');
    await clock.advance(61_000);
    await until(() => !existsSync(file));
  });

  test("a frozen pool blocks neither the agent's event loop nor its start", { skip }, async (t) => {
    const host = makeHost(t);
    const pool = join(host.path, 'volumes/.pool');
    const node = await host.start();
    await node.create();
    execFileSync('fsfreeze', ['--freeze', pool]);
    // Only another process can release a blocked event loop. Its exit code says whether it had to.
    const rescue = spawn('sh', ['-c', 'timeout 20 cat; code=$?; fsfreeze --unfreeze "$0"; exit $code', pool]);
    const exited = once(rescue, 'exit');
    node.volumes.driver.create(join(pool, 'snapshots'), 0o700);
    const created = node.volumes.pool?.makeDirectory(join(pool, 'snapshots/new'), 0o700);
    await host.start();
    assert.ok(!existsSync(join(pool, 'snapshots/new')));
    rescue.stdin.end();
    assert.deepEqual(await exited, [0, null]);
    await created;
    assert.equal(statSync(join(pool, 'snapshots/new')).mode & 0o777, 0o700);
  });

  test(
    "the pool grows up to the host's reserve, outlasts fstrim, and gives up its own snapshots when full",
    { skip },
    async (t) => {
      const host = makeHost(t, 480);
      const file = join(host.path, 'volumes/.pool.img');
      const isAllocated = (): boolean => statSync(file).blocks * 512 >= statSync(file).size;
      const node = await host.start();
      await node.create();
      const { path } = node.volumes.inspect('data');
      assert.match(node.sh('sync -f .; fstrim -v .'), /MiB .* trimmed/);
      await until(isAllocated);

      node.sh('fallocate -l 150M old');
      await until(() => statSync(file).size > 256 * mebibyte);
      await node.snapshot('s1');
      node.sh('rm old');
      await until(() => {
        spawnSync('sh', ['-c', 'fallocate -l 8M "$(mktemp -p .)"'], { cwd: path });
        return node.volumes.pool?.isFull === true;
      });
      assert.ok(freeOf(host.path) >= 64 * mebibyte && freeOf(host.path) < 80 * mebibyte && isAllocated());
      await until(() => readdirSync(join(host.path, 'volumes/.pool/snapshots/data')).length === 0);
      assert.deepEqual(await node.state(), { generation: 1, volume: 'pooled', snapshots: [], basis: 's1' });

      // The host fills up, which must not turn the pool read-only.
      spawnSync('fallocate', ['-l', '1G', join(host.path, 'filler')]);
      node.sh('rm tmp.*; sync -f .; head -c 1M /dev/urandom >row; sync row');
    },
  );

  test(
    'writers are held until the pool has grown, but only if they have used half of its headroom',
    { skip },
    async (t) => {
      const [host, clock] = [makeHost(t), new VirtualClock()];
      const freeWhenReleased: Promise<number>[] = [];
      const pool = join(host.path, 'volumes/.pool');
      const holdWriters = (grown: Promise<void>): void => void freeWhenReleased.push(grown.then(() => freeOf(pool)));
      const node = await host.start({ clock, holdWriters });
      await node.create();
      for (const [leftMebibytes, holds] of [
        [85, 0],
        [20, 1],
      ] as const) {
        node.sh(`fallocate -l ${freeOf(pool) - leftMebibytes * mebibyte} file${holds}`);
        await node.volumes.pool?.reserve(0);
        assert.equal(freeWhenReleased.length, holds);
      }
      assert.ok(((await freeWhenReleased[0]) ?? 0) > 96 * mebibyte);
    },
  );

  test(
    "a deployer's directory on btrfs is deleted with its subvolumes, but not with a mounted one",
    { skip },
    async (t) => {
      const host = makeHost(t, 300, 'btrfs');
      const { volumes } = await host.start();
      await volumes.data.distrust(['shop']);
      const script = String.raw`mkdir -p projects/shop/a/b projects/shop/c/disk; btrfs subvolume create other; echo kept >other/rows
      btrfs subvolume snapshot -r other "projects/shop/a/b/$(printf 'copy\377')"; mount --bind other projects/shop/c/disk`;
      execFileSync('sh', ['-ec', script], { cwd: host.path });
      const remove = async (name: string): Promise<void> => {
        using place = volumes.data.open(join(host.path, 'projects/shop', name), 'place');
        await volumes.driver.remove(place.path);
      };
      await remove('a');
      await assert.rejects(remove('c'), /different device/);
      assert.deepEqual(readdirSync(join(host.path, 'projects/shop')), ['c']);
      assert.equal(readFileSync(join(host.path, 'projects/shop/c/disk/rows'), 'utf8'), 'kept\n');
    },
  );

  test(
    'a volume in the pool is backed up, restored, measured, set aside and removed like any other',
    { skip },
    async (t) => {
      const [host, disk] = [makeHost(t, 64), makeHost(t, 300, 'btrfs')];
      const directory = join(disk.path, 'pool');
      let node = await host.start({ directory });
      assert.match((await node.volumes.pool?.obstacle()) ?? '', /is not a directory on a mounted btrfs/);
      mkdirSync(directory);
      await node.create();
      node.sh('echo 16 >PG_VERSION; mkdir global base; touch global/pg_control');
      const { volumes } = node;
      assert.ok(volumes.isPooled('data') && (await volumes.size('data')) > 0);
      assert.equal(volumes.databaseIn(volumes.inspect('data').path), 'DATABASE_SERVER');
      const chunks: Buffer[] = [];
      await backUp(volumes, 'data', { signal, write: async (chunk) => void chunks.push(chunk) });
      const [released, leaked] = [await volumes.snapshot('data'), await volumes.snapshot('data')];
      node.sh('echo 17 >PG_VERSION; btrfs subvolume create nested');
      assert.equal(readFileSync(join(released?.path ?? '', 'PG_VERSION'), 'utf8'), '16\n');
      await released?.release();
      const request = { signal, clock: systemClock, force: true, requireUnused: () => undefined };
      await restore(volumes, 'data', { ...request, input: Readable.from(chunks) });
      assert.equal(node.sh('cat PG_VERSION; ls -A ..'), '16\n_data\nvolume.json\n');

      await volumes.mount('data', 'c1');
      await assert.rejects(
        volumes.replace('data', undefined, async () => 'old'),
        /in use by container c1/,
      );
      await volumes.release('c1');
      await node.create('taken', {});
      await assert.rejects(
        volumes.replace('data', undefined, async () => 'taken'),
        /already exists/,
      );
      for (const _ of [1, 2]) await volumes.replace('data', undefined, async () => 'old');
      node = await host.start({ directory });
      assert.deepEqual([node.sh('cat PG_VERSION', 'old'), existsSync(leaked?.path ?? '.')], ['16\n', false]);
      const keepFor = { service: 'db', serviceId: 's', slot: 1, target: '/data' };
      await node.volumes.remove('old', { keepFor });
      node = await host.start({ directory });
      assert.ok(((await node.volumes.trash.list())[0]?.sizeBytes ?? 0) > 0 && node.volumes.find('old') === undefined);
      await node.volumes.undelete('db-old');
      assert.deepEqual([node.sh('cat PG_VERSION', 'db-old'), node.volumes.isPooled('db-old')], ['16\n', true]);
      await node.volumes.remove('db-old', { keepFor });
      await node.volumes.trash.remove('db-db-old');
      assert.deepEqual(
        [readdirSync(join(directory, 'volumes')), readdirSync(join(host.path, 'volumes'))],
        [[], ['taken']],
      );
    },
  );
}
