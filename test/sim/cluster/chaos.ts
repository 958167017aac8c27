import { formatCapabilities } from '../../../proto/model/cluster/format-version.ts';
import { toAppError } from '../../../proto/rpc/index.ts';
import type { ChaosOptions, Outcome } from '../raft/chaos.ts';
import { chooseFaults, type FaultName } from '../raft/faults.ts';
import { Restores } from '../raft/restores.ts';
import { Violation } from '../violation.ts';
import { overlappingBadUpdates } from './bad-updates.ts';
import type { SimulatedHost } from '../agent/host.ts';
import { disruptFencedService } from './outages.ts';
import { moveVolume } from './moves.ts';
import { checkOnTrial, trialFormats } from './trial.ts';
import {
  requestFeasibleState,
  createStatefulService,
  userActions,
  createRandomService,
  type UserAction,
} from './users.ts';
import { WholeCluster } from './whole.ts';

export type HostFault = (cluster: WholeCluster, host: SimulatedHost) => string | undefined;

export const hostFaults: readonly HostFault[] = [
  (cluster, host) => {
    if (!host.isOn) return undefined;
    const { world } = cluster.managers;
    const ms = world.between(500, 20_000);
    host.powerOff();
    world.after(ms, () => host.powerOn());
    return `${host.machine.name} loses power for ${(ms / 1000).toFixed(1)} s`;
  },
  (cluster, host) => {
    const ms = cluster.managers.world.between(500, 15_000);
    host.restart(ms);
    return `the agent of ${host.machine.name} is away for ${(ms / 1000).toFixed(1)} s`;
  },
  (cluster, host) => {
    const ms = cluster.managers.world.between(500, 20_000);
    host.cut(true);
    cluster.managers.world.after(ms, () => host.cut(false));
    return `${host.machine.name} is cut off for ${(ms / 1000).toFixed(1)} s`;
  },
  ({ managers: { world } }, host) => {
    const effects = Math.floor(world.between(0, 80));
    host.crashAfter(effects, world.chance(0.3), world.between(100, 5000));
    return `the agent of ${host.machine.name} will crash after ${effects} effects`;
  },
];

/** Every manager and host loses power at once, and they boot in random order. */
export const powerCycle: HostFault = ({ managers, hosts }) => {
  const { world } = managers;
  world.tally.add('fault powerCycle');
  for (const manager of managers.managers) {
    managers.keepDown(manager, world.between(0, 5000));
    manager.machine.powerOff();
  }
  for (const host of hosts) {
    host.powerOff();
    world.after(world.between(500, 20_000), () => host.powerOn());
  }
  return 'the whole cluster loses power';
};

const servicesAtFirst = 3;
/** Worlds from this seed on have the current format, or every third of them an upgrade on trial. */
const firstCurrentSeed = 1000;

/** Damage that only costs time here: the worlds of Raft alone have it. */
export const tooMuch: readonly FaultName[] = ['blackout', 'fullDisk', 'hangingDisk', 'rot', 'move', 'recover', 'expel'];

/** Users who want things, hosts and managers that fail; then everything heals, and must be as asked. */
export async function runWholeChaos({ seed, listener, only, troubleMs = 40_000 }: ChaosOptions): Promise<Outcome> {
  const isOnTrial = seed >= firstCurrentSeed && seed % 3 === 1;
  const format = seed >= firstCurrentSeed && { formats: isOnTrial ? trialFormats : formatCapabilities };
  const cluster = new WholeCluster({ seed, managers: 3, hosts: 4, ...format, ...(listener && { listener }) });
  const { managers } = cluster;
  const { world } = managers;
  const restores = seed % 2 === 1 ? new Restores(managers) : undefined;
  await cluster.begin();
  if (seed % 3 === 0) await disruptFencedService(cluster);
  managers.clients.start(2);
  cluster.failureRate = 0.003;
  // Pinned tasks cannot move, so most seeds stay stateless to keep exercising the rest of the scheduler.
  const hasVolumes = seed % 3 === 2;
  const create = hasVolumes ? createStatefulService : createRandomService;
  const requests = [...userActions, overlappingBadUpdates].map((one) => (one === createRandomService ? create : one));
  const faults = hasVolumes ? [...hostFaults, powerCycle] : hostFaults;
  for (let service = 0; service < servicesAtFirst; service += 1) request(cluster, create);
  const likely = chooseFaults(only, (name) => !tooMuch.includes(name) && world.chance(0.3));
  const endMs = world.nowMs + troubleMs;
  while (world.nowMs < endMs && managers.violation === undefined) {
    await managers.run(world.between(0, 3000));
    if (hasVolumes) request(cluster, moveVolume);
    const kind = world.random();
    if (kind < 0.5) request(cluster, world.pick(requests));
    else if (kind < 0.75) tell(cluster, world.pick(faults)?.(cluster, world.pick(cluster.hosts) as SimulatedHost));
    else {
      const victim = (world.chance(0.5) ? managers.leader() : undefined) ?? world.pick(managers.managers);
      tell(cluster, victim && world.pick(likely)?.(managers, victim));
    }
  }
  if (managers.violation === undefined) await settle(cluster);
  if (managers.violation === undefined && restores !== undefined) {
    // The rules follow every manager's store, so they cannot leave out one that leads alone.
    await restores.restoreOne({ mayCutOff: false });
    if (managers.violation === undefined) await settle(cluster);
  }
  if (managers.violation === undefined && isOnTrial) checkOnTrial(cluster);
  const { count } = managers.ledger;
  const tasks = cluster.hosts.reduce((sum, host) => sum + host.running().length, 0);
  const summary = `${count} transactions, ${managers.clients.answered} answers, ${tasks} tasks at the end`;
  return { violation: managers.violation, digest: world.digest, summary, tally: world.tally };
}

export function tell({ managers }: WholeCluster, text: string | undefined): void {
  if (text !== undefined) managers.world.tell('fate', text);
}

export function request(cluster: WholeCluster, one: UserAction | undefined): void {
  const { world } = cluster.managers;
  cluster.ask(async (audience) => {
    try {
      const text = await one?.(audience);
      if (text !== undefined) world.tell('users', `want ${text}`);
    } catch (error) {
      world.tell('users', `were refused: ${toAppError(error).message}`);
    }
  });
}

export async function heal(cluster: WholeCluster): Promise<void> {
  cluster.failureRate = 0;
  cluster.isHealed = true;
  for (const host of cluster.hosts) {
    host.crashAfter(Infinity, false, 0);
    host.cut(false);
    host.powerOn();
  }
  await cluster.managers.heal();
  activateAll(cluster);
}

async function settle(cluster: WholeCluster): Promise<void> {
  const { managers } = cluster;
  await heal(cluster);
  let difference = cluster.findDifference();
  for (let seconds = 0; seconds < 180 && difference !== undefined; seconds += 1) {
    cluster.ask((audience) => requestFeasibleState(audience).catch(() => undefined));
    await managers.run(1000);
    if (managers.violation !== undefined) return;
    difference = cluster.findDifference();
  }
  if (difference !== undefined) managers.report(new Violation('everything is as asked', difference));
}

function activateAll(cluster: WholeCluster): void {
  cluster.ask(async ({ store }) => {
    await store.update((tx) => {
      for (const { machine } of cluster.hosts) {
        const node = tx.get('NODE', machine.name);
        if (node !== undefined) tx.patch('NODE', node.id, { spec: { ...node.spec, availability: 'ACTIVE' } });
      }
    });
  });
}
