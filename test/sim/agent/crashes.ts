import { SimulatedCluster } from '../control-plane/cluster.ts';
import type { Listener } from '../machine/world.ts';
import type { ChaosOptions, Outcome } from '../raft/chaos.ts';
import { Tally } from '../tally.ts';
import { Violation } from '../violation.ts';
import { scenarios, type Scenario } from './scenarios.ts';
import { Scene } from './scene.ts';

/** The killed agent is back before the leader misses it. The host that lost power is not. */
const awayMs = { kill: 300, 'power failure': 7000 };
/** The new agent first has to act on its own records, without a leader. */
const offlineMs = 800;

interface Crash {
  /** Index into the scenario's crash points. */
  readonly point: number;
  readonly kind: keyof typeof awayMs;
}

export interface Run {
  /** The moments before and after each effect of an agent, in order. */
  readonly points: readonly string[];
  readonly violation: Violation | undefined;
  readonly digest: string;
}

export async function runScenario(scenario: Scenario, seed: number, crash?: Crash, listener?: Listener): Promise<Run> {
  const cluster = await SimulatedCluster.start({ seed, nodes: scenario.nodes, listener });
  const points: string[] = [];
  for (const host of cluster.agents) {
    host.onEffect = (phase, effect) => {
      if (points.push(`${host.nodeId} ${phase} ${effect}`) - 1 !== crash?.point) return;
      cluster.world.tell('fate', `${crash.kind} of ${points.at(-1)}`);
      const downMs = awayMs[crash.kind];
      if (crash.kind === 'kill') host.restart(downMs);
      else host.powerOff(downMs);
      cluster.world.after(downMs, () => host.cut(true));
      cluster.world.after(downMs + offlineMs, () => host.cut(false));
    };
  }
  const scene = new Scene(cluster);
  let violation: Violation | undefined;
  try {
    await scenario.run(scene);
    await scene.remove();
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    violation = error;
  }
  violation = cluster.violations[0] ?? violation;
  await cluster.abdicate();
  return { points, violation, digest: cluster.world.digest };
}

interface SweepOptions {
  readonly listener?: Listener | undefined;
  /** Selects crashes by their position in the sweep. By default, all are run. */
  readonly isWanted?: (index: number) => boolean;
}

/** Runs the scenario once to list its crash points, and then once for each point and kind of crash, until one fails. */
export async function crashEverywhere(
  scenario: Scenario,
  seed: number,
  { listener, isWanted = () => true }: SweepOptions,
): Promise<Run> {
  const reference = await runScenario(scenario, seed, undefined, listener);
  if (reference.violation !== undefined) return reference;
  let index = 0;
  for (const [point, name] of reference.points.entries()) {
    for (const kind of ['kill', 'power failure'] as const) {
      if (!isWanted(index++)) continue;
      const { points, violation } = await runScenario(scenario, seed, { point, kind });
      if (points[point] !== name) throw new Error(`seed ${seed} is not deterministic: ${points[point]} is not ${name}`);
      if (violation === undefined) continue;
      if (listener !== undefined) await runScenario(scenario, seed, { point, kind }, listener);
      return { ...reference, violation: new Violation(violation.checker, `${kind} of ${name}: ${violation.message}`) };
    }
  }
  return reference;
}

export async function runCrashes({ seed, listener }: ChaosOptions, only?: keyof typeof scenarios): Promise<Outcome> {
  const tally = new Tally();
  const runs: Run[] = [];
  for (const scenario of only === undefined ? Object.values(scenarios) : [scenarios[only]]) {
    if (runs.at(-1)?.violation === undefined) runs.push(await crashEverywhere(scenario, seed, { listener }));
  }
  const points = runs.flatMap((run) => run.points);
  for (const point of points) tally.add(`crash point ${point.split(' ', 3).slice(1).join(' ')}`);
  const { violation, digest = '' } = { ...runs.at(-1) };
  return { violation, digest, summary: `${points.length} crash points`, tally };
}
