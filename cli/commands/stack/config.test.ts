import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { runTsctl } from '../../testing/run-tsctl.ts';

const tsctl = join(import.meta.dirname, '../../tsctl');

it('--skip-interpolation merges and leaves variables alone', async () => {
  const stdin = 'services: {a: {image: $IMAGE}}\n---\nservices: {a: {ports: [$PORT]}}';
  const out = 'services:\n  a:\n    image: $IMAGE\n    ports:\n      - $PORT\n';
  assert.deepEqual(await runTsctl('stack config --skip-interpolation -c -', { stdin }), { code: 0, out, err: '' });
});

it('Ctrl-C ends a load that blocks the event loop', { timeout: 60_000 }, async (test) => {
  const cwd = await mkdtemp(join(tmpdir(), 'ts-config-'));
  test.after(() => rm(cwd, { recursive: true }));
  execFileSync('mkfifo', ['compose.yaml'], { cwd });
  const child = spawn(tsctl, ['stack', 'config'], { cwd, stdio: 'ignore' });
  // Opening returns once tsctl has opened the other end.
  const pipe = await open(join(cwd, 'compose.yaml'), 'w');
  test.after(() => pipe.close());
  child.kill('SIGINT');
  assert.deepEqual(await once(child, 'exit'), [null, 'SIGINT']);
});

it('Ctrl-C ends the wait for standard input', { timeout: 60_000 }, async (test) => {
  const child = spawn(tsctl, ['stack', 'config', '-c', '-']);
  test.after(() => child.kill('SIGKILL'));
  // More than a pipe holds, so the write completes only when tsctl is reading.
  await new Promise((written) => child.stdin.write('#'.repeat(2 ** 20), written));
  child.kill('SIGINT');
  assert.deepEqual(await once(child, 'exit'), [130, null]);
});

it("refuses the cluster's own ports, as a deploy would", async () => {
  const config = (port: string) =>
    runTsctl('stack config -c -', { stdin: `{name: s, services: {queue: {image: nats, ports: ['${port}']}}}` });
  const { code, err } = await config('4222:4222');
  assert.equal(code, 2);
  assert.match(err, /services.queue.ports: port 4222\/tcp is reserved for the event bus; .* only on 127.0.0.1/);
  assert.equal((await config('127.0.0.1:4222:4222')).code, 0);
});
