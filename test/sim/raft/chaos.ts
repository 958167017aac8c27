import type { Listener } from '../machine/world.ts';
import { openRaft, type RaftNode } from '../../../manager/raft/index.ts';
import type { Tally } from '../tally.ts';
import type { Violation } from '../violation.ts';
import { ManagerCluster } from './cluster.ts';
import { chooseFaults, type FaultName } from './faults.ts';
import type { ProgramContext, Program } from './manager.ts';
import { RegisterTable } from './registers.ts';
import { Restores } from './restores.ts';
import { withRotatingKeys } from './rotating-keys.ts';

export interface ChaosOptions {
  readonly seed: number;
  readonly listener?: Listener;
  /** Of trouble, before everything heals: 40 s. */
  readonly troubleMs?: number;
  /** The faults that there are, instead of a random choice. */
  readonly only?: readonly FaultName[];
  readonly isEncrypted?: boolean;
}

export interface Outcome {
  readonly violation: Violation | undefined;
  readonly digest: string;
  /** What shows that the run was worth something. */
  readonly summary: string;
  /** The trouble that there was, if the world counts it. */
  readonly tally?: Tally;
}

const clientCount = 4;

/** A manager that is a Raft member and nothing else. */
async function boot({ options, watch }: ProgramContext): Promise<Program> {
  const opened: { raft?: RaftNode } = {};
  const registers = new RegisterTable(() => opened.raft);
  const raft = await openRaft({ ...options, stateMachine: watch(registers) });
  opened.raft = raft;
  return { raft, registers, services: { RaftTransport: raft.service } };
}

/** Few worlds are small: most faults need three to show. */
function chooseSize(seed: number): number {
  if (seed % 20 === 10) return 1;
  if (seed % 20 === 19) return 2;
  return seed % 3 === 0 ? 5 : 3;
}

/** A cluster's life full of trouble, and a happy end. Which faults there are, and how many, is part of its character. */
export async function runChaos({
  seed,
  listener,
  only,
  isEncrypted,
  troubleMs = 40_000,
}: ChaosOptions): Promise<Outcome> {
  const managers = chooseSize(seed);
  const cluster = new ManagerCluster({
    seed,
    managers,
    boot: isEncrypted ? withRotatingKeys(boot) : boot,
    ...(listener && { listener }),
  });
  const { world } = cluster;
  const restores = new Restores(cluster);
  await cluster.begin();
  cluster.clients.start(only === undefined ? clientCount : 3 * clientCount);
  const likely = chooseFaults(only, () => world.chance(0.4));
  const pauseMs = world.pick(only === undefined ? [700, 2000, 4000] : [200, 700, 2000]) ?? 1000;
  const endMs = world.nowMs + troubleMs;
  while (world.nowMs < endMs && cluster.violation === undefined) {
    await cluster.run(world.between(0, 2 * pauseMs));
    const victim = (world.chance(0.4) ? cluster.leader() : undefined) ?? world.pick(cluster.managers);
    const fault = world.pick(likely);
    const text = victim && fault?.(cluster, victim);
    if (text !== undefined) world.tell('fate', text);
  }
  if (cluster.violation === undefined) await cluster.heal();
  if (cluster.violation === undefined) await restores.restoreOne();
  const { count, lastIndex } = cluster.ledger;
  const summary = `${managers} managers, ${count} entries up to ${lastIndex}, ${cluster.clients.answered} responses`;
  return { violation: cluster.violation, digest: world.digest, summary, tally: world.tally };
}
