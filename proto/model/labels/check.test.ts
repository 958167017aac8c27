import assert from 'node:assert/strict';
import { test } from 'node:test';
import { relocateLabels } from './check.ts';

test('a label in both places conflicts only if its values differ in meaning', () => {
  const key = 'tallship.backup';
  const conflicts = (a: string, b: string): number => relocateLabels({ [key]: a }, { [key]: b }).conflicts.length;
  assert.deepEqual([conflicts('false', 'No'), conflicts('false', 'yes'), conflicts('true', 'maybe')], [0, 1, 1]);
});
