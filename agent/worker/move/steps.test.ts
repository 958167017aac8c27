import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { test, type TestContext } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import type { CopyPass, MoveAction } from '../../../proto/model/volume-move.ts';
import { findProgram, skipUnless } from '../../../proto/testing/requirements.ts';
import { getAttribute, setAttribute } from '../../host/index.ts';
import { backUp, openVolumeStore, restore, type VolumeStore } from '../../volume/index.ts';
import { MoveSteps } from './steps.ts';

const skip = skipUnless(findProgram('rsync') && process.getuid?.() === 0, 'needs rsync and root');
const { signal } = new AbortController();
const install = { type: 'install', files: [], records: {} } as const;
const seal = { type: 'seal', projectPaths: [] } as const;

interface Host {
  readonly volumes: VolumeStore;
  readonly path: string;
  sh(script: string): string;
  run(action: MoveAction, input?: PassThrough, output?: PassThrough): Promise<unknown>;
}

async function openHost(t: TestContext): Promise<Host> {
  const stateDirectory = mkdtempSync(join(tmpdir(), 'tallship move $%'));
  t.after(() => rmSync(stateDirectory, { recursive: true }));
  const volumes = await openVolumeStore({ clock: systemClock, root: join(stateDirectory, 'volumes') });
  const path = join(volumes.directoryOf('data'), '_data');
  const steps = new MoveSteps({
    stateDirectory,
    volumes,
    runtime: { list: () => [], remove: () => assert.fail() },
    storage: { anonymousOf: () => ({}), receive: async () => undefined },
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
  await assert.rejects(from.run(seal), /another process wrote/);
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
  await assert.rejects(host.run({ type: 'prepare' }), /holds other data/);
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
  const chunks: Buffer[] = [];
  await backUp(from.volumes, 'data', { signal, write: async (chunk) => void chunks.push(chunk) });
  const archive = Buffer.concat(chunks);
  const load = (bytes: Buffer, force: boolean): Promise<void> =>
    restore(to.volumes, 'data', { input: Readable.from([bytes]), signal, force, requireUnused: () => undefined });
  await load(archive, false);
  await assert.rejects(load(archive, false), /not empty; use --force/);
  for (const length of [0, 1536, 100_000]) await assert.rejects(load(archive.subarray(0, length), true), /archive/);
  assertSame(from, to);
  to.sh('touch extra');
  await load(archive, true);
  assertSame(from, to);
});
