import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { partOf, type Part } from '../sample.ts';
import { crashEverywhere } from './crashes.ts';
import { scenarios, type Scenario } from './scenarios.ts';

export const seed = 1;

/** Runs one part of a scenario's crashes. The sample of the move is larger, because a fault there loses data. */
export async function expectInvariants(t: TestContext, scenario: Scenario, part: Part): Promise<void> {
  const share = scenario === scenarios['a volume and a directory are moved'] ? 1 / 15 : 1 / 50;
  const isWanted = (index: number): boolean => partOf(index, share) === part;
  const { violation, points } = await crashEverywhere(scenario, seed, { isWanted });
  t.diagnostic(`${points.length} crash points`);
  const replay = `replay it with: npm run sim -- --world agent --seed ${seed} --trace`;
  assert.equal(violation && `${violation.checker}: ${violation.message}; ${replay}`, undefined);
}
