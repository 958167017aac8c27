import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describeLab, down, exec, initOf, loadLab, up, waitForAgent, type Lab } from '../../deploy/lab/index.ts';

export const agentSocket = '/run/tallship/agent.sock';
const asService = resolve(import.meta.dirname, '../../deploy/lab/as-service');

let bundle = process.env['TALLSHIP_TEST_BUNDLE'];

/** The directory of the programs as they are installed. Builds them once, unless TALLSHIP_TEST_BUNDLE names it. */
export function bundleDirectory(): string {
  const project = resolve(import.meta.dirname, '../..');
  if (bundle === undefined) execFileSync(process.execPath, [join(project, 'deploy/bundle.ts')]);
  return (bundle ??= join(project, 'dist/tallship/bin'));
}

/** Boots hosts that run nothing yet. Replaces the lab of an interrupted run. */
export async function bootHosts(name: string, hostCount: number, programs: string = bundleDirectory()): Promise<Lab> {
  const old = await loadLab(name).catch(() => undefined);
  if (old !== undefined) await down(old);
  const lab = describeLab({ name, hostCount, managerCount: 0, programs }, undefined);
  await up(lab, 'bare');
  return lab;
}

export async function startAgent(lab: Lab, host: string): Promise<void> {
  await exec(lab, host, ['sh', '-c', 'setsid "$0" tsagent >/run/agent.log 2>&1 </dev/null &', asService]);
  await waitForAgent(lab, host);
}

/** Where this machine sees a host's files, including its sockets, /proc and cgroups. */
export async function rootOf(lab: Lab, host: string): Promise<string> {
  return `/proc/${await initOf(lab, host)}/root`;
}

/** The CPU time of all processes that a host has run. */
export function usedCpuMs(root: string): number {
  const legacy = `${root}/sys/fs/cgroup/cpuacct/cpuacct.usage`;
  if (existsSync(legacy)) return Number(readFileSync(legacy, 'utf8')) / 1e6;
  return Number(/^usage_usec (\d+)/m.exec(readFileSync(`${root}/sys/fs/cgroup/cpu.stat`, 'utf8'))?.[1]) / 1e3;
}
