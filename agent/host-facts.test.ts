import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { VirtualClock } from '../proto/base/index.ts';
import { watchHostFacts } from './host-facts.ts';

test('announces once that nats-server was installed', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'ts-facts-'));
  t.after(() => rmSync(directory, { recursive: true }));
  process.env['PATH'] = directory;
  const clock = new VirtualClock();
  const facts = watchHostFacts(clock);
  let changes = 0;
  facts.subscribe(() => changes++);
  await clock.advance(20_000);
  assert.equal(changes, 0);
  writeFileSync(join(directory, 'nats-server'), '');
  await clock.advance(20_000);
  assert.equal(changes, 1);
  await facts.stop();
});
