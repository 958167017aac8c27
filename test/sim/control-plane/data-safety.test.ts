import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runDataSafety } from './data-safety.ts';

// This seed rolls back with data, and copies and upgrades data.
test('random commands lose no acknowledged row (seed 3)', async () => {
  assert.ifError((await runDataSafety({ seed: 3 })).violation);
});
