import { fork } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { installMachine } from './machine/hooks.ts';
import { mutations, type Mutation } from './mutations.ts';
import type { ChaosOptions, Outcome } from './raft/chaos.ts';
import { Violation } from './violation.ts';

/**
 * Plants one fault after the other and lets simulated worlds look for it, each in a process of its own: the sources
 * change as they are loaded, never on disk.
 *
 * `npm run sim:mutants -- [--only TEXT] [--worlds N]`
 */

const troubleMs = {
  core: 40_000,
  raft: 20_000,
  controlPlane: 0,
  cluster: 40_000,
  replicated: 40_000,
  agent: 0,
  data: 0,
  truth: 0,
};

interface Found {
  readonly seed: number;
  readonly tried: number;
  readonly checker: string;
}

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    /** That a fault may live through; no fault at all must live through all of them. */
    worlds: { type: 'string', default: '60' },
    plant: { type: 'string' },
  },
});
const worldsMax = Number(values.worlds);

if (values.plant === undefined) await lookForAll();
else await look(mutations[Number(values.plant)] as Mutation);

async function lookForAll(): Promise<void> {
  const beganMs = performance.now();
  const chosen = [...mutations.entries()].filter(([, { name }]) => new RegExp(values.only).test(name));
  const waiting = chosen.values();
  let found = 0;
  const lookForNext = async (): Promise<void> => {
    for (const [number, mutation] of waiting) {
      const result = await lookInProcess(number);
      if (result !== undefined) found += 1;
      console.log(describe(mutation, result));
    }
  };
  await Promise.all(Array.from({ length: availableParallelism() }, lookForNext));
  const seconds = ((performance.now() - beganMs) / 1000).toFixed(0);
  console.log(`\n${found} of ${chosen.length} mutations were detected within ${worldsMax} runs each; ${seconds} s`);
  process.exit(found === chosen.length ? 0 : 1);
}

function describe({ name, world }: Mutation, found: Found | undefined): string {
  if (found === undefined) return `${name.padEnd(66)} NOT FOUND`;
  const { seed, tried, checker } = found;
  return `${name.padEnd(66)} ${`${world} ${seed}`.padEnd(11)} ${String(tried).padStart(2)} tried  ${checker}`;
}

async function lookInProcess(number: number): Promise<Found | undefined> {
  const child = fork(fileURLToPath(import.meta.url), ['--plant', String(number), '--worlds', values.worlds]);
  return new Promise((resolve, reject) => {
    let found: Found | undefined;
    child.on('message', (message) => (found = message as Found));
    child.on('exit', (code) => {
      if (code === 0) resolve(found);
      else reject(new Error(`the search for "${mutations[number]?.name}" exited with code ${code}`));
    });
  });
}

/** Of the many lines that an assertion prints, the one that tells what was wrong first. */
function findRule(message: string): string {
  return /at [\d.]+: ([^'"`\n]*)/.exec(message)?.[1] ?? message.split('\n', 1)[0] ?? '';
}

/** In the child: the fault is in the code from here on. The search begins with the world that has found it before. */
async function look(mutation: Mutation): Promise<void> {
  installMachine([mutation]);
  const { runCoreChaos } = await import('./core/chaos.ts');
  const { runChaos } = await import('./raft/chaos.ts');
  const { runWholeChaos } = await import('./cluster/chaos.ts');
  const { runReplicatedChaos } = await import('./cluster/replicated/chaos.ts');
  const controlPlane = await import('./control-plane/chaos.ts');
  const { runCrashes } = await import('./agent/crashes.ts');
  const { runDataSafety } = await import('./control-plane/data-safety.ts');
  const { runTruth } = await import('./truth/run.ts');
  const runControlPlane = async ({ seed }: ChaosOptions): Promise<Pick<Outcome, 'violation'>> =>
    controlPlane.runChaos(seed).then(
      () => ({ violation: undefined }),
      (error: Error) => ({ violation: new Violation(findRule(error.message), error.message) }),
    );
  const runs = {
    core: runCoreChaos,
    raft: runChaos,
    controlPlane: runControlPlane,
    cluster: runWholeChaos,
    replicated: runReplicatedChaos,
    data: runDataSafety,
    truth: runTruth,
    agent: (options: ChaosOptions) => runCrashes(options, mutation.scenario),
  };
  const run = runs[mutation.world];
  const { only, seed: first = 1 } = mutation;
  const seeds = new Set([first, ...Array.from({ length: worldsMax }, (_, at) => at + 1)]);
  let tried = 0;
  for (const seed of seeds) {
    tried += 1;
    const { violation } = await run({ seed, troubleMs: troubleMs[mutation.world], ...(only && { only }) });
    if (violation === undefined) continue;
    const found: Found = { seed, tried, checker: violation.checker };
    process.send?.(found, () => process.exit(0));
    return;
  }
  process.exit(0);
}
