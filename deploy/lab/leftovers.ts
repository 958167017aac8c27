import { existsSync } from 'node:fs';
import { readFile, readdir, readlink } from 'node:fs/promises';
import { groupDirectories, groupsBelow, processesOf } from './cgroups.ts';
import { startTime } from './init.ts';
import type { Lab } from './lab-state.ts';

/**
 * What this machine still holds of a lab: processes, control groups, mounts, folders, a line each. Namespaces, links and rules
 * live in processes and mounts and end with them; a process that stands in the lab's folder counts as well.
 */
export async function findLeftovers(lab: Lab): Promise<string[]> {
  const found: string[] = [];
  const group = `tslab-${lab.spec.name}`;
  const pids = new Set([...(await processesOf(group)), ...(await processesIn(lab.root))]);
  for (const pid of pids)
    if ((await startTime(pid)) !== undefined) found.push(`process ${pid} ${await commandOf(pid)}`);
  for (const folder of await groupDirectories(group)) {
    for (const below of await groupsBelow(folder)) found.push(`control group ${below}`);
  }
  const mounts = (await readFile('/proc/self/mountinfo', 'utf8')).split('\n');
  for (const line of mounts) if (line.includes(`${lab.root}/`)) found.push(`mount ${line}`);
  if (existsSync(lab.root)) found.push(`directory ${lab.root}`);
  return found;
}

async function processesIn(root: string): Promise<number[]> {
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
  const folders = await Promise.all(pids.map((pid) => readlink(`/proc/${pid}/cwd`).catch(() => '')));
  return pids.map(Number).filter((_, index) => `${folders[index]}/`.startsWith(`${root}/`));
}

async function commandOf(pid: number): Promise<string> {
  const text = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
  return text.replaceAll('\0', ' ').trim().slice(0, 200);
}
