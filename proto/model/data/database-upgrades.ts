/** What a major upgrade needs to know about a database server: its version, and the commands that work in its official image. */
import type { DesiredStack } from '../../gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { backupLabelsOf } from '../backups/backup-labels.ts';
import { imageContentOf } from '../images/content.ts';
import { processOf, serverOf } from './database-servers.ts';
import { mariadb } from './mariadb-scripts.ts';
import { filesOf } from './other-files.ts';
import { postgres } from './postgres-scripts.ts';
import type { ServerScripts } from './server-scripts.ts';

export function engineOf(spec: Pick<ServiceSpec, 'task'>): string | undefined {
  return serverOf(processOf(spec))?.engine;
}

export function scriptsOf(spec: ServiceSpec): ServerScripts | undefined {
  const { image, argv } = processOf(spec);
  const engine = engineOf(spec);
  if (engine === 'PostgreSQL') return postgres;
  return engine === 'MySQL' && /mariadb/.test([image, ...argv].join(' ')) ? mariadb : undefined;
}

/** The commands of the new spec's labels, or else the built-in ones, or else those of the old spec's labels. */
export function commandsOf(
  old: ServiceSpec,
  next: ServiceSpec,
): Record<'dump' | 'load', readonly string[]> | undefined {
  const [own, scripts] = [backupLabelsOf(next.labels), scriptsOf(next)];
  if (own.dump === undefined && scripts !== undefined && scripts === scriptsOf(old))
    return { dump: ['sh', '-c', scripts.dump], load: ['sh', '-c', scripts.load] };
  const { dump, restore } = own.dump === undefined ? backupLabelsOf(old.labels) : own;
  return dump && restore && { dump, load: restore };
}

export function isMariadb(spec: ServiceSpec): boolean {
  return scriptsOf(spec) === mariadb;
}

/** Whether the scripts cannot log in, because the spec gives MariaDB's root a password that is not in its environment. */
export function hidesPassword(spec: ServiceSpec): boolean {
  return (
    isMariadb(spec) &&
    processOf(spec).env.some((one) => /^(MARIADB|MYSQL)_(RANDOM_ROOT_PASSWORD|ROOT_PASSWORD_HASH(_FILE)?)=./.test(one))
  );
}

/** The major version that the tag of a well-known database image names, such as `17` for `postgres:17.2` or `11.4` for `mariadb:11.4.5`. */
export function majorVersionOf(image: string): string | undefined {
  const tag = /:([^/:]+)$/.exec(image.replace(/@.*/, ''))?.[1] ?? '';
  const engine = serverOf({ image, argv: [], env: [], isOneOff: false })?.engine;
  if (engine === 'PostgreSQL') return (/(?:^|-)pg(\d+)/.exec(tag) ?? /^(9\.\d|\d+)/.exec(tag))?.[1];
  return engine === undefined ? undefined : /^\d+(\.\d+)?/.exec(tag)?.[0];
}

/** The spec's image with its digest, if that is known. A built image keeps its name from one version to the next. */
export function exactImageOf({ task: { container } }: Pick<ServiceSpec, 'task'>): string {
  return imageContentOf(container) === undefined ? container.image : container.imageContent;
}

/** Whether `next` is the version of the image `left`, and `current` is another. If all three images share a tag, their digests decide. */
export function returnsTo(left: string | undefined, { next, current }: Record<'next' | 'current', string>): boolean {
  if (left === undefined || isSameMajor(left, current)) return false;
  const hasTag = (image: string): boolean => image.split('@')[0] === left.split('@')[0];
  return isSameMajor(left, next) || (hasTag(next) && !hasTag(current));
}

/** Whether two images are known to read the same files. */
export function isSameMajor(first: string, second: string): boolean {
  const major = majorVersionOf(first);
  return first === second || (major !== undefined && major === majorVersionOf(second));
}

/**
 * Whether `--upgrade-data` chooses a service that the user has not named. It must be a database whose own files can be told from any others,
 * and both tags must name a major version. `8` and `8.4` may be the same one.
 */
export function isMajorUpgrade(old: Pick<ServiceSpec, 'task'>, next: Pick<ServiceSpec, 'task'>): boolean {
  const [from, to] = [old, next].map((spec) => filesOf(spec) && majorVersionOf(exactImageOf(spec)));
  return from !== undefined && to !== undefined && !`${from}.`.startsWith(`${to}.`) && !`${to}.`.startsWith(`${from}.`);
}

/** The flag with which a deploy loads the data of `old` into `next`. */
export function upgradeFlagFor(old: Pick<ServiceSpec, 'task'>, next: Pick<ServiceSpec, 'name' | 'task'>): string {
  return isMajorUpgrade(old, next) ? '--upgrade-data' : `--upgrade-service ${next.name}`;
}

/** Whether a deploy asks to upgrade any data. */
export function asksForUpgrade(desired: Pick<DesiredStack, 'upgradesData' | 'upgradedServices'>): boolean {
  return desired.upgradesData === true || desired.upgradedServices.length > 0;
}

/** Whether the spec's server ignores a mount that earlier versions used. PostgreSQL 18's official image has another data directory. */
export function ignoresPath(spec: Pick<ServiceSpec, 'task'>, target: string): boolean {
  if (target !== '/var/lib/postgresql/data') return false;
  const { image, env } = processOf(spec);
  const hasOwnPath =
    serverOf(processOf(spec))?.directories.length === 1 || env.some((one) => one.startsWith('PGDATA='));
  return engineOf(spec) === 'PostgreSQL' && Number(majorVersionOf(image)) >= 18 && !hasOwnPath;
}
