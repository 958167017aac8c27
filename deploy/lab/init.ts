import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Lab } from './lab-state.ts';

export function hostDirectory(lab: Lab, host: string): string {
  return join(lab.root, host);
}

/** The number of a host's PID 1 on this machine; undefined when the host is off. */
export async function initOf(lab: Lab, host: string): Promise<number | undefined> {
  const text = await readFile(join(hostDirectory(lab, host), 'init'), 'utf8').catch(() => '');
  const [pid, started] = text.trim().split(' ');
  if (pid === undefined || pid === '') return undefined;
  return (await startTime(Number(pid))) === started ? Number(pid) : undefined;
}

/** When a process began, in ticks since the machine's start: with the number it names a process for good. Undefined when it has ended. */
export async function startTime(pid: number): Promise<string | undefined> {
  const text = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => '');
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return fields[0] === 'Z' ? undefined : fields[19];
}
