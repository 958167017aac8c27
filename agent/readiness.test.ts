import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { systemClock, VirtualClock } from '../proto/base/index.ts';
import { findProgram, skipUnless } from '../proto/testing/requirements.ts';
import { pollUntil } from './host/index.ts';
import { announceReadiness } from './readiness.ts';

const skip = skipUnless(findProgram('python3'), 'needs python3');
const log = { warn: () => assert.fail('the notification failed') };
const until = async (condition: () => boolean): Promise<void> =>
  assert.ok(await pollUntil(systemClock, { periodMs: 10, timeoutMs: 60_000 }, condition), String(condition));

const receive = `import os, socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM); s.bind(sys.argv[1].replace('@', chr(0)))
while True: os.write(1, s.recv(4096))`;

/** Receives datagrams as systemd does. */
async function listen(t: TestContext, kind: 'path' | 'abstract') {
  const directory = mkdtempSync(join(tmpdir(), 'notify-'));
  const path = join(directory, 'socket');
  const address = kind === 'path' ? path : `@${path}`;
  const receiver = spawn('python3', ['-c', receive, address]);
  t.after(() => (receiver.kill(), rmSync(directory, { recursive: true, force: true })));
  let received = '';
  receiver.stdout.on('data', (chunk: Buffer) => (received += String(chunk)));
  await until(() => readFileSync('/proc/net/unix', 'utf8').includes(path));
  return { env: { NOTIFY_SOCKET: address }, received: () => received };
}

for (const kind of ['path', 'abstract'] as const) {
  test(`reports each status to a ${kind} socket, and hides that from child processes`, { skip }, async (t) => {
    const [{ env, received }, clock] = [await listen(t, kind), new VirtualClock()];
    const report = announceReadiness(env, clock, log);
    assert.deepEqual(env, {});
    report('waiting for\na disk');
    await clock.advance(600_000);
    report('done');
    await until(() => received().endsWith('done'));
    assert.equal(received(), 'READY=1\nSTATUS=waiting for a diskREADY=1\nSTATUS=done');
  });
}

test('a start that hangs does not hold up the boot', { skip }, async (t) => {
  const [{ env, received }, clock] = [await listen(t, 'path'), new VirtualClock()];
  announceReadiness(env, clock, log);
  await clock.advance(90_000);
  await until(() => received() === 'READY=1\nSTATUS=tsagent is still starting');
});

test('a socket that is gone does not end the agent', () => {
  const warnings: unknown[] = [];
  const env = { NOTIFY_SOCKET: join(import.meta.dirname, 'no-such-socket') };
  announceReadiness(env, new VirtualClock(), { warn: (details: unknown) => void warnings.push(details) })('');
  assert.equal(warnings.length, 1);
});
