/** Plans the major upgrade of a database: which data is dumped, where the new version keeps it, and the commands that move it. */
import type { DataUpgrade } from '../../../proto/gen/tallship/v1/DataUpgrade.ts';
import type { DesiredStack } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { RestoreItem } from '../../../proto/gen/tallship/v1/RestoreItem.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { backupLabelsOf } from '../../../proto/model/backups/backup-labels.ts';
import { isDatabasePath, processOf, serverOf } from '../../../proto/model/data/database-servers.ts';
import {
  commandsOf,
  engineOf,
  exactImageOf as imageOf,
  hidesPassword,
  ignoresPath,
  isMajorUpgrade,
  isMariadb,
  isSameMajor,
  majorVersionOf,
  returnsTo,
  upgradeFlagFor,
} from '../../../proto/model/data/database-upgrades.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { isGlobal, mountsOf, normalizeSource, type DataMount, type Service } from '../../../proto/model/index.ts';
import { label } from '../../../proto/model/labels/table.ts';
import { repositoryOf } from '../../../proto/model/rights/image-rights.ts';
import { isVerified } from '../../../proto/model/stacks/revisions.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { hasWorked } from '../../orchestrator/index.ts';
import type { View } from '../../store/index.ts';
import { mountsAnonymous } from '../../volumes/inventory/anonymous.ts';
import { entryOn } from '../../volumes/inventory/node-inventory.ts';
import { mounts } from '../../volumes/inventory/spec-mounts.ts';
import { checkpointsOf, describeCopy } from '../../volumes/kept/index.ts';
import { latestWithDataFor, rollbackAdviceFor } from './replaced.ts';
import { restoredWriterOf } from './restored-files.ts';
import {
  describeOccupied,
  hasDataAnywhere,
  itemFor,
  itemInstead,
  localCopiesOf,
  type LocalCopy,
} from './local-copies.ts';

/** A database that gets an image which may not read its files. */
export interface Outdated {
  readonly service: Service;
  /** The spec whose image wrote the data. */
  readonly old: ServiceSpec;
  readonly next: ServiceSpec;
  readonly copies: readonly LocalCopy[];
}

const postgresPath = '/var/lib/postgresql';

/**
 * The stored command of both ends, which only a leader of 0.4.0 runs. If it took over an upgrade, it would drop the volume's other files and
 * the users' rights, so this makes it fail before the switch.
 */
const tooOldCommand = ['sh', '-c', 'echo "the leader is too old to upgrade data; upgrade all managers" >&2; exit 1'];

const targetOf = ({ mount }: DataMount): string => normalizeSource(mount.target);

function isDatabase(spec: ServiceSpec): boolean {
  return !['Redis', undefined].includes(engineOf(spec)) || backupLabelsOf(spec.labels).dump !== undefined;
}

/** The names of the databases with data whose version a dry run cannot know, among the specs whose images it does not build. */
export function unbuiltDatabases(view: View, rebuilt: readonly ServiceSpec[]): string[] {
  return rebuilt.flatMap((spec) => {
    const service = view.byName('SERVICE', spec.name);
    const isUnknown = majorVersionOf(spec.task.container.image) === undefined;
    return isUnknown && isDatabase(spec) && service && databaseCopies(view, service).length > 0 ? spec.name : [];
  });
}

/** A service in `named` counts as a database. */
export function outdatedDatabases(
  view: View,
  stack: string,
  specs: readonly ServiceSpec[],
  named: readonly string[] = [],
): Outdated[] {
  return specs.flatMap((next) => {
    const service = view.byName('SERVICE', next.name);
    if (service === undefined || service.removing || !(isDatabase(next) || named.includes(next.name))) return [];
    const old = writerOf(view, stack, service);
    // A deploy that has neither built nor resolved an image keeps the present one.
    const isKept = imageOf(service.spec).startsWith(`${imageOf(next)}@`);
    if (isSameMajor(imageOf(old), imageOf(isKept ? service.spec : next))) return [];
    const copies = databaseCopies(view, { ...service, spec: old });
    return copies.length === 0 ? [] : { service, old, next, copies };
  });
}

/** Whether the deploy replaces the service's data with what its dump holds. */
export function isUpgraded({ old, next }: Outdated, { upgradesData, upgradedServices }: DesiredStack): boolean {
  return upgradedServices.includes(next.name) || (upgradesData === true && isMajorUpgrade(old, next));
}

/**
 * The spec that last ran on a service's data. It is an earlier one if the new tag was already deployed without an upgrade, and has never
 * worked, or if a restore has brought back the files of an earlier version.
 */
function writerOf(view: View, stack: string, service: Service): ServiceSpec {
  const { name } = service.spec;
  const restored = restoredWriterOf(view, service);
  if (restored !== undefined) return specWith(view, stack, service.spec, restored);
  const healthy = view.lookup('REVISION', 'stack', stack).findLast(({ summary }) => isVerified(summary));
  const earlier = healthy?.services.find((spec) => spec.name === name);
  if (healthy === undefined || earlier === undefined || isSameMajor(imageOf(earlier), imageOf(service.spec)))
    return service.spec;
  const wasUpgraded = checkpointsOf(view, stack).some(
    ({ revision, upgradedImages }) => revision >= healthy.summary.revision && name in upgradedImages,
  );
  return wasUpgraded || hasWorked(view, service, Date.now()) ? service.spec : earlier;
}

/** The service's newest spec with that major version, or else the present spec with that image. */
export function specWith(view: View, stack: string, present: ServiceSpec, image: string): ServiceSpec {
  const earlier = view
    .lookup('REVISION', 'stack', stack)
    .flatMap(({ summary, services }) => (isVerified(summary) ? services : []))
    .findLast((spec) => spec.name === present.name && isSameMajor(imageOf(spec), image));
  const { container } = present.task;
  const name = image.replace(/@.*/, '');
  const isBuilt = repositoryOf(container.imageContent) === repositoryOf(image);
  const fields = isBuilt ? { image: name, imageContent: image } : { image, imageContent: '' };
  return earlier ?? { ...present, task: { ...present.task, container: { ...container, ...fields } } };
}

/** The copies that hold the service's database: that of the server's data directory, or else those with a server's files, or else all. */
function databaseCopies(view: View, service: Service): LocalCopy[] {
  const all = localCopiesOf(view, [service]);
  const { directories = [] } = { ...serverOf(processOf(service.spec)) };
  const [served] = all
    .filter(({ uses }) => uses.some(({ target }) => directories.some((one) => isWithin(one, target))))
    .toSorted((a, b) => (b.uses[0]?.target.length ?? 0) - (a.uses[0]?.target.length ?? 0));
  const known = all.filter((copy) => hasServerFiles(view, copy));
  const named = all.filter(({ data }) => data.anonymous === undefined);
  return (
    [served !== undefined && (known.length === 0 || known.includes(served)) ? [served] : [], known, named, all].find(
      ({ length }) => length > 0,
    ) ?? []
  );
}

function hasServerFiles(view: View, { nodeId, data }: LocalCopy): boolean {
  const node = view.get('NODE', nodeId);
  return node !== undefined && entryOn(view, node, data.source)?.database === 'DATABASE_SERVER';
}

/**
 * Throws if a service that `--upgrade-data` has not chosen is a database server, whether by its image, its mount or its files. The deploy
 * might otherwise start another major version on those files, and report success.
 */
export function refuseUndecided(view: View, { old, next, copies }: Outdated): void {
  const isServer =
    [old, next].some((spec) => engineOf(spec) !== undefined) ||
    copies.some((copy) => hasServerFiles(view, copy) || copy.uses.some(({ target }) => isDatabasePath(target)));
  if (!isServer) return;
  throw new AppError(
    'failedPrecondition',
    `--upgrade-data cannot tell whether the new image of service ${next.name} reads its present files; ` +
      `to dump and load the data, add --upgrade-service ${next.name}; to keep the files, deploy without --upgrade-data`,
  );
}

/** The warning for a deploy that starts another major version of PostgreSQL on files that it cannot read. */
export function warningOf({ old, next }: Outdated): string | undefined {
  const [from, to] = [old, next].map((spec) => majorVersionOf(imageOf(spec)));
  if (engineOf(next) !== 'PostgreSQL' || from === undefined || to === undefined || /autoupgrade/.test(imageOf(next)))
    return undefined;
  return `service ${next.name}: PostgreSQL ${to} cannot read the files of version ${from}; to dump and load the data, deploy with ${upgradeFlagFor(old, next)}`;
}

/** The warnings of `warningOf` for the images that the stack's services have now. */
export function unreadableDatabases(view: View, stack: string): string[] {
  const specs = view.lookup('SERVICE', 'stack', stack).map(({ spec }) => spec);
  return outdatedDatabases(view, stack, specs).flatMap((one) => warningOf(one) ?? []);
}

function isDowngrade({ old, next }: Outdated): boolean {
  const [from, to] = [old, next].map((spec) => majorVersionOf(imageOf(spec)));
  return from !== undefined && to !== undefined && to.localeCompare(from, 'en', { numeric: true }) < 0;
}

/** The warning for a deploy that starts another major version of MariaDB, which runs on files that nothing has converted. */
export function conversionWarningOf(outdated: Outdated): string | undefined {
  const { old, next } = outdated;
  const [from, to] = [old, next].map((spec) => majorVersionOf(imageOf(spec)));
  if (!isMariadb(next) || from === undefined || to === undefined) return undefined;
  if (isDowngrade(outdated))
    return `service ${next.name}: MariaDB ${to} may damage the files of version ${from}; to dump and load the data, deploy with ${upgradeFlagFor(old, next)}`;
  if (processOf(next).env.some((one) => /^MARIADB_AUTO_UPGRADE=./.test(one))) return undefined;
  return `service ${next.name}: MariaDB ${to} does not convert the files of version ${from} by itself; set MARIADB_AUTO_UPGRADE=1`;
}

/** The warning for a new image under a name that has stood for two versions. A rebuild of either version has a digest that no record knows. */
export function rebuildWarningOf(view: View, stack: string, { old, next }: Outdated): string | undefined {
  const [name = ''] = imageOf(next).split('@');
  const isAmbiguous = checkpointsOf(view, stack).some(({ upgradedImages }) =>
    upgradedImages[next.name]?.startsWith(`${name}@`),
  );
  if (!isAmbiguous || majorVersionOf(name) !== undefined) return undefined;
  return `service ${next.name}: the name ${name} has stood for several versions, so this image may not read the present data; if it has another major version, deploy with ${upgradeFlagFor(old, next)}`;
}

/** Throws if a deploy would start the old version on files that an upgrade has converted, as an outdated Compose file does. */
export function refuseDowngrade(view: View, stack: string, outdated: Outdated): void {
  const { old, next, copies } = outdated;
  const isLeft = checkpointsOf(view, stack).some(({ upgradedImages }) =>
    returnsTo(upgradedImages[next.name], { next: imageOf(next), current: imageOf(old) }),
  );
  if (!isLeft || !copies.some(({ data }) => mounts(view, next, data))) return;
  const [from, to] = [old, next].map((spec) => majorVersionOf(imageOf(spec)));
  const saved = latestWithDataFor(view, view.lookup('REVISION', 'stack', stack), [next]);
  const wayBack =
    saved === undefined
      ? ''
      : `; to return to that version's own data, without the later writes, ${rollbackAdviceFor(saved)}`;
  if (from === undefined || to === undefined)
    throw new AppError(
      'failedPrecondition',
      `the data of service ${next.name} has the format of another version, as an earlier upgrade has shown; ` +
        `keep the present image in the Compose file, or deploy with ${upgradeFlagFor(old, next)} to load the data into this one${wayBack}`,
    );
  if (!isDowngrade(outdated)) return;
  throw new AppError(
    'failedPrecondition',
    `the data of service ${next.name} was upgraded to version ${from}, so version ${to} cannot read it; ` +
      `use version ${from} in the Compose file, or deploy with ${upgradeFlagFor(old, next)} to load the data into version ${to}${wayBack}`,
  );
}

/** Plans an upgrade without side effects. Throws if it could not work, so that the deploy is refused before it stops anything. */
export function planUpgrade(
  view: View,
  outdated: Outdated,
  isNamed: boolean,
): { upgrade: DataUpgrade; items: RestoreItem[] } {
  const { service, old, next, copies } = outdated;
  const refusal = (reason: string): AppError =>
    new AppError('invalid', `cannot upgrade the data of service ${next.name}: ${reason}`);
  if (isGlobal(next.mode) || Math.max(service.spec.replicas, next.replicas) > 1)
    throw refusal('it has several replicas; upgrade them with the tools of the database');
  if (copies.length > 1 && !isNamed)
    throw refusal(
      `its database may be in any of ${copies.map(describeCopy).join(', ')}; to replace all of them, deploy with --upgrade-service ${next.name}`,
    );
  if (hidesPassword(next) && backupLabelsOf(next.labels).dump === undefined)
    throw refusal(
      'its root password is random or hashed; set MARIADB_AUTO_UPGRADE=1 and deploy without --upgrade-data, to convert its files in place',
    );
  if (commandsOf(old, next) === undefined)
    throw refusal(`give it the labels ${label.dump.key} and ${label.restore.key}`);
  const [before, after] = [old, next].map((spec) => mountsOf({ id: service.id, spec }, 1));
  const moves = copies.map((copy) => {
    const { source, anonymous } = copy.data;
    const { target: from = '' } = { ...copy.uses[0] };
    if (copy.obstacle !== '') throw refusal(`${describeCopy(copy)} cannot be read: ${copy.obstacle}`);
    const mount = successorOf(copy, after ?? [], next);
    const to = mount === undefined ? from : targetOf(mount);
    if (ignoresPath(next, to))
      throw refusal(
        `PostgreSQL 18 and later keep their data in ${postgresPath}; mount a volume there instead of at ${to}`,
      );
    if (mount === undefined && (anonymous === undefined || !mountsAnonymous(next.task, from)))
      throw refusal(`it no longer mounts a volume or directory in place of ${describeCopy(copy)}`);
    if ([before?.find((one) => one.source === source), mount].some((one) => one !== undefined && isPart(one)))
      throw refusal(
        `it mounts only a part of ${describeCopy(copy)}; give the database a volume or directory of its own`,
      );
    const isMoved = mount !== undefined && mount.source !== source;
    if (isMoved && hasDataAnywhere(view, mount.source)) throw refusal(describeOccupied(view, mount.source));
    const item = isMoved
      ? itemInstead(view, copy, mount, 'ORIGIN_UPGRADE')
      : itemFor(view, copy, { origin: 'ORIGIN_UPGRADE', from: source });
    return { item, from, to };
  });
  const [nodeId = '', other] = new Set(copies.map((copy) => copy.nodeId));
  if (other !== undefined) throw refusal('its data is on several nodes');
  const mountsAt = (end: 'from' | 'to'): DataUpgrade['from']['mounts'] =>
    moves.map((move) => ({ source: move.item.data.source, subpath: '', target: move[end] }));
  const from = { spec: old, mounts: mountsAt('from'), command: tooOldCommand };
  const to = { spec: next, mounts: mountsAt('to'), command: tooOldCommand };
  return { upgrade: { nodeId, from, to }, items: moves.map(({ item }) => item) };
}

/** The mount in which the new spec keeps what `copy` has. */
function successorOf(
  { data, uses }: LocalCopy,
  mounts: readonly DataMount[],
  next: ServiceSpec,
): DataMount | undefined {
  const writable = mounts.filter(({ mount }) => !mount.readOnly);
  const { directories = [] } = { ...serverOf(processOf(next)) };
  const isServed = (one: DataMount): boolean =>
    isDatabasePath(targetOf(one)) || directories.some((directory) => isWithin(directory, targetOf(one)));
  return (
    writable.find((one) => one.source === data.source && isServed(one)) ??
    writable.find((one) => targetOf(one) === uses[0]?.target) ??
    writable.find(isServed) ??
    writable.find(({ source }) => source === data.source)
  );
}

function isPart({ source, mount }: DataMount): boolean {
  return mount.subpath !== '' || (mount.project !== undefined && mount.source !== source);
}
