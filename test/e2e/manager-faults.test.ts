import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeFaultsLab, run } from '../faults/run.ts';

test('no write is lost while managers are killed and cut off, and all answers make sense', async () => {
  const lab = describeFaultsLab(3, process.env['TALLSHIP_TEST_BUNDLE']);
  const outcome = await run({ lab, rounds: 2, kinds: ['kill', 'cut'], seed: 1, report: console.log });
  assert.deepEqual(outcome, { roundsFailed: 0, registersLost: 0 });
});
