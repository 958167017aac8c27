import type { SimulatedHost } from '../../agent/host.ts';
import { tell, type HostFault } from '../chaos.ts';
import { outage } from './faults.ts';
import { awaitCopies, type Run } from './settle.ts';

/** In each of these, the database's own writes go on and succeed. */
const slowdowns: readonly HostFault[] = [
  ({ managers: { world } }, { faults, pool, nodeId }) => {
    const ms = world.between(20_000, 90_000);
    faults.slow('pool', () => world.between(0.3, 1) * ms);
    if (pool !== undefined) pool.delayMs = world.between(0, 2000);
    return `the pool of ${nodeId} is slow, and its test takes up to ${(ms / 1000).toFixed(0)} s`;
  },
  (_cluster, { faults, pool, nodeId }) => {
    faults.hang('pool');
    if (pool !== undefined) pool.delayMs = 100_000;
    return `the pool of ${nodeId} almost stands still`;
  },
  (_cluster, { faults, nodeId }) => {
    faults.break('pool', 'input/output error');
    return `the pool of ${nodeId} fails only its test`;
  },
  ({ managers: { world } }, { faults, nodeId }) => {
    faults.slow('disk', () => world.between(10_000, 60_000));
    return `the main disk of ${nodeId} is slow`;
  },
];

/** Slows down the disks of the owner, of another host or of all hosts, several times. Sometimes the owner then fails too. */
export async function slowDown(run: Run): Promise<void> {
  const { cluster, rules } = run;
  const { managers, hosts } = cluster;
  const { world } = managers;
  for (let round = 0; round < 2 && managers.violation === undefined; round += 1) {
    await awaitCopies(run);
    const owner = rules.current?.host;
    const owners = hosts.filter((host) => host === owner);
    const victims =
      world.pick<readonly SimulatedHost[]>([owners, owners, owners, hosts.filter((host) => host !== owner), hosts]) ??
      [];
    const slowdown = world.pick(slowdowns);
    for (const host of victims) tell(cluster, slowdown?.(cluster, host));
    world.tally.add('fault slowDisk');
    await managers.run(world.between(40_000, 80_000));
    if (owner !== undefined && world.chance(0.3)) tell(cluster, outage(cluster, owner));
    await managers.run(20_000);
    for (const { faults, pool } of hosts) {
      faults.repair();
      if (pool !== undefined) pool.delayMs = 0;
    }
  }
}
