import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { untilAborted } from '../../../proto/base/index.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { awkwardFiles, data, describeFiles, makeHost, mebibyte, skip, type TestNode } from './testing/test-node.ts';

const at = (generation: number): typeof data => ({ name: 'data', generation });
const role = (generation: number, snapshot: string) => ({ volume: at(generation), snapshot, keepAs: 'data-kept' });
const checkpoint = { volume: data, id: 'c-0', parent: 's1' };

function inCheckpoint(node: TestNode, script: string): Promise<string> {
  return node.volumes.checkpoints.read('c-0', async (cwd) =>
    execFileSync('bash', ['--norc', '-ec', script], { cwd, encoding: 'utf8' }),
  );
}

async function rollBack({ volumes }: TestNode): Promise<void> {
  const staging = volumes.stagingOf('rollback');
  await volumes.checkpoints.read('c-0', async (path) =>
    volumes.pool?.create(staging, { from: dirname(path), isReadOnly: false }),
  );
  await volumes.replace('data', staging, async () => 'data-replaced');
}

function snapshotsOn({ volumes }: TestNode): string[] {
  return readdirSync(join(volumes.pool?.snapshotRoot ?? '', 'data')).toSorted();
}

/** The owner has the checkpoint `c-0`, and both nodes have the snapshot `s1` of what a release has made of that data. */
async function openPair(t: TestContext, type = 'ext4'): Promise<{ a: TestNode; b: TestNode; files: string }> {
  const [a, b] = await Promise.all([makeHost(t).start(), makeHost(t, 1024, type).start()]);
  await a.create();
  a.sh(`${awkwardFiles}; head -c 8M /dev/urandom >big; head -c 1M /dev/urandom >dropped`);
  const files = a.sh(describeFiles);
  await a.keepCheckpoint('c-0');
  a.sh('echo migrated >>row; rm dropped twin; mv empty renamed; mkdir added; echo x | dd of=big seek=99 conv=notrunc');
  await a.snapshot('s1');
  await a.send(b, 's1');
  return { a, b, files };
}

/** Starts a transfer that stalls after its first chunk, until `resume` is called. */
async function stall(a: TestNode, b: TestNode): Promise<{ sent: Promise<number>; resume: () => void }> {
  const [stalled, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let chunks = 0;
  const sent = a.sendCheckpoint(b, checkpoint, async (signal) => {
    if ((chunks += 1) === 1) return;
    stalled.resolve();
    await untilAborted(resumed.promise, signal);
  });
  await Promise.race([stalled.promise, sent]);
  return { sent, resume: resumed.resolve };
}

if (skip !== false || inOwnMounts(import.meta.filename)) {
  for (const type of ['ext4', 'btrfs']) {
    test(`a checkpoint shares its blocks with the snapshot of a standby on ${type}`, { skip }, async (t) => {
      const { a, b, files } = await openPair(t, type);
      assert.ok((await a.sendCheckpoint(b, checkpoint)) < 1.2 * mebibyte);
      assert.equal(await inCheckpoint(b, describeFiles), files);
      const usage = await inCheckpoint(b, 'btrfs filesystem du --raw -s big | tail -n 1');
      const [, exclusive = NaN, shared = NaN] = usage.trim().split(/\s+/).map(Number);
      assert.ok(exclusive < mebibyte && shared > 7 * mebibyte, usage);
      await a.sendCheckpoint(b, checkpoint);
      assert.deepEqual([snapshotsOn(a), snapshotsOn(b), b.volumes.checkpoints.list()], [['s1'], ['s1'], ['c-0']]);
      assert.equal(readdirSync(join(dirname(b.volumes.pool?.snapshotRoot ?? ''), 'volumes')).length, 1);
    });
  }

  test('a promoted standby passes a checkpoint on, and replicates a volume made from it', { skip }, async (t) => {
    const { a, b, files } = await openPair(t);
    const c = await makeHost(t).start();
    await a.sendCheckpoint(b, checkpoint);
    await b.run({ type: 'activate', ...role(2, 's1') });
    await a.run({ type: 'demote', ...role(2, 's1') });
    assert.equal(await inCheckpoint(a, describeFiles), files);
    await b.send(c, 's1', undefined, at(2));
    assert.ok((await b.sendCheckpoint(c, { ...checkpoint, volume: at(2) })) < 1.2 * mebibyte);
    assert.equal(await inCheckpoint(c, describeFiles), files);

    await rollBack(b);
    await b.snapshot('s2', at(2));
    assert.ok((await b.send(a, 's2', 's1', at(2))) < 1.2 * mebibyte);
    await a.run({ type: 'activate', ...role(3, 's2') });
    assert.equal(a.sh(describeFiles), files);
  });

  test('a former owner receives a rollback as a difference from a snapshot of its own', { skip }, async (t) => {
    const [a, b] = await Promise.all([makeHost(t).start(), makeHost(t).start()]);
    await a.create();
    a.sh('head -c 8M /dev/urandom >big');
    const sum = a.sh('md5sum big');
    await a.snapshot('s1');
    await a.send(b, 's1');
    await a.keepCheckpoint('c-0');
    await a.sendCheckpoint(b, checkpoint);
    a.sh('echo x | dd of=big seek=99 conv=notrunc');
    await a.snapshot('s2');
    await a.send(b, 's2', 's1');
    await b.run({ type: 'activate', ...role(2, 's2') });
    await a.run({ type: 'demote', ...role(2, 's2') });
    await rollBack(b);
    await b.snapshot('s3', at(2));
    assert.ok((await b.send(a, 's3', 's2', at(2))) < mebibyte);
    assert.deepEqual(snapshotsOn(a), ['s1', 's2', 's3']);
    await a.run({ type: 'activate', ...role(3, 's3') });
    assert.equal(a.sh('md5sum big'), sum);
  });

  test('a standby sends a checkpoint to an owner that lacks it', { skip }, async (t) => {
    const { a, b, files } = await openPair(t);
    await b.run({ type: 'activate', ...role(2, 's1') });
    await a.run({ type: 'demote', ...role(2, 's1') });
    b.sh('echo later >>row');
    await b.snapshot('s2', at(2));
    await b.send(a, 's2', 's1', at(2));
    assert.ok((await a.sendCheckpoint(b, { ...checkpoint, volume: at(2), parent: 's2' })) < 1.2 * mebibyte);
    assert.equal(await inCheckpoint(b, describeFiles), files);
  });

  test('a stalled transfer delays no round and no promotion, and outlasts their pruning', { skip }, async (t) => {
    const { a, b, files } = await openPair(t);
    const { sent, resume } = await stall(a, b);
    a.sh('echo later >>row');
    await a.snapshot('s2');
    await a.send(b, 's2', 's1');
    for (const node of [a, b]) await node.run({ type: 'prune', volume: data, keep: ['s2'] });
    assert.deepEqual((await b.state())?.snapshots, ['s2']);
    await b.run({ type: 'activate', ...role(2, 's2') });
    resume();
    await sent;
    assert.equal(await inCheckpoint(b, describeFiles), files);
    for (const node of [a, b]) await node.run({ type: 'prune', volume: at(2), keep: ['s2'] });
    assert.deepEqual([snapshotsOn(a), snapshotsOn(b)], [['s2'], ['s2']]);
  });

  test('a checkpoint is sent again if btrfs would confuse one of its files with a new one', { skip }, async (t) => {
    const { a, b, files } = await openPair(t);
    await b.run({ type: 'activate', ...role(2, 's1') });
    const pool = b.volumes.pool ?? assert.fail();
    const receive = pool.receive.bind(pool);
    // The checkpoint's file `dropped` gets the same inode number as the directory, and usually in the same transaction.
    const racing = t.mock.method(pool, 'receive', (...args: Parameters<typeof receive>) =>
      receive(...args).then(() => void b.sh('mkdir racing')),
    );
    const send = (): Promise<number> => a.sendCheckpoint(b, { ...checkpoint, volume: at(2) });
    await send().catch(async (error: unknown) => {
      t.diagnostic(String(error));
      assert.deepEqual([b.volumes.checkpoints.list(), snapshotsOn(b)], [[], ['s1']]);
      racing.mock.restore();
      await send();
    });
    const c = await makeHost(t).start();
    await b.snapshot('s2', at(2));
    await b.send(c, 's2', undefined, at(2));
    await b.sendCheckpoint(c, { ...checkpoint, volume: at(2), parent: 's2' });
    assert.equal(await inCheckpoint(c, describeFiles), files);
  });

  test('a drop ends a transfer, and deletes only the checkpoints that it names', { skip }, async (t) => {
    const { a, b } = await openPair(t);
    await a.keepCheckpoint('d-0');
    await a.keepCheckpoint('e-0');
    for (const id of ['d-0', 'e-0']) await a.sendCheckpoint(b, { ...checkpoint, id });
    const { sent } = await stall(a, b);
    await Promise.all([assert.rejects(sent), b.run({ type: 'drop', volume: data, names: ['d-0'] })]);
    assert.deepEqual([readdirSync(b.volumes.pool?.snapshotRoot ?? ''), b.volumes.checkpoints.list()], [[], ['e-0']]);
    assert.deepEqual(snapshotsOn(a), ['s1']);
  });

  test('a checkpoint that does not fit leaves nothing, and the next round works', { skip }, async (t) => {
    const [a, b] = await Promise.all([makeHost(t).start(), makeHost(t, 384).start()]);
    await a.create();
    await a.volumes.pool?.reserve(320 * mebibyte);
    a.sh('head -c 320M /dev/zero >big');
    await a.keepCheckpoint('c-0');
    a.sh('rm big');
    await a.snapshot('s1');
    await a.send(b, 's1');
    await assert.rejects(a.sendCheckpoint(b, checkpoint), /space/);
    assert.deepEqual([snapshotsOn(b), b.volumes.checkpoints.list()], [['s1'], []]);
    a.sh('head -c 20M /dev/urandom >new');
    await a.snapshot('s2');
    await a.send(b, 's2', 's1');
  });
}
