import { parseArgs } from 'node:util';
import { down } from '../../deploy/lab/index.ts';
import { describeFaultsLab, run } from './run.ts';
import { kinds, type Kind } from './faults.ts';

const usage = `npm run faults -- [--managers 3|5] [--rounds N] [--kinds LIST] [--seed S]
  --managers  number of managers, one per lab host (default: 3)
  --rounds    default: 10
  --kinds     fault kinds to cycle through, from ${[...kinds, 'mixed'].join(',')} (default: all)
  --seed      seed for the fault sequence (default: random)
  --programs  directory of the bundled programs (default: the sources)
Requires root. Creates temporary network namespaces and mounts.`;

const { values } = parseArgs({
  options: {
    managers: { type: 'string', default: '3' },
    rounds: { type: 'string', default: '10' },
    kinds: { type: 'string', default: [...kinds, 'mixed'].join(',') },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 1e6)) },
    programs: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});

function isKind(word: string): word is Kind | 'mixed' {
  return word === 'mixed' || kinds.some((kind) => kind === word);
}

const chosen = values.kinds.split(',').filter(isKind);
const [managers, rounds, seed] = [values.managers, values.rounds, values.seed].map(Number);
const isSensible = (managers === 3 || managers === 5) && chosen.length > 0 && Number(rounds) > 0 && !Number.isNaN(seed);
if (values.help || !isSensible || managers === undefined || rounds === undefined || seed === undefined) {
  console.log(usage);
  process.exit(values.help ? 0 : 2);
}

const lab = describeFaultsLab(managers, values.programs);
let isInterrupted = false;
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.once(signal, () => {
    isInterrupted = true;
    void down(lab).finally(() => process.exit(130));
  });
}

try {
  const { roundsFailed, registersLost } = await run({ lab, rounds, kinds: chosen, seed, report: console.log });
  process.exitCode = roundsFailed + registersLost === 0 ? 0 : 1;
} catch (error) {
  // Whoever takes the lab away under a run makes it fail.
  if (!isInterrupted) console.error(error);
  process.exitCode = 1;
}
if (!isInterrupted) process.exit();
