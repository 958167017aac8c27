import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { currentPrograms } from '../e2e/bundles.ts';
import { Tally } from '../sim/tally.ts';
import { LabPlayer } from './lab-player.ts';
import { describeFault, faultKinds, generatePlan, type Fault, type FaultKind } from './plan.ts';
import { describeOutcome, play } from './play.ts';

const usage = `npm run truth -- [--seeds N] [--seed S]
  --seeds N        number of runs, with consecutive seeds; each takes about five minutes (default: 8)
  --seed S         seed of the first one (default: random)
  --labs N         labs that run in parallel (default: 1)
  --faults A,B+C   run these faults instead of random ones; a plus joins a pair
  --programs DIR   test the programs of a bundle instead of the working tree
  --verbose        print the transcripts of runs that pass, too

faults: ${faultKinds.join(', ')}`;

const { values } = parseArgs({
  options: {
    seeds: { type: 'string' },
    seed: { type: 'string', default: `${Math.floor(Math.random() * 1e6)}` },
    labs: { type: 'string', default: '1' },
    faults: { type: 'string' },
    programs: { type: 'string' },
    verbose: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
if (values.help) {
  console.log(usage);
  process.exit(0);
}
if (values.seeds !== undefined && values.faults !== undefined) throw new Error('give --seeds or --faults, not both');

function integer(name: 'seeds' | 'seed' | 'labs', min: number): number {
  const value = Number(values[name] ?? 8);
  if (!Number.isSafeInteger(value) || value < min) throw new Error(`--${name} must be an integer of at least ${min}`);
  return value;
}

function kindOf(name: string): FaultKind {
  const kind = faultKinds.find((one) => one === name);
  if (kind === undefined) throw new Error(`unknown fault ${name}; --help lists the faults`);
  return kind;
}

interface Run {
  readonly seed: number;
  readonly plan: readonly Fault[];
  /** The flags that repeat the run. */
  readonly flags: string;
}

const firstSeed = integer('seed', 0);
const runs = (values.faults?.split(',') ?? Array.from({ length: integer('seeds', 1) }, () => undefined)).map(
  (names, index): Run => {
    const seed = firstSeed + index;
    if (names === undefined) return { seed, plan: generatePlan(seed), flags: `--seed ${seed} --seeds 1` };
    const plan = names.split('+').flatMap((name) => generatePlan(seed, [kindOf(name)]));
    return { seed, plan, flags: `--seed ${seed} --faults ${names}` };
  },
);
const labs = integer('labs', 1);
const waiting = [...runs];
const tally = new Tally();
let passed = 0;
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => waiting.splice(0));

/** Plays the waiting runs on one lab, until one of them fails. */
async function playOnLab(name: string, programs: string): Promise<void> {
  const player = await LabPlayer.start(name, programs);
  try {
    for (let run = waiting.shift(); run !== undefined; run = waiting.shift()) {
      const startMs = performance.now();
      const outcome = await play(player, run.plan, tally);
      const hasPassed = outcome.findings.length === 0;
      const seconds = Math.round((performance.now() - startMs) / 1000);
      const faults = run.plan.map(describeFault).join(' and ');
      console.log(`seed ${run.seed} (${faults}): ${hasPassed ? 'passed' : 'FAILED'} in ${seconds} s`);
      if (!hasPassed || values.verbose) console.log(describeOutcome(outcome));
      passed += Number(hasPassed);
      if (hasPassed) continue;
      const logs = resolve(`dist/test-logs/truth-${run.seed}`);
      await player.saveLogs(logs);
      return console.log(`logs: ${logs}\nreplay: npm run truth -- ${run.flags}`);
    }
  } finally {
    await player.stop();
  }
}

async function playAll(programs: string, index: number): Promise<void> {
  while (waiting.length > 0) await playOnLab(`truth-${process.pid}-${index}`, programs);
}

const programs = resolve(values.programs ?? (await currentPrograms()));
const results = await Promise.allSettled(Array.from({ length: labs }, (_, index) => playAll(programs, index)));
for (const result of results) if (result.status === 'rejected') console.error(result.reason);
console.log(`\n${tally.toString()}\n${passed} of ${runs.length} runs passed`);
process.exitCode = passed === runs.length ? 0 : 1;
