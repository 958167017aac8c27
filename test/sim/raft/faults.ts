import type { Line } from '../machine/network.ts';
import type { ManagerCluster } from './cluster.ts';
import type { Manager } from './manager.ts';

/** Injects a fault and describes it, or returns `undefined` if it does not apply now. */
export type Fault = (cluster: ManagerCluster, victim: Manager) => string | undefined;

/** Mostly short, sometimes long enough for elections and snapshots. */
function duration({ world }: ManagerCluster): number {
  return world.chance(0.7) ? world.between(50, 2500) : world.between(2500, 12_000);
}

function seconds(durationMs: number): string {
  return `for ${(durationMs / 1000).toFixed(1)} s`;
}

function stop(cluster: ManagerCluster, victim: Manager, how: 'kill' | 'powerOff'): string | undefined {
  if (!victim.isRunning) return undefined;
  const ms = duration(cluster);
  cluster.keepDown(victim, ms);
  victim.machine[how]();
  return `${victim.machine.name} ${how === 'kill' ? 'is killed' : 'loses power'} ${seconds(ms)}`;
}

function cut(cluster: ManagerCluster, lines: readonly Line[]): number {
  const ms = duration(cluster);
  for (const line of lines) line.isCut = true;
  cluster.world.after(ms, () => {
    for (const line of lines) line.isCut = false;
  });
  return ms;
}

/** All links between the two groups, in both directions. */
function linesBetween({ network }: ManagerCluster, some: readonly Manager[], others: readonly Manager[]): Line[] {
  return some.flatMap((a) =>
    others.flatMap((b) => [network.line(a.machine, b.machine), network.line(b.machine, a.machine)]),
  );
}

function others(cluster: ManagerCluster, victim: Manager): Manager[] {
  return cluster.managers.filter((manager) => manager !== victim);
}

/** Sends a request to the leader and ignores the result. */
function ask(
  { world }: ManagerCluster,
  manager: Manager | undefined,
  action: (manager: Manager) => Promise<unknown>,
): boolean {
  if (manager?.process === undefined) return false;
  world.after(0, () => void action(manager).catch(() => undefined), manager.process);
  return true;
}

/** Starts many writes without awaiting them, some larger than a log segment. */
function writeLonely(cluster: ManagerCluster, leader: Manager): void {
  const { world } = cluster;
  ask(cluster, leader, async ({ program }) => {
    const count = Math.floor(world.between(0, 30));
    const bytes = world.chance(0.2) ? 10_000 : 0;
    const write = async (): Promise<void> => program?.registers.write('lone', String(world.random()).padEnd(bytes));
    await Promise.all(Array.from({ length: count }, write));
  });
}

export const faults = {
  kill: (cluster, victim) => stop(cluster, victim, 'kill'),

  powerOff: (cluster, victim) => stop(cluster, victim, 'powerOff'),

  /** A graceful restart. The process stays alive briefly, to detect leaked handles and background work. */
  retire(cluster, victim) {
    const { process, program } = victim;
    if (process === undefined || program === undefined) return undefined;
    const { raftId } = program.raft;
    const ms = duration(cluster);
    const end = (): void => {
      cluster.retired.delete(raftId);
      if (!process.isAlive) return;
      cluster.checkAnswers(process);
      cluster.keepDown(victim, ms);
      victim.machine.kill();
    };
    const asked = ask(cluster, victim, async () => {
      await program.raft.stop();
      cluster.retired.add(raftId);
      cluster.world.after(500, end);
      process.onEnd.add(() => cluster.retired.delete(raftId));
    });
    return asked ? `${victim.machine.name} is stopped gracefully ${seconds(ms)}` : undefined;
  },

  /** One power line for all. */
  blackout(cluster) {
    // Kept rare, because a blackout exercises nothing else.
    if (cluster.world.chance(0.7)) return undefined;
    for (const manager of cluster.managers) {
      cluster.keepDown(manager, cluster.world.between(0, 1500));
      manager.machine.powerOff();
    }
    return 'all managers lose power';
  },

  dieAtWork({ world }, victim) {
    if (!victim.isRunning) return undefined;
    const effects = Math.floor(world.between(0, 60));
    victim.machine.fallAfter(effects, world.chance(0.7));
    return `${victim.machine.name} will crash after ${effects} more effects`;
  },

  pause(cluster, victim) {
    if (victim.process === undefined) return undefined;
    const ms = duration(cluster);
    victim.process.pausedUntilMs = cluster.world.nowMs + ms;
    return `${victim.machine.name} is paused ${seconds(ms)}`;
  },

  isolate(cluster, victim) {
    const ms = cut(cluster, linesBetween(cluster, [victim], others(cluster, victim)));
    return `${victim.machine.name} is isolated ${seconds(ms)}`;
  },

  split(cluster, victim) {
    const friend = cluster.world.pick(others(cluster, victim));
    const side = friend === undefined ? [victim] : [victim, friend];
    const rest = cluster.managers.filter((manager) => !side.includes(manager));
    const ms = cut(cluster, linesBetween(cluster, side, rest));
    return `${side.map(({ machine }) => machine.name).join(' and ')} are partitioned from the others ${seconds(ms)}`;
  },

  cutOneWay(cluster, victim) {
    const other = cluster.world.pick(others(cluster, victim));
    if (other === undefined) return undefined;
    const ms = cut(cluster, [cluster.network.line(victim.machine, other.machine)]);
    return `${other.machine.name} drops messages from ${victim.machine.name} ${seconds(ms)}`;
  },

  deafen(cluster, victim) {
    const ms = cut(
      cluster,
      others(cluster, victim).map(({ machine }) => cluster.network.line(machine, victim.machine)),
    );
    return `${victim.machine.name} can send but not receive ${seconds(ms)}`;
  },

  slowLines(cluster, victim) {
    const all = cluster.world.chance(0.5);
    const lines = linesBetween(cluster, all ? cluster.managers : [victim], others(cluster, victim));
    const ms = duration(cluster);
    for (const { delayMs } of lines) Object.assign(delayMs, { low: 5, high: cluster.world.between(50, 1200) });
    cluster.world.after(ms, () => {
      for (const { delayMs } of lines) Object.assign(delayMs, { low: 0.1, high: 1 });
    });
    return `${all ? 'all links' : `the links of ${victim.machine.name}`} are slow ${seconds(ms)}`;
  },

  unruly(cluster) {
    const { world, network } = cluster;
    const share = (): number => (world.chance(0.5) ? world.between(0, 0.3) : 0);
    Object.assign(network.unruliness, { loss: share(), duplication: share(), reordering: share() });
    return 'messages are lost, duplicated or reordered';
  },

  slowDisk(cluster, victim) {
    const { disk, name } = victim.machine;
    const ms = duration(cluster);
    disk.slowness = cluster.world.between(3, 300);
    cluster.world.after(ms, () => (disk.slowness = 1));
    return `the disk of ${name} is slow ${seconds(ms)}`;
  },

  /** Mostly for long enough that a leader steps aside. */
  hangingDisk({ world }, victim) {
    const { disk, name } = victim.machine;
    const ms = world.between(2000, 15_000);
    disk.hangsUntilMs = Math.max(disk.hangsUntilMs, world.nowMs + ms);
    return `the disk of ${name} hangs ${seconds(ms)}`;
  },

  fullDisk(cluster, victim) {
    const { disk, name } = victim.machine;
    const ms = duration(cluster);
    disk.isFull = true;
    cluster.world.after(ms, () => (disk.isFull = false));
    return `the disk of ${name} is full ${seconds(ms)}`;
  },

  /** Steps the wall clock. The monotonic clock is unaffected. */
  clockJump({ world }, { machine }) {
    const ms = world.between(-1, 1) * (world.pick([2000, 60_000, 3_600_000]) ?? 0);
    machine.clockOffsetMs = ms;
    return `the clock of ${machine.name} is now ${(ms / 1000).toFixed(1)} s off`;
  },

  /** Only in an otherwise intact cluster: two lost disks could hold the only copies of an entry. */
  loseDisk(cluster, victim) {
    if (!cluster.mayLoseMember) return undefined;
    victim.replace();
    return `the disk of ${victim.machine.name} is lost`;
  },

  rot(cluster, victim) {
    if (!cluster.mayLoseMember) return undefined;
    victim.machine.powerOff();
    const place = victim.machine.disk.rot();
    if (place === undefined) return undefined;
    victim.isCorrupt = true;
    return `on ${victim.machine.name} a bit of ${place} flips while it is off`;
  },

  /** The corruption is detected by a read, possibly for a lagging peer, or else at the next start. */
  rotAtWork(cluster, victim) {
    const { world } = cluster;
    const { machine, process } = victim;
    const place = cluster.mayLoseMember ? machine.disk.rot() : undefined;
    if (place === undefined) return undefined;
    victim.isCorrupt = true;
    world.after(world.between(1000, 15_000), () => {
      if (process?.isAlive === true) machine.kill();
    });
    return `on ${machine.name} a bit of ${place} flips while it runs`;
  },

  /**
   * Leaves uncommitted entries of several terms on several disks: an isolated leader writes, then crashes. See figure 8 of
   * the Raft paper.
   */
  loneWriter(cluster) {
    const { world } = cluster;
    const leader = cluster.leader();
    if (leader === undefined) return undefined;
    const heard = world.chance(0.5) ? world.pick(others(cluster, leader)) : undefined;
    const deaf = others(cluster, leader).filter((manager) => manager !== heard);
    const lines = deaf.map(({ machine }) => cluster.network.line(leader.machine, machine));
    const ms = world.between(20, 600);
    for (const line of lines) line.isCut = true;
    writeLonely(cluster, leader);
    world.after(ms, () => {
      for (const line of lines) line.isCut = false;
      cluster.keepDown(leader, world.between(100, 6000));
      leader.machine.powerOff();
    });
    return `${leader.machine.name} replicates to ${heard?.machine.name ?? 'nobody'} and crashes after ${ms.toFixed(0)} ms`;
  },

  /** A member votes and loses power. Then another candidate requests its vote for the same term. */
  ballot(cluster, victim) {
    const { world } = cluster;
    const leader = cluster.leader();
    const heir = cluster.managers.find((manager) => manager !== leader && manager !== victim);
    const raftId = heir?.status()?.raftId;
    if (leader === undefined || leader === victim || heir === undefined || raftId === undefined) return undefined;
    const lines = linesBetween(cluster, [victim], others(cluster, victim));
    for (const line of lines) line.isCut = true;
    const end = (): void => {
      cluster.onVote = () => undefined;
      for (const line of lines) line.isCut = false;
    };
    cluster.onVote = () => {
      end();
      world.after(0, () => {
        cluster.keepDown(heir, 6000);
        heir.machine.powerOff();
        leader.machine.powerOff();
      });
    };
    world.after(500, end);
    ask(cluster, leader, async ({ program }) => program?.raft.transferLeader(raftId));
    return `${heir.machine.name} is to be elected without ${victim.machine.name} and commit nothing`;
  },

  /** Back before the others have noticed. */
  blink(cluster, victim) {
    if (!victim.isRunning) return undefined;
    cluster.keepDown(victim, 0);
    victim.machine.powerOff();
    victim.machine.powerOn();
    victim.start(others(cluster, victim).map(({ address }) => address));
    return `${victim.machine.name} loses power for a moment`;
  },

  handOver(cluster) {
    return ask(cluster, cluster.leader(), async ({ program }) => program?.raft.transferLeader())
      ? 'leadership transfer requested'
      : undefined;
  },

  /** Isolates a writing leader until it needs a snapshot, and returns leadership to it right after it has installed one. */
  comeBack(cluster) {
    const { world } = cluster;
    const old = cluster.leader();
    const raftId = old?.status()?.raftId;
    if (old === undefined || raftId === undefined || !cluster.isSettled) return undefined;
    const lines = linesBetween(cluster, [old], others(cluster, old));
    for (const line of lines) line.isCut = true;
    writeLonely(cluster, old);
    const endMs = world.nowMs + 6000;
    const follow = (): void => {
      const leader = cluster.leader();
      if (leader !== undefined && leader !== old) {
        ask(cluster, leader, async ({ program }) => program?.raft.snapshot());
        writeLonely(cluster, leader);
        for (const line of lines) line.isCut = false;
        ask(cluster, leader, async ({ program }) => program?.raft.transferLeader(raftId));
      }
      if (world.nowMs < endMs) world.after(200, follow);
      else for (const line of lines) line.isCut = false;
    };
    world.after(500, follow);
    return `${old.machine.name} appends unreplicated entries and is to be re-elected soon`;
  },

  snapshot(cluster, victim) {
    const asked = ask(cluster, victim, async ({ program }) => program?.raft.snapshot());
    return asked ? `${victim.machine.name} takes a snapshot` : undefined;
  },

  remove(cluster, victim) {
    const { raftId } = victim.status() ?? {};
    if (raftId === undefined || cluster.managers.length < 3 || !cluster.isSettled) return undefined;
    cluster.removalAskedAtMs = cluster.world.nowMs;
    const asked = ask(cluster, cluster.leader(), async ({ program }) => program?.raft.remove(raftId));
    return asked ? `${victim.machine.name} is to leave the cluster` : undefined;
  },

  /** Removes a dead member, which may return later. */
  expel(cluster, victim) {
    const members = cluster.leader()?.status()?.members;
    const raftId = members?.find(({ nodeId }) => nodeId === victim.machine.name)?.raftId;
    if (victim.isRunning || raftId === undefined || cluster.managers.length < 3) return undefined;
    // A corrupt member will soon fail, so this removal could cost the quorum.
    if (cluster.managers.some(({ isCorrupt }) => isCorrupt)) return undefined;
    cluster.removalAskedAtMs = cluster.world.nowMs;
    const asked = ask(cluster, cluster.leader(), async ({ program }) => program?.raft.remove(raftId, { force: true }));
    return asked ? `${victim.machine.name} is abandoned` : undefined;
  },

  /** One at a time: if all addresses changed at once, the members could not find each other. */
  move(cluster, victim) {
    if (!cluster.isSettled) return undefined;
    const told = stop(cluster, victim, 'kill');
    victim.move();
    return `${told}, and comes back at ${victim.address}`;
  },

  /**
   * Recovers from a survivor that has every committed entry, so nothing may be lost. One former member returns and must be
   * refused; all must rejoin.
   */
  recover(cluster, victim) {
    if (!cluster.mayLoseMember) return undefined;
    const [returning, ...lost] = others(cluster, victim);
    if (returning !== undefined) stop(cluster, returning, 'powerOff');
    for (const manager of lost) manager.replace();
    victim.isSurvivor = true;
    victim.machine.kill();
    return `all but ${victim.machine.name} are lost, and ${returning?.machine.name} will come back`;
  },
} as const satisfies Readonly<Record<string, Fault>>;

export type FaultName = keyof typeof faults;

/** The named faults, or a random selection. */
export function chooseFaults(
  only: readonly FaultName[] | undefined,
  isLikely: (name: FaultName) => boolean,
): readonly Fault[] {
  const names = only ?? (Object.keys(faults) as FaultName[]).filter(isLikely);
  return names.map((name) => (cluster, victim) => {
    const text = faults[name](cluster, victim);
    if (text !== undefined) cluster.world.tally.add(`fault ${name}`);
    return text;
  });
}
