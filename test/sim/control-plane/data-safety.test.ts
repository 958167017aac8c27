import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runDataSafety } from './data-safety.ts';

// This seed rolls back with data, and copies and upgrades data.
test('random commands lose no acknowledged row (seed 3)', async () => {
  assert.ifError((await runDataSafety({ seed: 3 })).violation);
});

test('random maintenance commands lose no acknowledged row', async () => {
  const { violation, tally = assert.fail() } = await runDataSafety({ seed: 7 });
  assert.ifError(violation);
  // The tally counts a refused or unfinished command under another name.
  for (const kind of ['stop-agent', 'replace-host'])
    assert.ok(tally.count(kind) > 0, `the seed completes no ${kind}, so choose another:\n${tally.toString()}`);
});
