import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runDataSafety } from './data-safety.ts';

for (const seed of [4, 11]) {
  test(`random commands lose no acknowledged row (seed ${seed})`, async () => {
    assert.ifError((await runDataSafety({ seed })).violation);
  });
}
