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

/** All sides are measured during the same seconds. */
async function compare(own: Side, peers: readonly Side[], settleSeconds: number, seconds: number): Promise<void> {
  const sides = [own, ...peers];
  const tables = peers.map((peer) => new Results([own, peer]));
  const tasks = await Promise.all(sides.map(runningTasks));
  await sleep(settleSeconds * 1000);
  const rounds = Math.ceil(seconds / roundSecondsMax);
  for (let round = 0; round < rounds; round++) {
    const starts = sides.map((side) => ({ side, before: readCpu(side) }));
    await sleep((seconds * 1000) / rounds);
    for (const { side, before } of starts) {
      const after = readCpu(side);
      for (const [role, percent] of percentsOfCore(before, after, 'byRole'))
        for (const table of tables) table.add(side, `${role}: % of a core for each`, percent);
      const programs = percentsOfCore(before, after, 'byProgram').filter(([, percent]) => percent >= listedPercentMin);
      console.log(`${side.name}: ${programs.map(([name, percent]) => `${name} ${percent.toFixed(2)}`).join(', ')}`);
    }
  }
  for (const table of tables) table.print();
  assert.deepEqual(await Promise.all(sides.map(runningTasks)), tasks, 'tasks were replaced, so a cluster was not idle');
}

export async function run(_: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const [hostCount, encryption] = [countOption(given, 'hosts', hostCountDefault), given.get('encryption') ?? 'on'];
  if (!['on', 'off'].includes(encryption)) throw new Error('encryption must be on or off');
  if (hostCount <= managerCount) throw new Error(`hosts must be more than the ${managerCount} managers`);
  const [settleSeconds, seconds] = [countOption(given, 'settle', 120), countOption(given, 'seconds', 180)];
  const layout = { name: 'idle-cpu', hostCount, isEncrypted: encryption === 'on' };
  const release = { ...layout, name: 'idle-release', programs: await releasePrograms(baseline) };
  // The working tree comes last, so it has the least time to settle.
  return withPopulatedCluster('Swarm', layout, (swarm) =>
    withPopulatedCluster('Tallship', release, (earlier) =>
      withPopulatedCluster('Tallship', layout, (system) => {
        const peers = [
          { name: baseline, system: earlier },
          { name: 'Swarm', system: swarm },
        ];
        return compare({ name: 'working tree', system }, peers, settleSeconds, seconds);
      }),
    ),
  );
}
