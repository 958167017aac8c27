import { setTimeout as sleep } from 'node:timers/promises';
import { openEngines } from './runtime-hosts.ts';
import { measurements } from './runtime-parts.ts';
import { formatMs, type Comparison } from './samples.ts';

/** One host with Tallship beside one with Debian's Docker, driven in turns by the same client through the same API. */

export const parts = Object.keys(measurements);

const columns = [44, 12, 14, 8, 12] as const;

function line(...cells: readonly string[]): string {
  return cells
    .map((cell, index) => (index === 0 ? cell.padEnd(columns[0]) : cell.padStart(columns[index] ?? 0)))
    .join('');
}

const ratio = (own: number, peer: number): string => `${(own / peer).toFixed(2)}x`;

function print({ name, own, peer }: Comparison): void {
  console.log(line(name, formatMs(own.ms), formatMs(peer.ms), ratio(own.ms, peer.ms), ratio(own.cpuMs, peer.cpuMs)));
}

export async function run(wanted: readonly string[]): Promise<void> {
  const engines = await openEngines();
  try {
    for (const { name, docker } of engines.all) console.log(`${name}: ${await docker.versions()}`);
    console.log(line('median', 'Tallship', 'Docker', 'ratio', 'CPU time'));
    // Both come to rest first.
    await sleep(2000);
    for (const [name, measure] of Object.entries(measurements)) {
      if (wanted.length > 0 && !wanted.includes(name)) continue;
      for (const comparison of await measure(engines)) print(comparison);
    }
  } finally {
    await engines.close();
  }
}
