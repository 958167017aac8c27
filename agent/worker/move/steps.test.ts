import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statfsSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { test, type TestContext } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import type { CopyPass, MoveAction, MoveReply } from '../../../proto/model/data/volume-move.ts';
import { findProgram, skipUnless } from '../../../proto/testing/requirements.ts';
import { getAttribute, setAttribute } from '../../host/index.ts';
import { backUp, openVolumeStore, restore, type VolumeStore } from '../../volume/index.ts';
import { MoveSteps } from './steps.ts';

const skip = skipUnless(findProgram('rsync') && process.getuid?.() === 0, 'needs rsync and root');
const { signal } = new AbortController();
const install = { type: 'install', files: [], records: {} } as const;
const inventory = {
  entries: [],
  anonymousSlots: [],
  formerNodeIds: [],
  canMove: true,
  projectsDirectory: '',
  checkpoints: [],
  unguardedCheckpoints: [],
};
const seal = { type: 'seal', projectPaths: [] } as const;

interface Host {
  readonly volumes: VolumeStore;
  readonly path: string;
  sh(script: string): string;
  run(action: MoveAction, input?: PassThrough, output?: PassThrough): Promise<MoveReply>;
}

/** `disk` has the options of a tmpfs for the host's state. */
async function openHost(t: TestContext, disk?: string): Promise<Host> {
  const stateDirectory = mkdtempSync(join(tmpdir(), 'tallship move $%'));
  if (disk !== undefined) {
    execFileSync('mount', ['-t', 'tmpfs', '-o', disk, 'disk', stateDirectory]);
    t.after(() => execFileSync('umount', ['--lazy', stateDirectory]));
  }
  t.after(() => rmSync(stateDirectory, { recursive: true }));
  const volumes = await openVolumeStore({ clock: systemClock, root: join(stateDirectory, 'volumes') });
  const path = join(volumes.directoryOf('data'), '_data');
  const steps = new MoveSteps({
    node: { hostname: 'h2' },
    stateDirectory,
    volumes,
    clock: systemClock,
    runtime: { list: () => [], remove: () => assert.fail() },
    storage: { anonymousOf: () => ({}), inventory: () => inventory, receive: async () => undefined },
    content: { files: { exportRecords: async () => ({}), importRecords: async () => undefined } },
  });
  const data = { id: 'm1', sources: ['data'], anonymous: {}, replaceable: ['data'] };
  return {
    volumes,
    path,
    sh: (script) => execFileSync('bash', ['--norc', '-ec', script], { cwd: path, encoding: 'utf8' }),
    run: (action, input = new PassThrough(), output = new PassThrough()) =>
      steps
        .run({ ...data, ...action }, { input, signal, write: async (bytes) => void output.write(bytes) })
        .finally(() => output.end()),
  };
}

async function openFilledHost(t: TestContext): Promise<Host> {
  const host = await openHost(t);
  await host.volumes.ensure({ name: 'data', driver: 'local', driverOptions: {}, labels: { kept: 'yes' } });
  host.sh(String.raw`echo one >row; echo same >linked; ln linked twin; ln linked split; ln -s /etc outside; mkfifo pipe
    mkdir a b gone; echo a >a/f; echo b >b/f; touch -r a/f b/f gone/f; echo old >$'-odd\n \xff'
    head -c 200000 /dev/urandom >sparse; truncate -s 32M sparse; chown 999:998 . row; chmod 4750 row; chmod 700 .`);
  setAttribute(join(host.path, 'row'), 'user.note', Buffer.from('kept'));
  return host;
}

async function copy(from: Host, to: Host, pass: CopyPass): Promise<void> {
  const pairs = [
    ['scan', 'invalidate'],
    ['send', 'receive'],
  ] as const;
  for (const [sender, receiver] of pairs.slice(pass === 'verify' ? 1 : 0)) {
    const [forth, back] = [new PassThrough(), new PassThrough()];
    const step = { item: 'data', pass };
    await Promise.all([
      from.run({ ...step, type: sender }, back, forth),
      to.run({ ...step, type: receiver }, forth, back),
    ]);
  }
}

async function archiveOf({ volumes }: Host, source: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  await backUp(volumes, source, { signal, write: async (chunk) => void chunks.push(chunk) });
  return Buffer.concat(chunks);
}

function restoreTo({ volumes }: Host, source: string, archive: Buffer, force: boolean, sizeBytes = 0): Promise<void> {
  const chunkBytes = 65_536;
  const chunks = Array.from({ length: Math.ceil(archive.length / chunkBytes) }, (_, at) =>
    archive.subarray(at * chunkBytes, (at + 1) * chunkBytes),
  );
  const options = { signal, force, sizeBytes, clock: systemClock, requireUnused: () => undefined };
  return restore(volumes, source, { input: Readable.from(chunks), ...options });
}

function assertSame(from: Host, to: Host): void {
  const listing = String.raw`{ find . -printf '%p %y %m %U %G %n %l %Ts\n'; find . -type f -exec cksum {} +; } | sort`;
  assert.equal(to.sh(listing), from.sh(listing));
  assert.equal(getAttribute(join(to.path, 'row'), 'user.note')?.toString(), 'kept');
  assert.ok(statSync(join(to.path, 'sparse')).blocks < 2000);
}

test('a move keeps metadata, and catches changes that keep size and modification time', { skip }, async (t) => {
  const [from, to] = [await openFilledHost(t), await openHost(t)];
  await to.run({ type: 'prepare' });
  await copy(from, to, 'first');
  from.sh(`for f in row ./-odd*; do touch -r "$f" stamp; echo two >"$f"; touch -r stamp "$f"; done
    mv a c; mv b a; mv c b; rm -r gone split; echo file >gone; echo diff >split; touch -r linked split
    dd if=/dev/zero of=sparse bs=30000 seek=1 count=1 conv=notrunc status=none`);
  await assert.rejects(copy(from, to, 'verify'), /the copy differs/);
  await assert.rejects(from.run(seal), /another program wrote/);
  await copy(from, to, 'final');
  await copy(from, to, 'verify');
  await from.run(seal);
  assert.deepEqual(to.volumes.list(), []);
  await to.run(install);
  assertSame(from, to);
  assert.deepEqual(to.volumes.inspect('data').labels, { kept: 'yes' });
  await to.run({ type: 'discard' });
  assert.deepEqual(readdirSync(join(to.path, '../..')), []);
});

test('only an untouched copy that a move left behind can be replaced or discarded', { skip }, async (t) => {
  const host = await openFilledHost(t);
  await assert.rejects(host.run({ type: 'prepare' }), /holds other data; give it up with `tsctl volume forget \S+ h2`/);
  await host.run({ type: 'scan', item: 'data', pass: 'first' });
  await host.run({ type: 'retire' });
  await host.run({ type: 'prepare' });
  host.sh('echo newer >row');
  await assert.rejects(host.run(install), /holds other data/);
  await host.run({ type: 'discard' });
  assert.equal(host.sh('cat row'), 'newer\n');
});

test('a backup restores with its metadata, and a damaged one changes nothing', { skip }, async (t) => {
  const [from, to] = [await openFilledHost(t), await openHost(t)];
  const archive = await archiveOf(from, 'data');
  const load = (bytes: Buffer, force: boolean): Promise<void> => restoreTo(to, 'data', bytes, force);
  await load(archive, false);
  await assert.rejects(load(archive, false), /not empty; use --force/);
  for (const length of [0, 1536, 100_000]) await assert.rejects(load(archive.subarray(0, length), true), /archive/);
  assertSame(from, to);
  to.sh('touch extra');
  await load(archive, true);
  assertSame(from, to);
});

test(
  'a restore never replaces content with an empty archive, or one that is cut off after zeros',
  { skip },
  async (t) => {
    const host = await openFilledHost(t);
    await host.volumes.ensure({ name: 'empty', driver: 'local', driverOptions: {}, labels: {} });
    await assert.rejects(restoreTo(host, 'data', await archiveOf(host, 'empty'), true), /the archive is empty/);
    host.sh('head -c 2048 /dev/zero >zeros');
    const cut = execFileSync('tar', ['-cf', '-', '-C', host.path, 'zeros', 'row']).subarray(0, 512 + 2048);
    await assert.rejects(restoreTo(host, 'data', cut, true), /truncated/);
    assert.equal(host.sh('cat row'), 'one\n');
  },
);

test('a single file is backed up, and restored under any name', { skip }, async (t) => {
  const host = await openFilledHost(t);
  const [file, other] = [join(host.path, String.raw`-a\n.db`), join(host.path, 'new/copy.db')];
  writeFileSync(file, 'rows', { mode: 0o640 });
  const archive = await archiveOf(host, file);
  await restoreTo(host, other, archive, false);
  assert.deepEqual([readFileSync(other, 'utf8'), statSync(other).mode], ['rows', statSync(file).mode]);
  writeFileSync(file, 'newer');
  await assert.rejects(restoreTo(host, file, archive, false), /not empty; use --force/);
  await assert.rejects(restoreTo(host, file, await archiveOf(host, 'data'), true), /exactly one file/);
  await assert.rejects(restoreTo(host, join(host.path, 'pipe'), archive, true), /not a directory or a regular file/);
  await restoreTo(host, file, archive, true);
  assert.equal(readFileSync(file, 'utf8'), 'rows');
});

test('a move is refused unless its blocks and inodes fit on the target', { skip }, async (t) => {
  const [from, to] = [await openFilledHost(t), await openHost(t, 'size=8m,nr_inodes=200')];
  const prepare = async (): Promise<unknown> => {
    const { sizes } = await from.run({ type: 'describe', slots: [], measure: true });
    return to.run({ type: 'prepare', sizes });
  };
  // Holes and further links take no space.
  from.sh('head -c 5M /dev/urandom >big; ln big big2');
  await prepare();
  await copy(from, to, 'first');
  await prepare();
  from.sh('head -c 2200K /dev/urandom >more');
  await assert.rejects(prepare(), /not enough space.* MiB needed, .* 0.8 MiB must stay free/);
  from.sh('rm more; touch $(seq 200)');
  await assert.rejects(prepare(), /not enough space.* inodes needed/);
  rmSync(from.path, { recursive: true });
  await assert.rejects(prepare(), /does not exist/);
});

test('a move whose data has grown, or a restore, stops before the disk is full', { skip }, async (t) => {
  const [from, to] = [await openFilledHost(t), await openHost(t, 'size=32m')];
  await to.run({ type: 'prepare' });
  from.sh('head -c 40M /dev/urandom >big');
  await assert.rejects(copy(from, to, 'first'), /not enough space/);
  assert.ok(statfsSync(join(to.path, '../..')).bavail > 0);
  await to.run({ type: 'discard' });
  const archive = await archiveOf(from, 'data');
  await assert.rejects(restoreTo(to, 'data', archive, false, archive.length), /not enough space.* needed/);
  await assert.rejects(restoreTo(to, 'data', archive, false), /not enough space/);
  assert.deepEqual(readdirSync(join(to.path, '../..')), []);
});
