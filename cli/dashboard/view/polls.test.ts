import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pollFilter } from './polls.ts';

test('one failed poll does not replace a recent answer, but a second or a late failure does', () => {
  const isShown = pollFilter();
  assert.equal(isShown(true, 0), true);
  assert.deepEqual([isShown(false, 2000), isShown(true, 4000), isShown(true, 6000)], [true, false, true]);
  assert.deepEqual([isShown(false, 8000), isShown(true, 30_000)], [true, true]);
});
