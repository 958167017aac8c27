import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs, { mkdirSync, mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { createLog } from '../../../proto/base/index.ts';
import { VirtualClock } from '../../../proto/base/virtual-clock.ts';
import { makeHost, mebibyte, skip } from '../replica/testing/test-node.ts';
import { DiskMonitor } from './monitor.ts';
import { fullestOf } from './space.ts';

const noCheckpoints = {
  driver: { spaceOf: () => undefined },
  room: { make: async () => undefined, knownBytes: () => 0 },
};

type Options = ConstructorParameters<typeof DiskMonitor>[0];

function monitorOf(options: Pick<Options, 'stateDirectory' | 'disk'> & Partial<Options>): DiskMonitor {
  return new DiskMonitor({
    collector: { collect: () => assert.fail() },
    onChange: () => undefined,
    clock: new VirtualClock(),
    log: createLog({ component: 'test', level: 'silent' }),
    ...options,
  });
}

/** A disk with two checkpoints of 80 MiB, whose free space is between the minimum and twice the minimum. */
async function shortDisk(t: TestContext) {
  const host = makeHost(t, 256);
  const { volumes } = await host.start();
  for (const name of ['a-0', 'b-0']) {
    mkdirSync(join(volumes.stagingOf(name), '_data'), { recursive: true });
    execFileSync('fallocate', ['-l', '80M', join(volumes.stagingOf(name), '_data/file')]);
    await volumes.checkpoints.add(name, volumes.stagingOf(name));
  }
  const { bavail, bsize } = statfsSync(host.path);
  const disk = { minFree: String(Math.floor(0.7 * bavail * bsize)), collectImages: true, unusedImageHours: 1 };
  const fill = (name: string, share: number): string => {
    execFileSync('fallocate', ['-l', String(Math.floor(share * bavail * bsize)), join(host.path, name)]);
    return join(host.path, name);
  };
  return { volumes, fill, options: { stateDirectory: host.path, disk, volumes } };
}

test('checkpoints leave a disk that is short of space, and the others are reported', { skip }, async (t) => {
  const { volumes, options } = await shortDisk(t);
  volumes.checkpoints.unguard(['a-0', 'b-0']);
  const monitor = monitorOf(options);
  await monitor.start();
  await monitor.stop();
  assert.deepEqual([volumes.checkpoints.list(), monitor.describe()], [['b-0'], {}]);
  await volumes.room.spaceOf(options.stateDirectory);
  assert.equal(Math.round((monitor.checkpointUsage()?.checkpointBytes ?? 0) / mebibyte), 80);
});

test('a guarded checkpoint stays until the disk is at its minimum', { skip }, async (t) => {
  const { volumes, options, fill } = await shortDisk(t);
  const monitor = monitorOf(options);
  t.after(() => monitor.stop());
  await monitor.start();
  assert.deepEqual(volumes.checkpoints.list(), ['a-0', 'b-0']);
  fill('table', 0.5);
  await monitor.start();
  assert.deepEqual([volumes.checkpoints.list(), monitor.describe()], [['b-0'], {}]);
});

for (const [name, minShare, freesEnough, left] of [
  ['stays', 0.4, true, ['a-0', 'b-0']],
  ['stays, although the disk was below its minimum', 0.48, true, ['a-0', 'b-0']],
  ['follows', 0.4, false, ['b-0']],
] as const)
  test(`unused images go before a checkpoint, which ${name}`, { skip }, async (t) => {
    const { volumes, options, fill } = await shortDisk(t);
    const { bavail, bsize } = statfsSync(options.stateDirectory);
    mkdirSync(join(options.stateDirectory, 'images'), { recursive: true });
    const layer = fill('images/layer', 0.55);
    volumes.checkpoints.unguard(['a-0', 'b-0']);
    const atCollections: number[] = [];
    const collect = async (): Promise<void> => {
      atCollections.push(volumes.checkpoints.list().length);
      if (freesEnough) rmSync(layer);
    };
    const disk = { ...options.disk, minFree: String(Math.floor(minShare * bavail * bsize)) };
    const monitor = monitorOf({ ...options, disk, collector: { collect } });
    await monitor.start();
    await monitor.stop();
    assert.deepEqual([atCollections, volumes.checkpoints.list()], [[2], left]);
  });

test('a full pool is reported while it lasts, and does not keep tasks off the node', async (t) => {
  const pool = { isFull: true };
  let changes = 0;
  const monitor = monitorOf({
    stateDirectory: '/dev/null',
    disk: { minFree: '0', collectImages: false, unusedImageHours: 1 },
    volumes: { pool, ...noCheckpoints, trash: { isEmpty: true }, list: () => [], isPooled: () => false },
    onChange: () => void (changes += 1),
  });
  t.after(() => monitor.stop());
  await monitor.start();
  assert.deepEqual(Object.keys(monitor.describe()), ['poolPressure']);
  pool.isFull = false;
  await monitor.start();
  assert.deepEqual([monitor.describe(), changes], [{}, 2]);
});

test('a full disk or pool names the deleted volumes and clones that the node keeps', async (t) => {
  const monitor = monitorOf({
    stateDirectory: import.meta.dirname,
    disk: { minFree: '1000000g', collectImages: false, unusedImageHours: 1 },
    volumes: {
      pool: { isFull: true },
      ...noCheckpoints,
      trash: { isEmpty: false },
      list: () => [
        { name: 'db', labels: {} },
        { name: 'pr_db', labels: { 'tallship.cloned-from': 'db' } },
      ],
      isPooled: () => true,
    },
  });
  t.after(() => monitor.stop());
  await monitor.start();
  const { diskPressure = '', poolPressure = '' } = monitor.describe();
  for (const text of [diskPressure, poolPressure]) assert.match(text, /`tsctl volume ls --deleted`/);
  assert.match(poolPressure, /clones of previews: pr_db$/);
});

test('the statistics have the fullest file system, without the blocks that are reserved for root', async (t) => {
  const large = { blocks: 1000, bfree: 500, bavail: 500, bsize: 10 };
  const small = { blocks: 100, bfree: 15, bavail: 10, bsize: 10 };
  const virtual = { blocks: 0, bfree: 0, bavail: 0, bsize: 10 };
  assert.deepEqual(fullestOf([virtual, large, small]), { diskBytes: 850, diskTotalBytes: 950 });

  const monitor = monitorOf({
    stateDirectory: import.meta.dirname,
    disk: { minFree: '0', collectImages: false, unusedImageHours: 1 },
  });
  t.after(() => monitor.stop());
  assert.equal(monitor.usage(), undefined);
  await monitor.start();
  const { diskBytes = 0, diskTotalBytes = 0 } = monitor.usage() ?? {};
  const { blocks, bsize } = statfsSync(import.meta.dirname);
  assert.ok(diskBytes > 0 && diskBytes <= diskTotalBytes && diskTotalBytes <= blocks * bsize);
});

test('a file system that is short of inodes is named in the statistics', async (t) => {
  const stateDirectory = mkdtempSync(join(tmpdir(), 'ts-disk-'));
  mkdirSync(join(stateDirectory, 'volumes'));
  const space = { type: 0xef53, bsize: 4096, blocks: 1e7, bfree: 9e6, bavail: 9e6 };
  const statfs = t.mock.method(fs, 'statfsSync', () => ({ ...space, files: 1000, ffree: 3 }));
  syncBuiltinESMExports();
  const monitor = monitorOf({
    stateDirectory,
    disk: { minFree: '1m', collectImages: false, unusedImageHours: 1 },
    collector: { collect: async () => undefined },
  });
  t.after(async () => {
    await monitor.stop();
    statfs.mock.restore();
    syncBuiltinESMExports();
    rmSync(stateDirectory, { recursive: true });
  });
  await monitor.start();
  assert.equal(monitor.inodeUsage()?.inodesFree, 3);
});

test('a low disk has its images collected every 15 seconds, and another every ten minutes', async (t) => {
  const stateDirectory = mkdtempSync(join(tmpdir(), 'ts-disk-'));
  t.after(() => rmSync(stateDirectory, { recursive: true }));
  mkdirSync(join(stateDirectory, 'images'));
  const collectionsIn = async (minutes: number, minFree: string): Promise<number> => {
    const clock = new VirtualClock();
    const collect = t.mock.fn(async () => undefined);
    const monitor = monitorOf({
      stateDirectory,
      disk: { minFree, collectImages: true, unusedImageHours: 1 },
      collector: { collect },
      clock,
    });
    await monitor.start();
    await clock.advance(minutes * 60_000);
    await monitor.stop();
    return collect.mock.callCount();
  };
  assert.deepEqual([await collectionsIn(1, '1000000g'), await collectionsIn(21, '0')], [3, 2]);
});

test('only a local file system is checked synchronously again and again', async (t) => {
  const stateDirectory = mkdtempSync(join(tmpdir(), 'ts-disk-'));
  const space = statfsSync(stateDirectory);
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    rmSync(stateDirectory, { recursive: true });
  });
  /** The numbers of synchronous and asynchronous calls in five checks. */
  const callsFor = async (type: number): Promise<number[]> => {
    const calls = [
      t.mock.method(fs, 'statfsSync', () => Object.assign(space, { type })),
      t.mock.method(fs.promises, 'statfs', async () => Object.assign(space, { type })),
    ];
    syncBuiltinESMExports();
    const monitor = monitorOf({
      stateDirectory,
      disk: { minFree: '0', collectImages: false, unusedImageHours: 1 },
    });
    for (let check = 0; check < 5; check++) await monitor.start();
    await monitor.stop();
    const counts = calls.map(({ mock }) => mock.callCount());
    t.mock.restoreAll();
    return counts;
  };
  const [ext4, nfs] = [0xef53, 0x6969];
  assert.deepEqual(await callsFor(ext4), [5, 0]);
  assert.deepEqual(await callsFor(nfs), [1, 4]);
});
