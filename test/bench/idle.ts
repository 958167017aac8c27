import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { hostNames } from '../../deploy/lab/index.ts';
import { releasePrograms } from '../e2e/bundles.ts';
import { usedCpuMs } from './bench-hosts.ts';
import { countOption, Results } from './comparison.ts';
import { hostCountDefault, withPopulatedCluster } from './populated-cluster.ts';
import { processesOf } from './process-usage.ts';
import type { System } from './two-systems.ts';

/** The CPU that a cluster uses while it has no requests and no commands, beside an earlier release and Docker Swarm. */

export const options: readonly string[] = ['hosts', 'seconds', 'settle', 'encryption'];

interface Side {
  readonly name: string;
  readonly system: System;
}

/** CPU time in milliseconds, as the mean over a row's hosts. */
interface Reading {
  readonly atMs: number;
  readonly byRole: Map<string, number>;
  readonly byProgram: Map<string, number>;
}

const baseline = '105f4fcf';
const managerCount = 3;
/** A full round includes every job that runs at least once a minute. */
const roundSecondsMax = 60;
const listedPercentMin = 0.005;

function readCpu({ system }: Side): Reading {
  const hosts = hostNames(system.lab.spec);
  const [byRole, byProgram] = [new Map([['all hosts', system.cpuMs() / hosts.length]]), new Map<string, number>()];
  const roles = { worker: hosts.slice(managerCount), manager: hosts.slice(0, managerCount) };
  for (const [role, members] of Object.entries(roles)) {
    const add = (rows: Map<string, number>, row: string, cpuMs: number): unknown =>
      rows.set(row, (rows.get(row) ?? 0) + cpuMs / members.length);
    for (const host of members) {
      add(byRole, role, usedCpuMs(system.root(host)));
      for (const { name, cpuMs } of processesOf(system, host)) add(byProgram, `${role}'s ${name}`, cpuMs);
    }
  }
  return { atMs: performance.now(), byRole, byProgram };
}

function percentsOfCore(before: Reading, after: Reading, rows: 'byRole' | 'byProgram'): [string, number][] {
  const share = (cpuMs: number): number => (100 * cpuMs) / (after.atMs - before.atMs);
  return [...after[rows]].map(([row, cpuMs]) => [row, share(cpuMs - (before[rows].get(row) ?? 0))]);
}

async function runningTasks({ system }: Side): Promise<string[]> {
  const tasks = await system.api('h1').call<{ ID: string; Status: { State: string } }[]>('GET', '/tasks');
  return tasks.flatMap(({ ID, Status }) => (Status.State === 'running' ? ID : [])).toSorted();
}

/** The percent of a core for each host, by role and round. */
async function measure(side: Side, settleSeconds: number, seconds: number): Promise<[string, number][]> {
  const tasks = await runningTasks(side);
  await sleep(settleSeconds * 1000);
  const rounds = Math.ceil(seconds / roundSecondsMax);
  const samples: [string, number][] = [];
  for (let round = 0; round < rounds; round++) {
    const before = readCpu(side);
    await sleep((seconds * 1000) / rounds);
    const after = readCpu(side);
    samples.push(...percentsOfCore(before, after, 'byRole'));
    const programs = percentsOfCore(before, after, 'byProgram').filter(([, percent]) => percent >= listedPercentMin);
    console.log(`${side.name}: ${programs.map(([name, percent]) => `${name} ${percent.toFixed(2)}`).join(', ')}`);
  }
  assert.deepEqual(await runningTasks(side), tasks, `tasks were replaced, so ${side.name} was not idle`);
  return samples;
}

export async function run(_: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const [hostCount, encryption] = [countOption(given, 'hosts', hostCountDefault), given.get('encryption') ?? 'on'];
  if (!['on', 'off'].includes(encryption)) throw new Error('encryption must be on or off');
  if (hostCount <= managerCount) throw new Error(`hosts must be more than the ${managerCount} managers`);
  const [settleSeconds, seconds] = [countOption(given, 'settle', 120), countOption(given, 'seconds', 180)];
  const layout = { name: 'idle-cpu', hostCount, isEncrypted: encryption === 'on' };
  const release = { ...layout, name: 'idle-release', programs: await releasePrograms(baseline) };
  // One cluster at a time: three together overload a small machine.
  const alone = (name: string, kind: System['name'], own: typeof layout) =>
    withPopulatedCluster(kind, own, async (system) => ({
      name,
      samples: await measure({ name, system }, settleSeconds, seconds),
    }));
  const own = await alone('working tree', 'Tallship', layout);
  for (const start of [() => alone(baseline, 'Tallship', release), () => alone('Swarm', 'Swarm', layout)]) {
    const sides = [own, await start()];
    const table = new Results(sides);
    for (const side of sides)
      for (const [role, percent] of side.samples) table.add(side, `${role}: % of a core for each`, percent);
    table.print();
  }
}
