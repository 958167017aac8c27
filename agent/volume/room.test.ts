import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createWriteStream, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { describe, it, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { systemClock } from '../../proto/base/index.ts';
import { makeHost, mebibyte, signal, skip } from '../worker/replica/testing/test-node.ts';

function allocate(path: string, mebibytes: number): void {
  execFileSync('fallocate', ['-l', `${mebibytes}M`, path]);
}

function freeOf(path: string): number {
  return Math.floor((statfsSync(path).bavail * statfsSync(path).bsize) / mebibyte);
}

/** A disk of 1 GiB with checkpoints of these sizes, and `free` MiB left. A copy must leave about 49 MiB. */
async function start(t: TestContext, sizes: Record<string, number>, free?: number, type = 'ext4') {
  const host = makeHost(t, 1024, type);
  const node = await host.start();
  const { driver, checkpoints, room } = node.volumes;
  const add = async (name: string, size: number): Promise<void> => {
    const staging = node.volumes.stagingOf(name);
    driver.create(join(staging, '_data'), 0o700);
    allocate(join(staging, '_data/file'), size);
    await checkpoints.add(name, staging);
  };
  const leave = (left: number): void => {
    execFileSync('sync', ['-f', host.path]);
    allocate(join(host.path, 'other'), freeOf(host.path) - left);
  };
  for (const [name, size] of Object.entries(sizes)) await add(name, size);
  if (free !== undefined) leave(free);
  const secure = (size: number, path = host.path) => room.guard(path).secure({ bytes: size * mebibyte, inodes: 1 });
  return { node, host, checkpoints, room, secure, add, leave, pool: node.volumes.pool ?? assert.fail() };
}

describe('a copy that lacks room', { skip }, () => {
  for (const type of ['ext4', 'btrfs'])
    it(`evicts the oldest checkpoints that it needs on ${type}`, async (t) => {
      const { secure, checkpoints } = await start(t, { 'a-0': 4, 'b-0': 100, 'c-0': 100, 'd-0': 100 }, 100, type);
      await secure(40);
      assert.equal(checkpoints.list().length, 4);
      await Promise.all([secure(200), secure(200)]);
      assert.deepEqual(checkpoints.list(), ['a-0', 'd-0']);
    });

  it('spares a small checkpoint on a disk that is filling up, unless even all are not enough', async (t) => {
    const { checkpoints, room, host } = await start(t, { 'a-0': 1, 'b-0': 100 }, 100);
    const make = (wanted: number): Promise<void> =>
      room.make({
        paths: [host.path],
        fits: ([freed]) => freeOf(host.path) + (freed?.bytes ?? 0) / mebibyte >= wanted,
        isOpenEnded: true,
      });
    await make(150);
    assert.deepEqual(checkpoints.list(), ['a-0']);
    await make(500);
    assert.deepEqual(checkpoints.list(), []);
  });

  it('evicts a checkpoint of unknown size only from a disk that is filling up', async (t) => {
    const { node, secure, checkpoints, room, host } = await start(t, { 'a-0': 1, 'b-0': 100, 'c-0': 100 }, 100);
    t.mock.method(node.volumes.driver, 'measure', () => Promise.reject(new Error('I/O error')));
    await assert.rejects(secure(100), { code: 'failedPrecondition' });
    assert.equal(checkpoints.list().length, 3);
    await room.make({ paths: [host.path], fits: () => freeOf(host.path) >= 150, isOpenEnded: true });
    assert.deepEqual(checkpoints.list(), ['c-0']);
  });

  it('evicts none if all would not be enough, if it only asks, or if it goes to another disk', async (t) => {
    const { secure, checkpoints, room, host } = await start(t, { 'a-0': 100, 'b-0': 100 }, 100);
    await assert.rejects(secure(300), { code: 'failedPrecondition' });
    await room.guard(host.path).check({ bytes: 200 * mebibyte, inodes: 1 });
    await assert.rejects(room.guard(host.path).check({ bytes: 300 * mebibyte, inodes: 1 }));
    await assert.rejects(secure(100, makeHost(t, 64).path), { code: 'failedPrecondition' });
    assert.deepEqual([checkpoints.list(), Math.round(room.knownBytes(host.path) / mebibyte)], [['a-0', 'b-0'], 200]);
  });

  it('evicts no copy of a checkpoint that is being read or is held', async (t) => {
    const { secure, checkpoints } = await start(t, { 'a-0': 10, 'a-1': 100, 'b-0': 100, 'c-0': 100 }, 60);
    checkpoints.hold('restore', ['b-0']);
    await checkpoints.read('a-0', async () => {
      await assert.rejects(secure(150));
      await secure(50);
    });
    assert.deepEqual(checkpoints.list(), ['a-0', 'a-1', 'b-0']);
    checkpoints.release('restore');
    await secure(250);
    assert.deepEqual(checkpoints.list(), []);
  });

  it('evicts a checkpoint as a whole, and a guarded one last', async (t) => {
    const { secure, checkpoints } = await start(t, { 'a-0': 100, 'b-0': 1, 'b-1': 100, 'c-0': 100 }, 60);
    checkpoints.unguard(['b-0', 'b-1', 'c-0']);
    await secure(50);
    assert.deepEqual(checkpoints.list(), ['a-0', 'c-0']);
    await secure(150);
    assert.deepEqual([checkpoints.list(), checkpoints.unguarded()], [['a-0'], []]);
  });

  it('evicts while it is written if its size is unknown, and fails when nothing is left', async (t) => {
    const { checkpoints, room, host } = await start(t, { 'a-0': 60, 'b-0': 60 }, 70);
    const write = (size: number): Promise<void> => {
      const input = Readable.from(Array.from({ length: size }).fill(Buffer.alloc(mebibyte, 1)));
      return room
        .guard(host.path)
        .watch({ input, signal }, systemClock, (guarded) =>
          pipeline(guarded.input, createWriteStream(join(host.path, 'copy')), { signal: guarded.signal }),
        );
    };
    await write(50);
    assert.deepEqual(checkpoints.list(), ['b-0']);
    await assert.rejects(write(300), { code: 'failedPrecondition' });
    assert.ok(freeOf(host.path) > 20);
  });
});

describe('the pool', { skip }, () => {
  it('is created and grown at the cost of checkpoints on the host', async (t) => {
    const { pool, checkpoints } = await start(t, { 'a-0': 250, 'b-0': 250, 'c-0': 100 }, 150);
    await assert.rejects(pool.reserve(900 * mebibyte), { code: 'exhausted' });
    assert.equal(checkpoints.list().length, 3);
    await pool.reserve(0);
    assert.deepEqual(checkpoints.list(), ['b-0', 'c-0']);
    await pool.reserve(330 * mebibyte);
    assert.deepEqual(checkpoints.list(), ['c-0']);
  });

  it('grows for its writers at the cost of checkpoints on the host', async (t) => {
    const { node, pool, checkpoints, add, leave } = await start(t, {});
    await node.create();
    await add('a-0', 200);
    leave(64);
    const { path } = node.volumes.inspect('data');
    allocate(join(path, 'file'), freeOf(path) - 50);
    while (checkpoints.list().length > 0 || freeOf(path) < 64) await sleep(20);
    assert.equal(pool.isFull, false);
  });

  it('gives up only as many snapshots as it needs', async (t) => {
    const { node, pool, checkpoints, leave } = await start(t, {});
    await node.create();
    await pool.reserve(200 * mebibyte);
    leave(64);
    for (const name of ['a-0', 'b-0']) {
      node.sh('rm -f file; head -c 60M /dev/urandom >file; sync -f .');
      const staging = node.volumes.stagingOf(name);
      await pool.create(staging, { from: node.volumes.directoryOf('data'), isReadOnly: false });
      await checkpoints.add(name, staging);
    }
    node.sh('rm file; sync -f .');
    await pool.reserve(freeOf(pool.snapshotRoot) * mebibyte);
    assert.deepEqual(checkpoints.list(), ['b-0']);
  });
});
