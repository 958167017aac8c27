import assert from 'node:assert/strict';
import { createRandom } from '../../proto/base/random.ts';

export const databases = ['postgres', 'sqlite'] as const;
export type Database = (typeof databases)[number];

/** The first host is the manager. All of them run tasks. */
export const hosts = ['h1', 'h2', 'h3'] as const;
export type Host = (typeof hosts)[number];

/** `server` and `second` are on the manager. `laptop` has a database of its own, and `ci` has no data directory. */
export const checkouts = ['server', 'second', 'laptop', 'ci'] as const;
export type Checkout = (typeof checkouts)[number];

export const stack = 'shop';
export const volumeName = `${stack}_data`;

/** A rename switches between a service's two names. */
export const serviceNames = { postgres: ['db', 'postgres'], sqlite: ['app', 'web'] } as const;

/** A node by its role when the command runs: the one where the database last wrote, or one of the two after it. */
export interface Place {
  readonly database: Database;
  readonly offset: number;
}

export interface Deploy {
  readonly kind: 'deploy';
  readonly checkout: Checkout;
  readonly rename: Database | 'nothing';
  readonly prune: boolean;
  readonly startFirst: boolean;
  readonly detach: boolean;
}

export type Command =
  | Deploy
  | { readonly kind: 'scale'; readonly database: Database; readonly replicas: number; readonly detach: boolean }
  | { readonly kind: 'update'; readonly database: Database; readonly startFirst: boolean; readonly detach: boolean }
  | { readonly kind: 'service-rollback'; readonly database: Database; readonly detach: boolean }
  | { readonly kind: 'stack-rollback'; readonly detach: boolean }
  | ({ readonly kind: 'move'; readonly detach: boolean } & Place)
  | ({ readonly kind: 'drain'; readonly moveVolumes: boolean } & Place)
  | ({ readonly kind: 'constrain' | 'prune' | 'power-cycle' | 'power-off' } & Place)
  | { readonly kind: 'stack-rm' | 'remove-stale' | 'forget' | 'snapshot' | 'restore' | 'undrain' | 'power-on' };

/** What a user runs to get the stack back as it is in the file. */
export function plainDeploy(checkout: Checkout): Deploy {
  return { kind: 'deploy', checkout, rename: 'nothing', prune: true, startFirst: false, detach: true };
}

const commandsMin = 5;

/** Draws single commands, and short runs of them that are dangerous only together. */
export function generateSequence(seed: number): Command[] {
  const random = createRandom(seed);
  const chance = (probability: number): boolean => random() < probability;
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)] ?? assert.fail();
  const service = () => ({ database: pick(databases), detach: chance(0.4) });
  const place = (...offsets: number[]): Place => ({ database: pick(databases), offset: pick(offsets) });
  const deploy = (rename: Deploy['rename']): Command => ({
    kind: 'deploy',
    checkout: pick(checkouts),
    rename,
    prune: chance(0.75),
    startFirst: chance(0.25),
    detach: chance(0.3),
  });
  const move = (detach: boolean): Command => ({ kind: 'move', ...place(1, 2), detach });
  const stop: Command = { kind: 'scale', database: 'postgres', replicas: 0, detach: false };
  const holder: Place = { database: 'postgres', offset: 0 };
  const weighted: [number, () => Command[]][] = [
    [6, () => [deploy('nothing')]],
    [6, () => [deploy(pick(databases))]],
    [4, () => [{ kind: 'scale', ...service(), replicas: pick([0, 1, 2, 3]) }]],
    [4, () => [{ kind: 'update', ...service(), startFirst: chance(0.5) }]],
    [1, () => [{ kind: 'constrain', ...place(0, 1, 2) }]],
    [3, () => [{ kind: 'service-rollback', ...service() }]],
    [3, () => [{ kind: 'stack-rollback', detach: chance(0.4) }]],
    [1, () => [{ kind: 'stack-rm' }, deploy(pick(['nothing', ...databases]))]],
    [2, () => [{ kind: 'prune', ...place(0, 0, 1, 2) }]],
    [
      1,
      () => [
        { kind: 'drain', ...holder, moveVolumes: false },
        { kind: 'prune', ...holder },
      ],
    ],
    [1, () => [stop, { kind: 'prune', ...holder }]],
    [2, () => [{ kind: 'drain', ...place(0, 0, 1), moveVolumes: chance(0.5) }]],
    [1, () => [{ kind: 'undrain' }]],
    [3, () => [move(chance(0.3))]],
    [1, () => [move(true), { kind: 'power-cycle', ...place(0, 1, 2) }]],
    [2, () => [{ kind: 'remove-stale' }]],
    [1, () => [stop, { kind: 'forget' }]],
    [2, () => [{ kind: 'snapshot' }]],
    [1, () => [{ kind: 'restore' }]],
    [1, () => [{ kind: 'snapshot' }, move(false), { kind: 'remove-stale' }, { kind: 'restore' }]],
    [3, () => [{ kind: 'power-cycle', ...place(0, 0, 1, 2) }]],
    [1, () => [{ kind: 'power-off', ...place(0, 0, 1, 2) }]],
    [1, () => [{ kind: 'power-on' }]],
  ];
  const choices = weighted.flatMap(([weight, draw]) => Array.from({ length: weight }, () => draw));
  const commands: Command[] = [];
  while (commands.length < commandsMin) commands.push(...pick(choices)());
  return commands;
}

export function describeCommand({ kind, ...options }: Command): string {
  return [kind, ...Object.entries(options).map(([name, value]) => `${name}=${String(value)}`)].join(' ');
}

export function databaseOf(service: string): Database | undefined {
  return databases.find((database) => serviceNames[database].some((name) => service === `${stack}_${name}`));
}

/** The Compose file as it is edited from one deploy to the next. */
export class Release {
  version = 0;
  readonly #names: Record<Database, string> = { postgres: serviceNames.postgres[0], sqlite: serviceNames.sqlite[0] };

  edit({ rename }: Deploy): void {
    this.version += 1;
    if (rename === 'nothing') return;
    const [first, second] = serviceNames[rename];
    this.#names[rename] = this.#names[rename] === first ? second : first;
  }

  nameOf(database: Database): string {
    return this.#names[database];
  }
}
