import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeFault, generatePlan } from '../../truth/plan.ts';
import { runTruth } from './run.ts';

// Each of these seeds has found a fault in the list or its advice.
for (const seed of [11, 12, 35, 40, 135, 145, 149, 8051, 9139]) {
  test(`the list tells the truth about ${generatePlan(seed).map(describeFault).join(' and ')} (seed ${seed})`, async () => {
    assert.ifError((await runTruth({ seed })).violation);
  });
}
