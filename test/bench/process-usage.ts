import { readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { readTextIfReadable } from '../../agent/host/index.ts';
import type { System } from './two-systems.ts';

/** The host's init and the containers' own processes. Everything else counts. */
const excluded = new Set(['tini', 'sh', 'sleep', 'httpd']);
/** The unit of the times in /proc/PID/stat. */
const tickMs = 10;

export interface Usage {
  readonly name: string;
  /** In the host's own PID namespace. */
  readonly pid: string;
  readonly pssMiB: number;
  readonly anonymousMiB: number;
  readonly descriptors: number;
  /** Of the threads that are still alive. */
  readonly cpuMs: number;
}

function usageOf(directory: string): Usage[] {
  try {
    const text = readFileSync(`${directory}/smaps_rollup`, 'utf8');
    const field = (name: string): number => Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(text)?.[1]) / 1024;
    const name = readFileSync(`${directory}/comm`, 'utf8').trim();
    return [
      {
        name,
        pid: basename(directory),
        pssMiB: field('Pss'),
        anonymousMiB: field('Pss_Anon'),
        descriptors: readdirSync(`${directory}/fd`).length,
        cpuMs: readdirSync(`${directory}/task`).reduce(
          (sum, thread) => sum + Number.parseInt(readFileSync(`${directory}/task/${thread}/schedstat`, 'utf8')) / 1e6,
          0,
        ),
      },
    ];
  } catch (error) {
    // The process has exited.
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return [];
    throw error;
  }
}

export function processesOf(system: System, host: string): Usage[] {
  const proc = `${system.root(host)}/proc`;
  const pids = readdirSync(proc).filter((name) => /^\d+$/.test(name));
  return pids.flatMap((pid) => usageOf(`${proc}/${pid}`)).filter(({ name }) => !excluded.has(name));
}

/** The CPU time in user mode of a host's processes with these names, including their threads that have ended. */
export function userMsOf(system: System, host: string, names: ReadonlySet<string>): number {
  const proc = `${system.root(host)}/proc`;
  let ticks = 0;
  for (const pid of readdirSync(proc).filter((name) => /^\d+$/.test(name))) {
    const [, name = '', fields = ''] = /\((.*)\) (.*)/.exec(readTextIfReadable(`${proc}/${pid}/stat`) ?? '') ?? [];
    if (names.has(name)) ticks += Number(fields.split(' ')[11]);
  }
  return ticks * tickMs;
}

export const total = (processes: readonly Usage[], field: Exclude<keyof Usage, 'name' | 'pid'>): number =>
  processes.reduce((sum, usage) => sum + usage[field], 0);
