import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findErrors } from './server-errors.ts';

const of = (errors: number, requests: number) => ({ errors, requests });
const lasting = { past: of(5, 30), earlier: of(9, 50), latest: of(2, 10), old: of(0, 0) };

test('few or no earlier requests do not excuse errors that last', () => {
  for (const requests of [0, 5]) assert.equal(findErrors({ ...lasting, before: of(0, requests) })?.isClear, true);
});

test('such errors stay in doubt within the first window, or if the previous release had one too', () => {
  assert.equal(findErrors({ ...lasting, past: of(0, 0), before: of(0, 5) })?.isClear, false);
  assert.equal(findErrors({ ...lasting, before: of(1, 12) })?.isClear, false);
});
