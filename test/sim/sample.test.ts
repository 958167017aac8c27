import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partOf } from './sample.ts';

test('a sample has its share of the cases, and of each step of a repeated sequence', () => {
  for (const share of [1 / 3, 1 / 5]) {
    const sample = Array.from({ length: 600 }, (_, index) => index).filter((one) => partOf(one, share) === 'sample');
    assert.ok(Math.abs(sample.length - 600 * share) <= 2, `${sample.length} cases`);
    for (const period of [2, 3, 4, 5, 6]) assert.equal(new Set(sample.map((index) => index % period)).size, period);
  }
});
