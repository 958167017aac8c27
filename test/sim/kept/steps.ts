/** The stacks of the `kept` world, and the steps that a seed draws for them. */
import assert from 'node:assert/strict';
import { createRandom } from '../../../proto/base/random.ts';

export const stacks = ['shop', 'blog', 'wiki'] as const;
export type Stack = (typeof stacks)[number];

/** Each stack has a database, and an app that depends on it. */
export const roles = ['db', 'app'] as const;
export type Role = (typeof roles)[number];

/** The services' first mounts, as in a Compose file. The app of `wiki` has none, and that of `blog` also has an anonymous volume. */
export const firstMounts: Readonly<Record<Stack, Readonly<Record<Role, readonly string[]>>>> = {
  shop: { db: ['data:/data'], app: ['files:/data'] },
  blog: { db: ['data:/data'], app: ['/srv/blog:/data', '/cache'] },
  wiki: { db: ['data:/data'], app: [] },
};

/** The stacks whose database has a standby copy. */
export const replicated: readonly Stack[] = ['shop', 'wiki'];

/** What a seed adds to the stacks and the cluster. */
export interface Traits {
  /** Whether the stacks in `migrated` have a job that migrates their database, and `logged` has a global service with a volume. */
  readonly hasExtras: boolean;
  /** Whether the nodes are on trial for the first half of the steps, so that the cluster stores the previous format version. */
  readonly hasTrial: boolean;
}

export const migrated: readonly Stack[] = ['shop', 'wiki'];
export const logged: Stack = 'blog';

export function traitsOf(seed: number): Traits {
  return { hasExtras: seed % 5 === 0, hasTrial: seed % 10 === 5 || seed % 10 === 9 };
}

/** `choice` is from 0 to below 1. It picks among the revisions, leftovers, hosts or sizes that there are when the command runs. */
export interface Command {
  readonly kind: CommandKind;
  readonly stack: Stack;
  readonly role: Role;
  readonly choice: number;
  /** The target of a rollback, instead of the one that `choice` picks. */
  readonly revision?: number;
  readonly afterMs: number;
}

/** Strikes the host of a stack's database. */
export interface Fault {
  readonly kind: FaultKind;
  readonly stack: Stack;
  readonly afterMs: number;
}

/** Commands on different stacks, and perhaps a fault, which all overlap. */
export interface Step {
  readonly commands: readonly Command[];
  readonly fault?: Fault;
}

const weights = {
  deploy: 8,
  upgrade: 2,
  'copy-data': 1,
  rollback: 5,
  move: 1,
  resize: 2,
  'checkpoint-rm': 1,
  'leftover-rm': 3,
} as const;
const drawnKinds = Object.keys(weights) as (keyof typeof weights)[];
/** A bad release is a deploy whose new image writes to its data, and then crashes. */
export const commandKinds = [...drawnKinds, 'bad-release'] as const;
export type CommandKind = (typeof commandKinds)[number];

export const faultKinds = ['reboot', 'power-failure', 'failover'] as const;
export type FaultKind = (typeof faultKinds)[number];

export function chosen<T>(items: readonly T[], choice: number): T | undefined {
  return items[Math.floor(choice * items.length)];
}

export function generateSteps(seed: number, count: number): Step[] {
  const random = createRandom(seed);
  const pick = <T>(items: readonly T[]): T => chosen(items, random()) ?? assert.fail();
  const kinds = drawnKinds.flatMap((kind) => Array.from({ length: weights[kind] }, () => kind));
  const lastKinds = new Map<Stack, CommandKind>();
  // In an odd seed, half of the deploys are bad, and the user often tries again at once.
  const kindFor = (stack: Stack): CommandKind => {
    const drawn = pick(kinds);
    const isBad = seed % 2 === 1 && (drawn === 'deploy' || lastKinds.get(stack) === 'bad-release') && random() < 0.5;
    const kind = isBad ? 'bad-release' : drawn;
    lastKinds.set(stack, kind);
    return kind;
  };
  const commandOn = (stack: Stack, kind = kindFor(stack)): Command => ({
    kind,
    stack,
    role: pick(roles),
    choice: random(),
    afterMs: Math.floor(random() * 1500),
  });
  return Array.from({ length: count }, (_, at): Step => {
    // Give the later steps a checkpoint to begin with.
    if (at === 0) return { commands: stacks.map((stack) => commandOn(stack, 'deploy')) };
    const commands = stacks.filter(() => random() < 0.75).map((stack) => commandOn(stack));
    if (random() < 0.7) return { commands };
    const kind = pick(faultKinds);
    const fault = {
      kind,
      stack: pick(kind === 'power-failure' ? stacks : replicated),
      afterMs: Math.floor(random() * 3000),
    };
    return { commands: random() < 0.5 ? [] : commands, fault };
  });
}
