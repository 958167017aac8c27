import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runDataSafety } from './data-safety.ts';

// Seed 3 rolls back with data, and copies and upgrades data. In seed 23, a cluster restore leaves one volume of a replication group
// unverified, with its owner among its standbys. In the last one, a cluster restore leaves the copy of a former owner unrecorded, and the
// service is then scaled.
for (const seed of [1, 3, 4, 11, 23, 283_880]) {
  test(`random commands lose no acknowledged row (seed ${seed})`, async () => {
    assert.ifError((await runDataSafety({ seed })).violation);
  });
}

test('random maintenance commands lose no acknowledged row', async () => {
  const { violation, tally = assert.fail() } = await runDataSafety({ seed: 7 });
  assert.ifError(violation);
  // The tally counts a refused or unfinished command under another name.
  for (const kind of ['stop-agent', 'replace-host'])
    assert.ok(tally.count(kind) > 0, `the seed completes no ${kind}, so choose another:\n${tally.toString()}`);
});
