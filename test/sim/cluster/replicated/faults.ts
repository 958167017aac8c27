import type { SimulatedHost } from '../../agent/host.ts';
import { Bucket } from '../../machine/bucket.ts';
import { chooseFaults } from '../../raft/faults.ts';
import { hostFaults, tell, type HostFault } from '../chaos.ts';
import { fenceLeaseMs } from './users.ts';

/** Effects of the agent around which little time passes, and much can go wrong. */
const delicate = [
  /\.swap/,
  /^rename/,
  /^exchange/,
  /^receive/,
  /^send/,
  /^create subvolume/,
  /replica\.json/,
  /\/restores\//,
  /^restic restore/,
  /^stop/,
  /^start/,
];

/** Long enough for a failover, or almost. */
export const outage: HostFault = ({ managers: { world } }, host) => {
  const ms = world.between(1, 3.5) * fenceLeaseMs;
  const kind = world.pick(['has no power', 'has no power', 'has no agent', 'is cut off']);
  if (kind === 'has no power') host.powerOff(ms);
  else if (kind === 'has no agent') host.restart(ms);
  else {
    host.cut(true);
    world.after(ms, () => host.cut(false));
  }
  world.tally.add('fault outage');
  return `${host.nodeId} ${kind} for ${(ms / 1000).toFixed(1)} s`;
};

/** The standbys get nothing for a while, and then the owner fails. */
export const outageWithOldCopy: HostFault = (cluster, host) => {
  const { world } = cluster.managers;
  const ms = world.between(5000, 20_000);
  for (const { pool } of cluster.hosts.filter((other) => other !== host)) pool?.fill(ms + 3000);
  world.after(ms, () => tell(cluster, cluster.isHealed ? undefined : outage(cluster, host)));
  return `the other pools are full, and ${host.nodeId} will fail in ${(ms / 1000).toFixed(1)} s`;
};

const blink: HostFault = ({ managers: { world } }, host) => {
  host.powerOff(world.between(100, 1500));
  return `${host.nodeId} reboots`;
};

const leaderFaults = chooseFaults(['kill', 'isolate', 'pause'], () => true);

const loseLeader: HostFault = ({ managers }) => {
  const leader = managers.leader();
  return leader && managers.world.pick(leaderFaults)?.(managers, leader);
};

/** Waits for a delicate effect on any host, and then strikes that host, another one, or the leader. */
const ambush: HostFault = (cluster) => {
  const { world } = cluster.managers;
  const pattern = world.pick(delicate) ?? /^/;
  const strike = (near: SimulatedHost): void => {
    const host = world.chance(0.7) ? near : (world.pick(cluster.hosts) ?? near);
    world.tally.add('fault ambush');
    tell(cluster, world.pick([blink, blink, outage, loseLeader, loseLeader, ...hostFaults])?.(cluster, host));
  };
  let isOver = false;
  for (const host of cluster.hosts) {
    const { onEffect } = host;
    host.onEffect = (phase, effect) => {
      onEffect?.(phase, effect);
      if (isOver || phase === 'before' || !pattern.test(effect)) return;
      isOver = true;
      world.after(world.random() ** 3 * 300, () => cluster.isHealed || strike(host));
    };
  }
  return `a fault waits for ${pattern.source}`;
};

const fillPool: HostFault = ({ managers: { world } }, host) => {
  const ms = world.between(1000, 20_000);
  host.pool?.fill(ms);
  world.tally.add('fault fullPool');
  return `the pool of ${host.nodeId} is full for ${(ms / 1000).toFixed(1)} s`;
};

const cutStream: HostFault = (_cluster, { pool, nodeId }) => {
  if (pool !== undefined) pool.cutsNextStream = true;
  return `the next stream from ${nodeId} will end early`;
};

const loseBucket: HostFault = ({ managers: { world } }) => {
  const bucket = Bucket.of(world);
  bucket.isDown = true;
  world.after(world.between(100, 3000), () => (bucket.isDown = false));
  return 'the bucket is down';
};

export const storageFaults: readonly HostFault[] = [
  ambush,
  ambush,
  ambush,
  ambush,
  blink,
  fillPool,
  cutStream,
  loseBucket,
];
