/** The faults under which standby nodes renew leases, and the leader has to revoke them. */
import { clockRateMax } from '../../../../proto/model/cluster/outage.ts';
import { formatCapabilities } from '../../../../proto/model/cluster/format-version.ts';
import type { SimulatedHost } from '../../agent/host.ts';
import { hostFaults, tell, type HostFault } from '../chaos.ts';
import type { WholeCluster } from '../whole.ts';

/** Gives the hosts clocks that differ by as much as leases allow. In every fourth world, one host runs the previous release. */
export function varyHosts({ hosts, managers: { world } }: WholeCluster, seed: number): void {
  for (const { machine } of hosts) machine.clockRate = world.pick([1, 1 / clockRateMax]) ?? 1;
  const older = seed % 4 === 2 ? world.pick(hosts) : undefined;
  if (older !== undefined) older.capabilities = older.capabilities.filter((one) => one !== formatCapabilities.at(-1));
}

function secondsOf(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

function loseManagers({ managers: { world } }: WholeCluster, host: SimulatedHost, ms: number): void {
  host.cutFromManagers(true);
  world.after(ms, () => host.cutFromManagers(false));
}

/** The other hosts fail around the time at which the leader revokes the owner's lease. */
const ownerLosesManagers: HostFault = (cluster, owner) => {
  const { world } = cluster.managers;
  const ms = world.between(5000, 45_000);
  loseManagers(cluster, owner, ms);
  for (const host of cluster.hosts.filter((other) => other !== owner && world.chance(0.5))) {
    const fault = world.pick([restartAtOnce, restartAtOnce, pause, ...hostFaults]);
    world.after(world.between(8000, 25_000), () => cluster.isHealed || tell(cluster, fault?.(cluster, host)));
  }
  return `${owner.nodeId} reaches no manager for ${secondsOf(ms)}`;
};

const hostsLoseManagers: HostFault = (cluster, owner) => {
  const { world } = cluster.managers;
  const hosts = cluster.hosts.filter((host) => host === owner || world.chance(0.7));
  for (const host of hosts) loseManagers(cluster, host, world.between(5000, 45_000));
  return `${hosts.map(({ nodeId }) => nodeId).join(' and ')} reach no manager for a while`;
};

const loseQuorum: HostFault = ({ managers }) => {
  const { world } = managers;
  const ms = world.between(5000, 40_000);
  const survivor = world.pick(managers.managers);
  for (const manager of managers.managers.filter((one) => one !== survivor)) {
    managers.keepDown(manager, ms);
    manager.machine.powerOff();
  }
  world.tally.add('fault lostQuorum');
  return `the quorum is lost for ${secondsOf(ms)}`;
};

const pause: HostFault = ({ managers: { world } }, host) => {
  const ms = world.between(1000, 20_000);
  host.pause(ms);
  return `the agent of ${host.nodeId} is paused for ${secondsOf(ms)}`;
};

const restartAtOnce: HostFault = ({ managers: { world } }, host) => {
  host.restart(world.between(100, 1000));
  return `the agent of ${host.nodeId} restarts`;
};

/** Delays renewals between the hosts, so that an answer can arrive after the lease has expired. */
const slowLines: HostFault = ({ hosts, managers: { world, network } }, owner) => {
  const ms = world.between(5000, 30_000);
  for (const { machine } of hosts) {
    const { delayMs } = network.line(machine, owner.machine);
    delayMs.high = world.between(500, 4000);
    world.after(ms, () => (delayMs.high = 1));
  }
  return `the other hosts answer ${owner.nodeId} slowly for ${secondsOf(ms)}`;
};

/** Each of them takes the owner. */
export const renewalFaults: readonly HostFault[] = [
  ownerLosesManagers,
  ownerLosesManagers,
  ownerLosesManagers,
  hostsLoseManagers,
  hostsLoseManagers,
  loseQuorum,
  pause,
  restartAtOnce,
  slowLines,
];
