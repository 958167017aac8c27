import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runDataSafety } from './data-safety.ts';

test('random commands lose no acknowledged row (the first two sequences of seed 3)', async () => {
  assert.ifError((await runDataSafety({ seed: 3 }, 2)).violation);
});
