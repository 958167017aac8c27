import { parseArgs } from 'node:util';
import { installMachine } from './machine/hooks.ts';

const usage = `npm run sim -- [--seed N] [--minutes M] [--trace]
  --seed N      seed of the first run (default: random)
  --world W     core: the Raft state machine; raft: Raft with disk and network; cluster: full managers and agents;
                replicated: the same with replicated volumes, failovers, backups and restores;
                agent: an agent crash at every step of a task's life; data: random user commands on four databases;
                kept: random releases, rollbacks and faults of several stacks on small disks;
                truth: random faults, judged by what the list of problems says of them (default: all)
  --minutes M   keep running consecutive seeds for this long (default: one seed)
  --trouble S   simulated seconds of fault injection per run (default: 40)
  --trace       print every event`;

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    minutes: { type: 'string' },
    world: { type: 'string' },
    trouble: { type: 'string', default: '40' },
    trace: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
if (values.help) {
  console.log(usage);
  process.exit(0);
}

installMachine();
const { runCoreChaos } = await import('./core/chaos.ts');
const { runChaos } = await import('./raft/chaos.ts');
const { runWholeChaos } = await import('./cluster/chaos.ts');
const { runReplicatedChaos } = await import('./cluster/replicated/chaos.ts');
const { runCrashes } = await import('./agent/crashes.ts');
const { runDataSafety } = await import('./control-plane/data-safety.ts');
const { runKeptData } = await import('./kept/run.ts');
const { runTruth } = await import('./truth/run.ts');
const { printer } = await import('./story.ts');
const { Tally } = await import('./tally.ts');

const first = Number(values.seed ?? Math.floor(Math.random() * 1e6));
const endMs = performance.now() + Number(values.minutes ?? 0) * 60_000;
let seed = first;
const total = new Tally();
const kinds = {
  core: runCoreChaos,
  raft: runChaos,
  cluster: runWholeChaos,
  replicated: runReplicatedChaos,
  agent: runCrashes,
  data: runDataSafety,
  kept: runKeptData,
  truth: runTruth,
};
const chosen = Object.entries(kinds).filter(([name]) => values.world === undefined || values.world === name);
if (chosen.length === 0) throw new Error(`unknown world "${values.world}": see --help`);

do {
  for (const [name, run] of chosen) {
    const troubleMs = Number(values.trouble) * 1000;
    const { violation, digest, summary, tally } = await run({ seed, listener: printer(values.trace), troubleMs });
    if (violation !== undefined) {
      console.log(`${name} ${seed}: invariant "${violation.checker}" violated: ${violation.message}`);
      console.log(`replay it with: npm run sim -- --world ${name} --seed ${seed} --trouble ${values.trouble} --trace`);
      process.exit(1);
    }
    if (tally !== undefined) total.addAll(tally);
    console.log(`${name} ${seed}: passed; ${summary}; ${digest}`);
  }
  seed += 1;
} while (performance.now() < endMs);
console.log(`\ninjected faults:\n${total.toString()}`);
process.exit(0);
