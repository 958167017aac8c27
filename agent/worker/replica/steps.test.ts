import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { test, type TestContext } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import { capture } from '../../backup/capture.ts';
import { unmount } from '../../host/index.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { awkwardFiles, data, describeFiles, makeHost, signal, skip, type TestNode } from './testing/test-node.ts';

const at = (generation: number): typeof data => ({ name: 'data', generation });
const role = (generation: number, snapshot: string) => ({ volume: at(generation), snapshot, keepAs: 'data-kept' });

/** `cminflt`, which every child process raises when it ends. */
const childFaults = (): number => Number(readFileSync('/proc/self/stat', 'utf8').split(') ')[1]?.split(' ')[8]);

async function openPair(t: TestContext, type = 'ext4'): Promise<[TestNode, TestNode]> {
  const [owner, standby] = await Promise.all([makeHost(t).start(), makeHost(t, 1024, type).start()]);
  await owner.create('data', { 'tallship.copies': '2', team: 'a' });
  owner.sh(`${awkwardFiles}; head -c 4M /dev/urandom >big`);
  await owner.snapshot('s1');
  return [owner, standby];
}

function fill(directory: string): void {
  for (const size of ['1M', '1k'])
    spawnSync('dd', ['if=/dev/zero', `of=${directory}/fill`, `bs=${size}`, 'oflag=append', 'conv=notrunc']);
  assert.throws(() => writeFileSync(join(directory, 'probe'), 'x'.repeat(4096)), /ENOSPC/);
}

async function streamOf(node: TestNode, snapshot: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  await node.run({ type: 'send', volume: data, snapshot }, { signal, write: async (chunk) => void chunks.push(chunk) });
  return Buffer.concat(chunks);
}

if (skip !== false || inOwnMounts(import.meta.filename)) {
  for (const type of ['ext4', 'btrfs']) {
    test(
      `fails over to a standby on ${type}, keeps what diverged, and sends only differences back`,
      { skip },
      async (t) => {
        const [a, b] = await openPair(t, type);
        await a.send(b, 's1');
        assert.deepEqual(b.volumes.list(), []);
        a.sh('echo two >>row');
        await a.snapshot('s2');
        assert.ok((await a.send(b, 's2', 's1')) < 20_000);
        const replicated = a.sh(describeFiles);
        a.sh('echo diverged >>row');

        assert.deepEqual(await b.run({ type: 'activate', ...role(2, 's2') }), { kept: undefined });
        assert.equal(b.sh(describeFiles), replicated);
        assert.deepEqual(b.volumes.inspect('data').labels, { 'tallship.copies': '2', team: 'a' });
        assert.match(b.sh('echo three >>row; touch new; lsattr new'), /^\S*C/);
        await b.run({ type: 'activate', ...role(2, 's2') });
        assert.equal(b.sh('cat row'), 'one\ntwo\nthree\n');
        await assert.rejects(a.send(b, 's2', 's1'), /at generation 2 on this node; refusing generation 1/);

        a.addContainer('old', 'running');
        await assert.rejects(a.run({ type: 'demote', ...role(2, 's2') }), /in use by container old/);
        a.containers.pop();
        a.addContainer('by-hand', 'running', 'data', '');
        assert.equal((await a.state())?.containerName, undefined, 'a copy is in the way of no move');
        a.containers.pop();
        a.addContainer('old', 'exited');
        for (const _ of [1, 2])
          assert.deepEqual(await a.run({ type: 'demote', ...role(2, 's2') }), { kept: 'data-kept' });
        assert.deepEqual(a.containers, []);
        assert.equal(a.sh('cat row', 'data-kept'), 'one\ntwo\ndiverged\n');
        a.addContainer('by-hand', 'running', 'data-kept', '');
        const { replicas } = await a.run({ type: 'inspect', names: ['data-kept'] });
        assert.equal(replicas?.['data-kept']?.containerName, 'by-hand');
        a.containers.pop();
        assert.deepEqual(a.volumes.inspect('data-kept').labels, { team: 'a', 'tallship.kept-from': 'data' });
        assert.deepEqual(await a.state(), { generation: 2, volume: 'none', snapshots: ['s1', 's2'], basis: undefined });

        await b.snapshot('s3', at(2));
        assert.ok((await b.send(a, 's3', 's2', at(2))) < 20_000);
        await b.run({ type: 'seal', volume: at(2), snapshot: 's3' });
        await a.run({ type: 'activate', ...role(3, 's3') });
        assert.deepEqual(await b.run({ type: 'demote', ...role(3, 's3') }), { kept: undefined });
        assert.deepEqual([a.sh('cat row'), b.volumes.list()], ['one\ntwo\nthree\n', []]);
      },
    );
  }

  test('keeps and sends writes that only the log of btrfs had at a power failure', { skip }, async (t) => {
    const before = makeHost(t);
    const owner = await before.start();
    await owner.create();
    owner.sh('echo one >row');
    await owner.snapshot('s1');
    owner.sh('echo two | dd of=row oflag=append conv=notrunc,fsync');
    // What the disk holds now is what a power failure would leave.
    const [returned, resumed] = [makeHost(t), makeHost(t)];
    for (const { path } of [returned, resumed])
      execFileSync('rsync', ['-aSx', '--exclude=lost+found', `${before.path}/`, path]);
    await owner.volumes.close();
    const bootId = '/proc/sys/kernel/random/boot_id';
    writeFileSync(join(before.path, 'boot-id'), randomUUID());
    execFileSync('mount', ['--bind', join(before.path, 'boot-id'), bootId]);
    try {
      const node = await returned.start();
      assert.deepEqual(await node.run({ type: 'demote', ...role(2, 's1') }), { kept: 'data-kept' });
      assert.equal(node.sh('cat row', 'data-kept'), 'one\ntwo\n');
      await node.volumes.close();
      assert.equal(await (await resumed.start()).snapshot('s2'), 's2');
    } finally {
      execFileSync('umount', [bootId]);
    }
  });

  test('takes a snapshot only after a change, and freezes only for several volumes', { skip }, async (t) => {
    const node = await makeHost(t).start();
    for (const name of ['data', 'logs']) await node.create(name);
    node.addContainer('db', 'running');
    node.sh('echo one >row');
    assert.deepEqual([await node.snapshot('s1'), await node.snapshot('s1')], ['s1', 's1']);
    node.sh('cat row; ls');
    assert.equal(await node.snapshot('s2'), 's1');
    node.sh('printf t | dd of=row conv=notrunc,fsync');
    await assert.rejects(node.run({ type: 'snapshot', volumes: [data], id: 's3', isFinal: true }), /in use/);
    assert.equal(await node.snapshot('s3'), 's3');
    assert.deepEqual(node.freezes, []);
    const both = await node.run({ type: 'snapshot', volumes: [data, { ...data, name: 'logs' }], id: 's4' });
    assert.deepEqual([both.snapshots, node.freezes], [{ data: 's3', logs: 's4' }, [['db']]]);
    node.containers.pop();
    node.sh('touch row');
    await assert.rejects(node.run({ type: 'seal', volume: data, snapshot: 's3' }), /has changed since snapshot s3/);
    await assert.rejects(node.snapshot('../s5'), /invalid snapshot id/);

    await node.run({ type: 'prune', volume: data, keep: ['s3'] });
    assert.deepEqual(await node.state(), { generation: 1, volume: 'pooled', snapshots: ['s3'], basis: 's3' });
    await node.volumes.remove('data');
    await node.create();
    assert.equal((await node.state())?.basis, undefined);
    assert.equal(await node.snapshot('s6'), 's6');
    for (const _ of [1, 2]) await node.run({ type: 'keep', ...role(1, 's3') });
    assert.deepEqual([node.sh('cat row', 'data-kept'), node.sh('echo new >row; ls')], ['tne\n', 'row\n']);

    await node.run({ type: 'drop', volume: data });
    assert.deepEqual(readdirSync(join(node.stateDirectory, 'volumes/.pool/snapshots')), ['logs']);
    assert.deepEqual(readdirSync(join(node.stateDirectory, 'replicas')), ['logs']);
    assert.equal(node.sh('cat row'), 'new\n');
  });

  test('needs no freeze for several volumes as long as only one of them changes', { skip }, async (t) => {
    const node = await makeHost(t).start();
    for (const name of ['data', 'logs']) await node.create(name);
    node.addContainer('db', 'running');
    const volumes = [data, { ...data, name: 'logs' }];
    const take = (id: string): Promise<unknown> => node.run({ type: 'snapshot', volumes, id, withoutFreeze: true });
    await node.run({ type: 'snapshot', volumes, id: 's1' });
    node.sh('echo one >row', 'logs');
    assert.deepEqual(await take('s2'), { snapshots: { data: 's1', logs: 's2' } });

    for (const name of ['data', 'logs']) node.sh('echo two >row', name);
    assert.deepEqual(await take('s3'), { needsFreeze: true });
    await node.run({ type: 'snapshot', volumes, id: 's3' });

    // The second volume is overwritten, without a sync, just before the first one's snapshot.
    const pool = node.volumes.pool ?? assert.fail();
    const snapshot = pool.snapshot.bind(pool);
    t.mock.method(pool, 'snapshot', (from: string, path: string) => {
      node.sh('printf six | dd of=row conv=notrunc', 'logs');
      return snapshot(from, path);
    });
    node.sh('echo three >row');
    assert.deepEqual(await take('s4'), { needsFreeze: true });
    assert.deepEqual(readdirSync(join(pool.snapshotRoot, 'data')).toSorted(), ['s1', 's3']);
    assert.equal(node.freezes.length, 2);
  });

  test('takes the snapshots of several volumes again if a container starts meanwhile', { skip }, async (t) => {
    const node = await makeHost(t).start();
    for (const name of ['data', 'logs']) await node.create(name);
    node.onFreeze = () => node.freezes.length === 1 && node.addContainer('db', 'running');
    const { snapshots } = await node.run({ type: 'snapshot', volumes: [data, { ...data, name: 'logs' }], id: 's1' });
    assert.deepEqual([snapshots, node.freezes], [{ data: 's1', logs: 's1' }, [[], ['db']]]);
  });

  test('accepts only a complete stream, and a stalled one does not delay a failover', { skip }, async (t) => {
    const [a, b] = await openPair(t);
    const stream = await streamOf(a, 's1');
    const receive = (snapshot: string, input: Readable): Promise<unknown> =>
      b.run({ type: 'receive', volume: data, snapshot }, { input, signal });
    // The header has 17 bytes, and each command 10 and its length. btrfs takes an end between two commands for success.
    const firstCommandEnd = 17 + 10 + stream.readUInt32LE(17);
    const damaged = Buffer.from(stream).fill(1, 100_000, 100_100);
    for (const bad of [stream.subarray(0, 0), stream.subarray(0, firstCommandEnd), stream.subarray(0, -5000), damaged])
      await assert.rejects(receive('s1', Readable.from([bad])), /btrfs receive failed|did not receive all/);
    await assert.rejects(receive('other', Readable.from([stream])), /did not receive all of snapshot other/);
    assert.deepEqual(readdirSync(join(b.stateDirectory, 'volumes/.pool/snapshots/data')), []);
    await assert.rejects(b.run({ type: 'activate', ...role(1, 's1') }), /has no snapshot s1/);
    await assert.rejects(a.send(b, 's1', 's0'), /has no snapshot s0/);
    for (const _ of [1, 2]) await a.send(b, 's1');

    a.sh('echo two >>row');
    await a.snapshot('s2');
    const input = new PassThrough();
    const stalled = assert.rejects(receive('s2', input), /needed for another step \(activate\)/);
    const part = (await streamOf(a, 's2')).subarray(0, -5000);
    await new Promise((resolve) => input.write(part, resolve));
    await b.create('data', {});
    b.sh('echo unrelated >row');
    assert.deepEqual(await b.run({ type: 'activate', ...role(2, 's1') }), { kept: 'data-kept' });
    await stalled;
    assert.deepEqual([b.sh('cat row'), b.sh('cat row', 'data-kept')], ['one\n', 'unrelated\n']);
    assert.deepEqual((await b.state())?.snapshots, ['s1']);
  });

  test("snapshots are taken, received and pruned while the hosts' disks are full", { skip }, async (t) => {
    const [a, b] = await openPair(t);
    await a.send(b, 's1');
    for (const [last, id] of [
      ['s1', 's2'],
      ['s2', 's3'],
      ['s3', 's4'],
    ] as const) {
      for (const { stateDirectory } of [a, b]) fill(stateDirectory);
      a.sh(`echo ${id} >row`);
      assert.equal(await a.snapshot(id), id);
      await a.send(b, id, last);
      for (const node of [a, b]) {
        await node.run({ type: 'prune', volume: data, keep: [id] });
        assert.deepEqual((await node.state())?.snapshots, [id]);
      }
    }
    for (const { stateDirectory } of [a, b]) rmSync(join(stateDirectory, 'fill'));
    await b.run({ type: 'activate', ...role(2, 's4') });
    assert.equal(b.sh('cat row'), 's4\n');
  });

  test('a standby that cannot read its record or mount its pool says so, and keeps its copy', { skip }, async (t) => {
    const [a, host] = [await makeHost(t).start(), makeHost(t)];
    let b = await host.start();
    await a.create();
    await a.snapshot('s1');
    await a.send(b, 's1');
    const record = join(host.path, 'replicas/data/replica.json');
    renameSync(record, `${record}.away`);
    symlinkSync(record, record);
    await assert.rejects(b.run({ type: 'prune', volume: data, keep: ['s1'] }), /ELOOP/);
    await assert.rejects(b.state(), /ELOOP/);
    renameSync(`${record}.away`, record);

    const file = join(host.path, 'volumes/.pool.img');
    await b.volumes.close();
    unmount(join(host.path, 'volumes/.pool'));
    renameSync(file, `${file}.away`);
    writeFileSync(file, '');
    b = await host.start();
    assert.match((await b.run({ type: 'inspect', names: ['data'] })).obstacle ?? '', /cannot mount the pool/);
    renameSync(`${file}.away`, file);
    await b.volumes.pool?.reserve(0);
    const { obstacle, replicas } = await b.run({ type: 'inspect', names: ['data'] });
    assert.deepEqual([obstacle, replicas?.['data']?.snapshots], [undefined, ['s1']]);
  });

  test(
    'a subvolume inside a volume is in no snapshot, so a move fails and a demotion keeps it',
    { skip },
    async (t) => {
      const node = await makeHost(t).start();
      await node.create();
      node.sh('btrfs subvolume create nested; echo one >nested/row');
      await node.snapshot('s1');
      await assert.rejects(node.run({ type: 'seal', volume: data, snapshot: 's1' }), /contains a btrfs subvolume/);
      await node.run({ type: 'demote', ...role(2, 's1') });
      assert.equal(node.sh('cat nested/row', 'data-kept'), 'one\n');
    },
  );

  test('a backup reads a snapshot, unless that would lack a subvolume inside the volume', { skip }, async (t) => {
    const node = await makeHost(t).start();
    const runtime = { list: () => [], whileFrozen: () => assert.fail() };
    const parts = { stateDirectory: node.stateDirectory, volumes: node.volumes, runtime, clock: systemClock };
    const options = { sources: ['data'], freezeTimeoutMs: 0, advice: '', mayRepeat: true, signal };
    const read = (): Promise<unknown> =>
      capture(parts, options, async ({ method, paths: [path = ''] }) => [method, readdirSync(join(path, 'inner'))]);
    await node.create();
    node.sh('mkdir inner; touch inner/row');
    assert.deepEqual(await read(), ['snapshot', ['row']]);
    node.sh('rm -r inner; btrfs subvolume create inner; touch inner/row');
    assert.deepEqual(await read(), ['unchanged', ['row']]);
  });

  test('a pool whose data has taken every chunk can still be written, and take a snapshot', { skip }, async (t) => {
    const node = await makeHost(t, 400).start();
    await node.create();
    node.sh(`fallocate -l $(( $(df -B1 --output=avail . | tail -1) - 16000000 )) filler; sync -f .
      echo one >row && sync row && btrfs subvolume snapshot -r .. copy`);
    assert.equal(node.sh('cat copy/_data/row'), 'one\n');
    // The kernel often adds a metadata chunk in time by itself, so check too that the first one, of 8 MiB, was replaced.
    const [, mebibytes] = /Metadata.*total=(\d+)/.exec(node.sh('btrfs filesystem df --mbytes .')) ?? [];
    assert.equal(Number(mebibytes) % 16, 0);
  });

  test('a standby without room refuses the snapshot, and keeps the previous one', { skip }, async (t) => {
    const [a, b] = await Promise.all([makeHost(t).start(), makeHost(t, 400).start()]);
    await a.create();
    a.sh('echo one >row');
    await a.snapshot('s1');
    await a.send(b, 's1');
    await b.volumes.pool?.reserve(0);
    await b.create('other');
    b.sh('fallocate -l $(( $(df -B1 --output=avail . | tail -1) - 24000000 )) filler; sync -f .', 'other');
    await assert.rejects(b.volumes.pool?.reserve(200e6) ?? assert.fail(), /not enough space for the pool/);
    a.sh('head -c 100M /dev/zero >big');
    await a.snapshot('s2');
    // Btrfs reserves more than it writes, so it can refuse a write before the guard sees the free space fall.
    await assert.rejects(a.send(b, 's2', 's1'), /not enough space|No space left on device/);
    await b.run({ type: 'activate', ...role(2, 's1') });
    assert.equal(b.sh('cat row; echo two >row; sync row; ls'), 'one\nrow\n');
  });

  test(
    'tells an idle volume from one with unsynced writes, and starts no process for the idle one',
    { skip },
    async (t) => {
      const node = await makeHost(t).start();
      await node.create();
      node.sh('echo one >row');
      await node.snapshot('s1');
      const twin = async (): Promise<string | undefined> =>
        (await node.run({ type: 'inspect', names: ['data'], withTwin: true })).replicas?.['data']?.twin;
      const before = childFaults();
      assert.deepEqual([await twin(), await node.snapshot('s2'), childFaults()], ['s1', 's1', before]);
      node.sh('printf two | dd of=row conv=notrunc');
      assert.deepEqual([await twin(), await node.snapshot('s3'), await twin()], [undefined, 's3', 's3']);
      assert.ok(childFaults() > before);
    },
  );

  test('sees every write through a mapping that stays open', { skip }, async (t) => {
    const node = await makeHost(t).start();
    await node.create();
    node.sh('printf 0 >row');
    const script = `import mmap, sys
m = mmap.mmap((f := open('row', 'r+b')).fileno(), 0)
for line in sys.stdin: m[0] = ord(line[0]); print(flush=True)`;
    const writer = spawn('python3', ['-c', script], { cwd: node.volumes.inspect('data').path });
    const closed = once(writer, 'close');
    const twin = async (): Promise<string | undefined> =>
      (await node.run({ type: 'inspect', names: ['data'], withTwin: true })).replicas?.['data']?.twin;
    try {
      for (const id of ['a', 'b', 'c']) {
        writer.stdin.write(`${id}\n`);
        await once(writer.stdout, 'data');
        assert.deepEqual([await twin(), await node.snapshot(id), await twin()], [undefined, id, id]);
      }
    } finally {
      writer.stdin.end();
      await closed;
    }
  });
}
