import type { ByteStreams } from '../../../../agent/host/index.ts';
import { runRestic } from '../bucket.ts';
import { requireProcess } from '../process.ts';

export * from '../../../../agent/host/index.ts';

/** The programs and system calls that backups and restores use, on the disk of the machine that they run on. */

interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export async function run(program: string, args: readonly string[]): Promise<Ended> {
  const process = requireProcess();
  const { disk, world } = process.machine;
  const [from = '', to = ''] = args.slice(-2).map((path) => path.replace(/\/$/, ''));
  await process.perform(program, () => world.between(1, 40));
  if (program === 'sync') disk.sync(to);
  else if (program === 'rsync' || program === 'cp') disk.writeTree(to, disk.readTree(from));
  else if (program !== 'find') throw new Error(`the simulation has no program ${program}`);
  // Whether `find` sees a recent change only decides which way of reading is tried first.
  return { code: 0, stdout: program === 'find' && world.chance(0.7) ? 'changed' : '', stderr: '' };
}

export const runOrThrow = run;

/** It makes nothing durable, so the simulated disk has nothing to do. */
export async function writeBackInRanges(): Promise<void> {}

/** The simulated runtime mounts no device. */
export function unmount(): void {}

export function runStreaming(
  program: string,
  args: readonly string[],
  streams: ByteStreams,
): Promise<Omit<Ended, 'stdout'>> {
  const at = args.indexOf('restic');
  if (at === -1) throw new Error(`the simulation has no program ${program}`);
  return runRestic(args.slice(at + 1), args[at - 1] ?? '', streams);
}
