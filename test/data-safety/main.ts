import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { currentPrograms, releasePrograms } from '../e2e/bundles.ts';
import { Tally } from '../sim/tally.ts';
import { generateSequence } from './commands.ts';
import { LabPlayer } from './lab-player.ts';
import { rowCountOf } from './ledger.ts';
import { describeOutcome, play } from './play.ts';

const usage = `npm run data-safety -- [--sequences N] [--seed S]
  --sequences N     number of sequences, with consecutive seeds (default: 10)
  --seed S          seed of the first one (default: random)
  --labs N          labs that run in parallel, each with its own range of seeds (default: 1)
  --managers N      1 or 3: the managers with which every sequence starts (default: 3)
  --release COMMIT  test that commit instead of the working tree
  --programs DIR    test the programs of a bundle instead
  --basic           leave out replication and backups, as --release does
  --verbose         print the commands of sequences that pass, too`;

const { values } = parseArgs({
  options: {
    sequences: { type: 'string', default: '10' },
    seed: { type: 'string', default: `${Math.floor(Math.random() * 1e6)}` },
    labs: { type: 'string', default: '1' },
    managers: { type: 'string', default: '3' },
    release: { type: 'string' },
    programs: { type: 'string' },
    basic: { type: 'boolean', default: false },
    verbose: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
if (values.help) {
  console.log(usage);
  process.exit(0);
}

function integer(name: 'sequences' | 'seed' | 'labs', min: number): number {
  const value = Number(values[name]);
  if (!Number.isSafeInteger(value) || value < min) throw new Error(`--${name} must be an integer of at least ${min}`);
  return value;
}

const [sequences, firstSeed, labs] = [integer('sequences', 1), integer('seed', 0), integer('labs', 1)];
const managerCount = Number(values.managers);
if (managerCount !== 1 && managerCount !== 3) throw new Error('--managers must be 1 or 3');
if (values.release !== undefined && values.programs !== undefined)
  throw new Error('give --release or --programs, not both');
const replayFlags = process.argv.join(' ').match(/--(release|programs|managers)[ =]\S+|--basic/g) ?? [];
const repertoire = values.basic || values.release !== undefined ? 'basic' : 'all';
const tally = new Tally();
const totals = { passed: 0, failed: 0, rows: 0 };
let isInterrupted = false;
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => (isInterrupted = true));

/** Plays seeds on one lab, each from the state that the previous one left. Stops at a failure, and returns the next seed. */
async function playOnLab(programs: string, first: number, end: number): Promise<number> {
  const player = await LabPlayer.start(`data-${process.pid}-${first}`, {
    seed: first,
    repertoire,
    managerCount,
    programs,
  });
  try {
    for (let seed = first; seed < end; seed += 1) {
      if (isInterrupted) break;
      const startMs = performance.now();
      const outcome = await play(player, generateSequence(seed, repertoire), tally);
      const hasPassed = outcome.problems.length === 0;
      totals[hasPassed ? 'passed' : 'failed'] += 1;
      console.log(
        `seed ${seed}: ${hasPassed ? 'passed' : 'FAILED'} in ${Math.round((performance.now() - startMs) / 1000)} s`,
      );
      if (!hasPassed || values.verbose) console.log(describeOutcome(outcome));
      if (hasPassed) continue;
      const logs = resolve(`dist/test-logs/data-safety-${seed}`);
      await player.saveLogs(logs);
      console.log(
        `logs: ${logs}\nreplay: npm run data-safety -- --seed ${first} --sequences ${seed - first + 1} ${replayFlags.join(' ')}`,
      );
      return seed + 1;
    }
    return end;
  } finally {
    totals.rows += rowCountOf(player.ledgers);
    await player.stop();
  }
}

async function playRange(programs: string, index: number): Promise<void> {
  const boundary = (at: number): number => firstSeed + Math.floor((sequences * at) / labs);
  const end = boundary(index + 1);
  for (let seed = boundary(index); seed < end;) seed = isInterrupted ? end : await playOnLab(programs, seed, end);
}

const programs = resolve(
  values.programs ?? (await (values.release === undefined ? currentPrograms() : releasePrograms(values.release))),
);
const results = await Promise.allSettled(Array.from({ length: labs }, (_, index) => playRange(programs, index)));
for (const result of results) if (result.status === 'rejected') console.error(result.reason);
console.log(`\ncommands:\n${tally.toString()}`);
console.log(
  `${totals.passed} of ${sequences} sequences passed, ${totals.failed} failed; ${totals.rows} rows acknowledged`,
);
process.exitCode = totals.passed === sequences ? 0 : 1;
