/**
 * `npm run bench -- [NAME [PART…] [OPTION=VALUE…]]…`: measures the project beside its peers and prints figures and ratios. Without
 * a name it runs all benches, and without parts the whole of one.
 */

interface Bench {
  readonly parts?: readonly string[];
  readonly options?: readonly string[];
  readonly run: (parts: readonly string[], options: ReadonlyMap<string, string>) => unknown;
}

const benches: Readonly<Record<string, () => Promise<Bench>>> = {
  'raft-core': () => import('./raft-core.ts'),
  raft: () => import('./raft.ts'),
  scheduler: () => import('./scheduler.ts'),
  releases: () => import('./releases.ts'),
  compose: () => import('./compose.ts'),
  cluster: () => import('./cluster.ts'),
  'scale-up': () => import('./scale-up.ts'),
  commands: () => import('./commands.ts'),
  busy: () => import('./busy.ts'),
  overload: () => import('./overload.ts'),
  'control-api': () => import('./control-api.ts'),
  memory: () => import('./memory.ts'),
  idle: () => import('./idle.ts'),
  scale: () => import('./scale.ts'),
  failover: () => import('./failover.ts'),
  'database-failover': () => import('./database-failover.ts'),
  survival: () => import('./survival.ts'),
  handover: () => import('./handover.ts'),
  flows: () => import('./flows.ts'),
  policy: () => import('./policy.ts'),
  network: () => import('./network.ts'),
  'network-scale': () => import('./network-scale.ts'),
  'port-range': () => import('./port-range.ts'),
  diagnosis: () => import('./diagnosis.ts'),
  bandwidth: () => import('./bandwidth.ts'),
  encryption: () => import('./encryption.ts'),
  'kernel-wireguard': () => import('./kernel-wireguard.ts'),
  ingress: () => import('./ingress.ts'),
  remote: () => import('./remote.ts'),
  runtime: () => import('./runtime.ts'),
  'replicated-volume': () => import('./replicated-volume.ts'),
  preview: () => import('./preview.ts'),
  checkpoint: () => import('./checkpoint.ts'),
  import: () => import('./import.ts'),
  transfer: () => import('./transfer.ts'),
  soak: () => import('./soak.ts'),
};

interface Selection {
  readonly name: string;
  readonly bench: Bench;
  readonly parts: string[];
  readonly options: Map<string, string>;
}

async function parseSelections(words: readonly string[]): Promise<Selection[]> {
  const selections: Selection[] = [];
  for (const word of words) {
    const bench = await benches[word]?.();
    const last = selections.at(-1);
    const [, option = '', value = ''] = /^(\w+)=(.*)$/.exec(word) ?? [];
    // A part may have the name of another benchmark.
    if (last?.bench.parts?.includes(word) === true) last.parts.push(word);
    else if (bench !== undefined) selections.push({ name: word, bench, parts: [], options: new Map() });
    else if (last?.bench.options?.includes(option) === true) last.options.set(option, value);
    else {
      const parts = last?.bench.parts === undefined ? '' : `; parts of ${last.name} are ${last.bench.parts.join(', ')}`;
      console.error(`unknown benchmark ${word}: choose from ${Object.keys(benches).join(', ')}${parts}`);
      process.exit(2);
    }
  }
  return selections;
}

const commandLines = process.argv.length > 2 ? [process.argv.slice(2)] : Object.keys(benches).map((name) => [name]);
for (const { name, bench, parts, options } of (await Promise.all(commandLines.map(parseSelections))).flat()) {
  console.log(`\n${name}`);
  const results = await bench.run(parts, options);
  // Small benchmarks return their results instead of printing them.
  if (Array.isArray(results)) console.table(results);
}
