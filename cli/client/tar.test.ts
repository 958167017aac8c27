import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { runTsctl } from '../testing/run-tsctl.ts';
import { packFiles } from './tar.ts';

test('an archive is complete although it is read late', async () => {
  const archive = packFiles({ directory: import.meta.dirname, names: ['tar.ts'] });
  await sleep(500);
  assert.match(String(await buffer(archive)), /export function packFiles/);
});

test('an archive that lacks a file fails, even if it is read late', async () => {
  const archive = packFiles({ directory: import.meta.dirname, names: ['tar.ts', 'missing'] });
  await sleep(500);
  await assert.rejects(buffer(archive), /tar failed: .*missing/);
});

test('neither a socket nor a file that grows while it is packed fails the archive', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'tar-'));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'log'), Buffer.alloc(4_000_000, 'a'));
  const server = createServer().listen(join(directory, 'socket'));
  t.after(() => void server.close());
  await once(server, 'listening');
  let bytes = 0;
  for await (const chunk of packFiles({ directory, names: ['socket', 'log'] })) {
    bytes += chunk.length;
    appendFileSync(join(directory, 'log'), 'line\n');
  }
  assert.ok(bytes > 4_000_000);
});

test('a file that shrinks while it is packed fails the archive, because tar pads it with zeros', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'tar-'));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'log'), Buffer.alloc(4_000_000, 'a'));
  await assert.rejects(async () => {
    for await (const _ of packFiles({ directory, names: ['log'] })) truncateSync(join(directory, 'log'));
  }, /tar failed: .*log/);
});

for (const line of ['load -i missing.tar', 'load -i .', 'import missing.tar'])
  test(`${line} names the missing archive`, async () => {
    assert.match((await runTsctl(line)).err, /^tsctl: cannot read \S+: (no such file|it is a directory)\n$/);
  });
