import assert from 'node:assert/strict';
import { once } from 'node:events';
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { describeFault } from '../proto/model/health/faults/fault.ts';
import { hostTestsOf } from './host-tests.ts';
import { runOrThrow } from './host/index.ts';

/* Needs root. */

async function start(t: TestContext) {
  const root = mkdtempSync(join(tmpdir(), 'ts-host-tests-'));
  const sh = (script: string): Promise<unknown> => runOrThrow('sh', ['-ec', script], { cwd: root });
  await runOrThrow('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', root]);
  for (const name of ['containers', 'images', 'volumes/.pool', 'run']) mkdirSync(join(root, name), { recursive: true });
  await sh('mount -t tmpfs -o size=64k tmpfs run');
  const [program, socket] = [join(root, 'crun'), join(root, 'run/agent.sock')];
  writeFileSync(program, '#!/bin/sh\n', { mode: 0o755 });
  const server = createServer((connection) => connection.end()).listen(socket);
  await once(server, 'listening');
  t.after(async () => {
    server.close();
    await runOrThrow('umount', ['--lazy', root]);
    rmSync(root, { recursive: true });
  });
  const sockets = new Set([socket]);
  const tests = hostTestsOf({
    stateDirectory: root,
    runDirectory: join(root, 'run'),
    pool: { snapshotRoot: join(root, 'volumes/.pool/snapshots') },
    programs: [program],
    sockets: () => [...sockets],
  });
  const found = async (): Promise<string[]> => {
    const results = tests().map(({ run, conditionsFor }) => run().then((error) => (error ? conditionsFor(error) : [])));
    return (await Promise.all(results)).flat().map((fault) => describeFault(fault).replaceAll(root, 'STATE'));
  };
  return { sh, tests, found, sockets };
}

test('each file system is written once, and a read-only one is named', async (t) => {
  const { sh, tests, found } = await start(t);
  await sh('mkdir volumes/.pool/snapshots');
  assert.deepEqual([await found(), tests().length], [[], 3]);
  await sh('mount --bind images images; mount -o remount,bind,ro images');
  assert.deepEqual(await found(), ['STATE/images cannot be written: read-only file system']);
  await sh('umount images; mount -o remount,bind,ro "$PWD"');
  assert.deepEqual(await found(), [
    'STATE cannot be written: read-only file system',
    'the pool of replicated volumes cannot be written: read-only file system',
  ]);
});

test('a full disk is no condition, but a full run directory is', async (t) => {
  const { sh, found } = await start(t);
  await sh('cat /dev/zero >filler || true');
  assert.deepEqual(await found(), []);
  await sh('cat /dev/zero >run/filler || true');
  assert.deepEqual(await found(), ['the container runtime does not work: the file system of STATE/run is full']);
});

test('a run directory without inodes is a condition', async (t) => {
  const { sh, found } = await start(t);
  await sh('mount -o remount,nr_inodes=4 run; touch run/1 run/2 run/3 run/4 || true');
  assert.deepEqual(await found(), [
    'the container runtime does not work: the file system of STATE/run has no inodes left',
  ]);
});

test('a lack of file descriptors fails the runtime, and gives no verdict on a disk', async (t) => {
  const { tests } = await start(t);
  tests();
  const limit = (soft: string): Promise<unknown> =>
    runOrThrow('prlimit', [`--pid=${process.pid}`, `--nofile=${soft}:`]);
  const before = /open files +(\d+)/.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1] ?? assert.fail();
  await limit('200');
  t.after(() => limit(before));
  const held: number[] = [];
  assert.throws(() => {
    for (;;) held.push(openSync('/dev/null', 'r'));
  }, /EMFILE/);
  const results = Promise.allSettled(
    tests()
      .slice(0, 2)
      .map(({ run }) => run()),
  );
  held.forEach((descriptor) => closeSync(descriptor));
  assert.deepEqual(
    (await results).map((result) => (result.status === 'fulfilled' ? result.value : 'no verdict')),
    ['no verdict', 'no program can start, for lack of file descriptors (EMFILE)'],
  );
});

test('a runtime that fails or is missing, and a socket that was deleted, are found separately', async (t) => {
  const { sh, found } = await start(t);
  await sh('echo "echo no libyajl >&2; exit 127" >>crun');
  assert.deepEqual(await found(), ['the container runtime does not work: STATE/crun fails: no libyajl']);
  await sh('rm crun run/agent.sock');
  assert.deepEqual(await found(), [
    'the container runtime does not work: cannot start STATE/crun: no such file or directory (ENOENT)',
    'the socket STATE/run/agent.sock accepts no connections: its file was deleted',
  ]);
});

test('the socket of a manager that exits during the test is no condition', async (t) => {
  const { sh, tests, sockets } = await start(t);
  const { run } = tests().find(({ key }) => sockets.has(key)) ?? assert.fail();
  await sh('rm run/agent.sock');
  assert.equal(await run(), 'its file was deleted');
  const verdict = run();
  sockets.clear();
  assert.equal(await verdict, undefined);
});
