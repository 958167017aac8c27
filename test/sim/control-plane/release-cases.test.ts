/** Runs a few seeds of each row of the benchmark `releases`, which measures how often the verdicts are wrong. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as orchestrator from '../../../manager/orchestrator/plan.ts';
import { RequestHistory } from '../../../manager/routes/index.ts';
import { UnansweredRequests } from '../../../proto/model/routes/unanswered.ts';
import { extendedWatchMs, releaseWatchMsDefault } from '../../../proto/model/services/release-watch.ts';
import { badCases, badCasesBehind, goodCases, goodCasesBehind, type Case } from '../../bench/releases/cases.ts';
import type { Planner } from '../../bench/releases/planner.ts';
import { runTrial, type Result } from '../../bench/releases/trial.ts';

const planner = { ...orchestrator, History: RequestHistory, UnansweredRequests } as Planner;
const run = (one: Case): Result[] => [1, 2, 3].map((seed) => runTrial(planner, one, seed));
const visited = { perMinute: [1500], ageMs: [300_000] };

for (const one of goodCases)
  test(`a good release passes: ${one.name}`, () => {
    for (const { hasFailed, text } of run(one)) assert.equal(hasFailed, false, text);
  });

for (const one of badCases)
  test(`a bad release fails or gets a warning on a site with enough visitors: ${one.name}`, () => {
    const isWarnedOf = one.next?.rejections === undefined && one.next?.unknownRejections !== undefined;
    for (const { hasFailed, text } of run({ ...one, ...visited, ...(one.ageMs && { ageMs: one.ageMs }) })) {
      assert.match(text, /\d+ of \d+ requests .* the new version/);
      assert.equal(hasFailed, !isWarnedOf, text);
    }
  });

test("releases behind the project's own proxy get the same verdicts, unless only old tasks could excuse them", () => {
  const settings = { watch: { watchMs: extendedWatchMs } };
  const failing = (cases: readonly Case[]): string[] =>
    cases.filter((one) => runTrial(planner, { ...one, ...visited }, 1, settings).hasFailed).map(({ name }) => name);
  assert.deepEqual(failing(goodCasesBehind), ['the database is down for 5 min']);
  const missed = new Set(badCasesBehind.map(({ name }) => name)).difference(new Set(failing(badCasesBehind)));
  assert.deepEqual([...missed], ['80% rejections of unknown kinds']);
});

test('the brief watch sees the requests of its whole time, whenever the periodic report is due', () => {
  const one = { name: '', next: { errors: 0.25 }, ...visited };
  const settings = { watch: { watchMs: releaseWatchMsDefault } };
  for (let seed = 0; seed < 20; seed++) assert.ok(runTrial(planner, one, seed, settings).hasFailed, `seed ${seed}`);
});

test('a release that is only slower passes with a warning', () => {
  for (const { hasFailed, text } of run({ name: '', next: { long: { share: 0.5, takesMs: 3000 } }, ...visited }))
    assert.deepEqual([hasFailed, /took longer than .* was accepted/.test(text)], [false, true], text);
});

test('an update does not wait for requests that will not come', () => {
  const timesOf = (perMinute: number): number[] =>
    run({ name: '', perMinute: [perMinute], replicas: [1], ageMs: [1800_000] }).map(({ tookMs }) => tookMs);
  assert.deepEqual(timesOf(0.1), timesOf(0));
});
