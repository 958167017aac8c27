import { addressesOf, cut, heal } from '../../deploy/lab/index.ts';
import type { Lab } from '../../deploy/lab/index.ts';
import type { Random } from '../../proto/base/index.ts';
import { fillLog } from './fill-log.ts';
import type { Manager } from './manager.ts';

export const kinds = ['kill', 'stop', 'cut', 'disk', 'clock'] as const;
export type Kind = (typeof kinds)[number];

export interface FaultContext {
  readonly lab: Lab;
  readonly managers: readonly Manager[];
  readonly random: Random;
  /** Whom the trouble befalls. */
  readonly victim: Manager;
}

/** A trouble that has begun. */
export interface Fault {
  readonly what: string;
  end(): Promise<void>;
}

const nothing = async (): Promise<void> => undefined;

/** Begins a trouble of that kind. */
export const begin: Readonly<Record<Kind, (scene: FaultContext) => Promise<Fault>>> = {
  async kill({ victim }) {
    await victim.signal('KILL');
    return { what: `${victim.host} killed`, end: nothing };
  },
  async stop({ victim }) {
    await victim.signal('STOP');
    return { what: `${victim.host} stopped`, end: () => victim.signal('CONT') };
  },
  cut: async (scene) => pick(scene.random, [cutOff, cutPair, cutOneWay, loseSome])(scene),
  async disk({ victim, managers }) {
    const ballast = '/var/lib/tallship/manager/ballast';
    const before = await fullCount(victim);
    await victim.run(`cat /dev/zero >${ballast} 2>/dev/null || true`);
    // Others may go on writing for it; its own API is the least sure to answer.
    const others = managers.filter((manager) => manager !== victim);
    await fillLog([...others, victim], async () => (await fullCount(victim)) > before);
    const isFelt = (await fullCount(victim)) > before;
    const end = (): Promise<void> => victim.run(`rm -f ${ballast}`);
    return { what: `${victim.host}'s disk full${isFelt ? '' : ' (no write was affected)'}`, end };
  },
  async clock({ victim, random }) {
    // Certificates begin an hour before they are made: further back no host could talk to others.
    const seconds = pick(random, [-3000, -60, 60, 3600, 86_400]);
    await victim.moveClock(seconds);
    return { what: `${victim.host}'s clock moved by ${seconds} s`, end: () => victim.moveClock(0) };
  },
};

async function fullCount(manager: Manager): Promise<number> {
  return (await manager.readLog()).split('no space left for the Raft log').length;
}

export function pick<T>(random: Random, all: readonly [T, ...T[]]): T {
  return all[Math.floor(random() * all.length)] ?? all[0];
}

function otherThan({ managers, victim, random }: FaultContext): Manager {
  const [first = victim, ...more] = managers.filter((manager) => manager !== victim);
  return pick(random, [first, ...more]);
}

async function cutOff({ lab, victim }: FaultContext): Promise<Fault> {
  await cut(lab, victim.host);
  return { what: `${victim.host} isolated`, end: () => heal(lab, victim.host) };
}

async function cutPair(scene: FaultContext): Promise<Fault> {
  const other = otherThan(scene);
  await cut(scene.lab, scene.victim.host, other.host);
  const end = (): Promise<void> => heal(scene.lab, scene.victim.host, other.host);
  return { what: `${scene.victim.host} and ${other.host} partitioned`, end };
}

async function loseSome({ lab, victim }: FaultContext): Promise<Fault> {
  await cut(lab, victim.host, undefined, 30);
  return { what: `${victim.host} loses 30% of its packets`, end: () => heal(lab, victim.host) };
}

/** What one host sends does not reach the other; the way back is open. */
async function cutOneWay(scene: FaultContext): Promise<Fault> {
  const { victim } = scene;
  const other = otherThan(scene);
  const rules = addressesOf(other.host).map(
    (address) => `${address.includes(':') ? 'ip6' : 'ip'} saddr ${address} drop`,
  );
  const chain = `chain input { type filter hook input priority -300; ${rules.join('; ')}; };`;
  await victim.run(`nft 'table inet faults { ${chain} }'`);
  const end = (): Promise<void> => victim.run('nft delete table inet faults');
  return { what: `${victim.host} drops packets from ${other.host}`, end };
}
