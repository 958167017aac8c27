/** Updates simulated sites to good and bad releases, with the working tree's planning and an earlier release's, on the same seeds. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { releaseWatchMsDefault, extendedWatchMs } from '../../proto/model/services/release-watch.ts';
import { badCases, badCasesBehind, defaults, goodCases, goodCasesBehind, type Case } from './releases/cases.ts';
import { loadPlanner, project, unpack, type Planner } from './releases/planner.ts';
import { runTrial, type Result, type Settings } from './releases/trial.ts';
import { quantile } from './samples.ts';

/**
 * `good` and `bad` have the setting of an upgraded cluster, and so the peer's time limits. `brief` has a new cluster's. `behind` has both,
 * for an app behind the project's own proxy, which no peer judges.
 */
export const parts: readonly string[] = ['good', 'bad', 'behind', 'brief'];
/** `trials` is the number for each row, `peer` a commit or `none`, and `only` a part of the rows' names. */
export const options: readonly string[] = ['trials', 'seed', 'peer', 'only'];

const baseline = '0bbc13b6';

interface Side {
  readonly name: string;
  readonly planner: Planner;
  readonly settings?: Settings;
}

export async function run(selected: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'tallship-releases-'));
  const isSelected = (part: string): boolean => selected.length === 0 || selected.includes(part);
  try {
    const peer = given.get('peer') ?? baseline;
    const planner = await loadPlanner(project);
    const own = { name: 'Tallship', planner, settings: { watch: { watchMs: extendedWatchMs } } };
    const sides: Side[] = [own];
    if (peer !== 'none') {
      unpack(peer, directory);
      sides.push({ name: peer, planner: await loadPlanner(directory) });
    }
    const first = Number(given.get('seed') ?? 0);
    const seeds = Array.from({ length: Number(given.get('trials') ?? 40) }, (_, at) => first + at);
    const only = (all: readonly Case[]): Case[] => all.filter(({ name }) => name.includes(given.get('only') ?? ''));
    const show = (kind: string, cases: readonly Case[], compared: readonly Side[]): void => {
      if (only(cases).length === 0) return;
      console.log(`${kind} releases that failed, of ${seeds.length} in each row, and the median time of the update`);
      console.table(measure(only(cases), compared, seeds));
    };
    if (isSelected('good')) show('good', goodCases, sides);
    if (isSelected('bad')) show('bad', badCases, sides);
    const brief = { name: 'brief watch', planner, settings: { watch: { watchMs: releaseWatchMsDefault } } };
    if (isSelected('behind')) {
      console.log("behind the project's own proxy:");
      show('good', goodCasesBehind, [own, brief]);
      show('bad', badCasesBehind, [own, brief]);
    }
    if (!isSelected('brief')) return;
    show('bad', badCases, [brief]);
    console.log('the mean time of a good update with the brief watch, as a ratio to the time without visitors');
    console.table(measureDelay(brief, seeds));
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function measureDelay({ planner, settings }: Side, seeds: readonly number[]): object {
  const meanMs = (perMinute: number, replicas: number, errors: number): number => {
    const one = { name: '', perMinute: [perMinute], replicas: [replicas], old: { errors }, next: { errors } };
    return seeds.reduce((sum, seed) => sum + runTrial(planner, one, seed, settings).tookMs, 0) / seeds.length;
  };
  const columns = [0, 0.005].flatMap((errors) =>
    defaults.replicas.map((replicas) => ({ errors, replicas, aloneMs: meanMs(0, replicas, errors) })),
  );
  const row = (perMinute: number): object =>
    Object.fromEntries(
      columns.map(({ errors, replicas, aloneMs }) => [
        `${replicas} × ${100 * errors}% errors`,
        Number((meanMs(perMinute, replicas, errors) / aloneMs).toFixed(2)),
      ]),
    );
  return Object.fromEntries(defaults.perMinute.map((perMinute) => [`${perMinute} requests a minute`, row(perMinute)]));
}

function measure(cases: readonly Case[], sides: readonly Side[], seeds: readonly number[]): object {
  const results = sides.map(({ planner, settings }) =>
    cases.map((one) => seeds.map((seed) => runTrial(planner, one, seedOf(one, seed), settings))),
  );
  const row = (select: (rows: Result[][]) => Result[]): object =>
    Object.fromEntries(sides.flatMap(({ name }, at) => columnsOf(name, select(results[at] ?? []))));
  return {
    ...Object.fromEntries(cases.map(({ name }, at) => [name, row((rows) => rows[at] ?? [])])),
    [`all ${cases.length * seeds.length}`]: row((rows) => rows.flat()),
  };
}

/** Gives each row traffic of its own, which does not change when rows are added. */
function seedOf({ name }: Case, seed: number): number {
  return Buffer.from(name).reduce((hash, byte) => Math.imul(hash, 31) + byte, 0) + seed;
}

function columnsOf(name: string, results: readonly Result[]): [string, number][] {
  const times = results.map(({ tookMs }) => tookMs);
  return [
    [name, results.filter(({ hasFailed }) => hasFailed).length],
    [`${name}, s`, quantile(times, 0.5) / 1000],
  ];
}
