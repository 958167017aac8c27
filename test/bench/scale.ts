import { join, resolve } from 'node:path';
import { run as runProgram } from '../../deploy/lab/run.ts';
import { releasePrograms } from '../e2e/bundles.ts';
import { ScaleCluster } from './scale/cluster.ts';
import { Scenario, type Size } from './scale/scenario.ts';

/**
 * The whole control plane under simulated agents, beside the first release. Options override a part's size, as in
 * `scale one-service agents=100 tasks=3000 managers=1`. `baseline=none` skips the release; `programs=DIR` takes a built bundle.
 */

const project = resolve(import.meta.dirname, '../..');
const release = 'c87447e';

const presets = {
  'one-service': { agents: 500, tasks: 15_000, services: 1, managers: [1, 3], baseline: release },
  'many-services': { agents: 500, tasks: 15_000, services: 2000, managers: [1, 3], baseline: release },
  largest: { agents: 2000, tasks: 100_000, services: 2000, managers: [3], baseline: 'none' },
};

export const parts = Object.keys(presets);
export const options = ['agents', 'tasks', 'services', 'managers', 'timeout', 'heartbeat', 'baseline', 'programs'];

type Results = Map<string, number>;

export async function run(chosen: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const count = (name: string, preset: number): number => {
    const value = Number(given.get(name) ?? preset);
    if (!Number.isInteger(value) || value < 1) throw new Error(`${name} must be a positive integer`);
    return value;
  };
  if (!given.has('programs')) await runProgram(process.execPath, [join(project, 'deploy/bundle.ts')]);
  const current = resolve(given.get('programs') ?? join(project, 'dist/tallship/bin'));
  for (const [part, preset] of Object.entries(presets).filter(
    ([name]) => chosen.length === 0 || chosen.includes(name),
  )) {
    const baseline = given.get('baseline') ?? preset.baseline;
    for (const managers of new Set(preset.managers.map((number) => count('managers', number)))) {
      const size = {
        agents: count('agents', preset.agents),
        tasks: count('tasks', preset.tasks),
        services: count('services', preset.services),
        managers,
        timeout: count('timeout', 600),
        ...(given.has('heartbeat') && { heartbeat: count('heartbeat', 1) }),
      };
      console.log(
        `\n${part}: ${Object.entries(size)
          .map((entry) => entry.join('='))
          .join(' ')}`,
      );
      const own = await measure('current', current, size);
      if (baseline !== 'none') compare(own, await measure(baseline, await releasePrograms(baseline), size), baseline);
    }
  }
}

/** A system that fails keeps the results of its earlier phases. */
async function measure(name: string, programs: string, size: Size): Promise<Results> {
  const results: Results = new Map();
  const cluster = new ScaleCluster(programs, size.managers);
  const scenario = new Scenario(cluster, size, (label, value) => {
    results.set(label, value);
    console.log(`  ${name}  ${label}: ${round(value)}`);
  });
  try {
    await cluster.start();
    await scenario.run();
  } catch (error) {
    console.log(
      `  ${name}  FAILED: ${String(error)}; load: ${JSON.stringify(await cluster.load().catch(() => 'none'))}`,
    );
    if (name === 'current') process.exitCode = 1;
  } finally {
    await cluster.stop();
  }
  return results;
}

function compare(own: Results, peer: Results, baseline: string): void {
  const rows = [...own].map(([label, value]) => {
    const other = peer.get(label) ?? Number.NaN;
    return [
      label,
      { current: round(value), [baseline]: round(other), ...(other > 0 && { ratio: round(value / other) }) },
    ];
  });
  console.table(Object.fromEntries(rows));
}

function round(value: number): number {
  return Number(value.toPrecision(3));
}
