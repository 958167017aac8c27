import { setTimeout as sleep } from 'node:timers/promises';
import type { Lab } from '../../deploy/lab/index.ts';
import { createRandom, type Random } from '../../proto/base/index.ts';
import { isLinearizable } from '../sim/raft/history.ts';
import { createRegister, read, runClient, type Register } from './clients.ts';
import { findLeader, withRetries, untilHealthy } from './cluster.ts';
import type { Manager } from './manager.ts';
import { begin, kinds, pick, type Kind, type Fault } from './faults.ts';

const registersPerRound = 3;
const clientsPerManager = 2;
/** Before the first trouble, between troubles, and after the last. */
const calmMs = 700;
const faultMs = { min: 500, max: 4000 };

export interface RoundOptions {
  readonly lab: Lab;
  readonly managers: readonly Manager[];
  readonly number: number;
  readonly kind: Kind | 'mixed';
  readonly random: Random;
}

export interface Round {
  readonly faults: readonly string[];
  readonly registers: readonly Register[];
  /** The longest time in which no user of any manager was served. */
  readonly gapMs: number;
  /** Registers whose answers nothing explains. */
  readonly wrong: readonly Register[];
}

/** Users write and read while something breaks and is mended; then all must be well, and all their answers make sense. */
export async function runRound(options: RoundOptions): Promise<Round> {
  const { managers, number, random } = options;
  const [first] = managers;
  if (first === undefined) throw new Error('there is no manager');
  const names = Array.from({ length: registersPerRound }, (_, at) => `r${number}-${at + 1}`);
  const registers = await Promise.all(names.map((name) => createRegister(first, name)));
  const over = new AbortController();
  const served = { atMs: performance.now(), gapMs: 0 };
  const onServed = (): void => {
    const nowMs = performance.now();
    Object.assign(served, { atMs: nowMs, gapMs: Math.max(served.gapMs, nowMs - served.atMs) });
  };
  const users = managers.flatMap((manager) =>
    Array.from({ length: clientsPerManager }, (_, at) => ({
      name: `${manager.host}/${at + 1}`,
      manager,
      // Of its own: how often users are served must not change which troubles a seed brings.
      random: createRandom(random() * 2 ** 32),
    })),
  );
  const clients = users.map((user) => runClient({ ...user, registers, signal: over.signal, onServed }));
  let faults: string[];
  try {
    faults = await makeTrouble(options);
    await untilHealthy(managers).catch((error: unknown) => {
      throw new Error(`round ${number} failed after: ${faults.join(', ')}`, { cause: error });
    });
    await sleep(calmMs);
  } finally {
    over.abort();
    await Promise.all(clients);
  }
  await readAll(registers, managers);
  const { gapMs } = served;
  return { faults, registers, gapMs, wrong: registers.filter(({ history }) => !isLinearizable(history)) };
}

/** What the registers hold in the end belongs to their histories: a lost write is an answer that nothing explains. */
export async function readAll(registers: readonly Register[], managers: readonly Manager[]): Promise<void> {
  for (const [at, register] of registers.entries()) {
    const manager = managers[at % managers.length];
    if (manager !== undefined) await withRetries(`${register.name} is read`, () => read(register, manager, 'end'));
  }
}

/** One trouble, or two of different hosts that overlap. All are over when this returns or throws. */
async function makeTrouble({ lab, managers, kind, random }: RoundOptions): Promise<string[]> {
  const begun: Fault[] = [];
  try {
    const leader = managers[0] && (await findLeader(managers[0]));
    // The leader's troubles are everybody's: half of all.
    const order = managers.map((manager) => ({ manager, weight: random() - (manager.nodeId === leader ? 0.5 : 0) }));
    const victims = order.toSorted((a, b) => a.weight - b.weight).slice(0, kind === 'mixed' ? 2 : 1);
    for (const { manager: victim } of victims) {
      await sleep(calmMs);
      const chosen = kind === 'mixed' ? pick(random, kinds) : kind;
      const fault = await begin[chosen]({ lab, managers, random, victim });
      begun.push(victim.nodeId === leader ? { ...fault, what: `${fault.what} (leader)` } : fault);
    }
    await sleep(faultMs.min + random() * (faultMs.max - faultMs.min));
  } finally {
    for (const fault of begun) await fault.end();
  }
  return begun.map(({ what }) => what);
}
