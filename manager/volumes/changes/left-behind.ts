/** Refuses a change after which a service would run without its database, and names any other data that it leaves behind. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { Mount } from '../../../proto/gen/tallship/v1/Mount.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { overlaps } from '../../../proto/model/data/data-access.ts';
import { processOf, programOf, serverOf } from '../../../proto/model/data/database-servers.ts';
import { isEqual, isGlobal, optionsOf } from '../../../proto/model/index.ts';
import { normalizeSource, type Service, type Volume, type VolumeUser } from '../../../proto/model/index.ts';
import { disposableLabel } from '../../../proto/model/services/service-options.ts';
import { clusterVersion, type View } from '../../store/index.ts';
import { anonymousLeftBehind } from './anonymous-changes.ts';
import { anonymousDatabasesOf } from '../inventory/anonymous.ts';
import { dataOfSlot, disposesOf, hasData } from '../inventory/data-inventory.ts';
import { hasAnonymousVolumes, stateOn } from '../inventory/node-inventory.ts';
import { describePin } from '../placement/data-faults.ts';
import { explainRefusal } from './explain-refusal.ts';
import type { Findings } from '../settings/check.ts';
import { slotsOf, Users } from '../inventory/users.ts';
import { copyOn, Volumes } from '../volumes.ts';
import { writersOfService, type SpecWriter } from '../inventory/writers.ts';

/** Data that one slot of a stored service writes to. */
interface Held {
  readonly service: Service;
  readonly slot: number;
  readonly writer: SpecWriter;
  readonly nodeIds: readonly string[];
}

/** The maximum number of replicas that are checked, which limits the work of one request. */
const slotsMax = 256;

interface Removal {
  readonly pruned?: readonly string[];
  /**
   * Whether the change is a rollback. A rollback returns to services that have run before, so those that still exist already run on their
   * own data.
   */
  readonly isRollback?: boolean;
  /** The name of the stack, if it currently has no services and `specs` are all of its new ones. */
  readonly emptyStack?: string;
  /** Services that are no longer in the stack's file, and keep running. */
  readonly extra?: readonly string[];
  /** The sources whose data the change carries over to the new specs. */
  readonly carried?: readonly string[];
  /** For other sources: how the user can have the change carry their data over. */
  readonly advice?: ReadonlyMap<string, string>;
}

/**
 * Checks the data that writing `specs` would leave behind. A spec that resembles a pruned service is treated as that service under a new
 * name.
 */
export function leftBehind(
  view: View,
  specs: readonly ServiceSpec[],
  { pruned = [], isRollback = false, emptyStack, extra = [], carried = [], advice }: Removal,
): Findings & { readonly mentions: readonly string[] } {
  if (clusterVersion(view) < 3) return { errors: [], warnings: [], mentions: [] };
  const check = new Check(view, specs, pruned, advice);
  for (const spec of specs) check.update(spec, carried);
  for (const spec of specs) check.create(spec, emptyStack);
  for (const name of pruned) check.prune(name, isRollback);
  for (const name of extra) check.keepExtra(name);
  const warnings = [...check.warnings, ...anonymousLeftBehind(specs, pruned, new Volumes(view))];
  return { errors: [...check.errors], warnings, mentions: check.mentions };
}

class Check {
  readonly errors = new Set<string>();
  readonly warnings = new Set<string>();
  /** The names in `errors` that may be another stack's. */
  readonly mentions: string[] = [];
  readonly #view: View;
  readonly #volumes: Volumes;
  readonly #specs: readonly ServiceSpec[];
  readonly #pruned: readonly string[];
  readonly #advice: Removal['advice'];
  #users: Users | undefined;

  constructor(view: View, specs: readonly ServiceSpec[], pruned: readonly string[], advice: Removal['advice']) {
    this.#advice = advice;
    this.#pruned = pruned;
    this.#view = view;
    this.#volumes = new Volumes(view);
    this.#specs = specs;
  }

  update(spec: ServiceSpec, carried: readonly string[]): void {
    const service = this.#stored(spec.name);
    if (service === undefined || isEqual(service.spec.task.container, spec.task.container)) return;
    this.#checkUnreported(service, spec);
    for (const held of this.#heldBy(service, spec.labels)) {
      if (carried.includes(held.writer.source) || this.#keeps(spec, held)) continue;
      const next = this.#replacement(spec, held);
      const isHandedOver = next === undefined && held.writer.engine === '' && this.#othersOn(held, true).length > 0;
      if (this.#isDatabase(held) && !isHandedOver && !this.#isFilled(next, held)) this.#refuse(spec, held, next);
      else
        this.warnings.add(`service ${spec.name} no longer mounts its data at ${held.writer.target}; ${this.#at(held)}`);
    }
  }

  /**
   * Checks a new service against the databases that removed services left. Such a database belongs to the next service of the same name, or
   * else to a database server of the redeployed stack.
   */
  create(spec: ServiceSpec, emptyStack: string | undefined): void {
    if (this.#stored(spec.name) !== undefined) return;
    const own = this.#view.lookup('VOLUME', 'database', spec.name);
    const ofStack = emptyStack === undefined ? [] : this.#view.lookup('VOLUME', 'stack', emptyStack);
    for (const volume of new Set([...own, ...ofStack])) {
      const { id: source, claims, anonymous } = volume;
      const claim = claims.find(({ service }) => service === spec.name) ?? claims.at(-1);
      const nodeIds = this.#nodesWith(source);
      if (claim === undefined || nodeIds.length === 0 || this.#isTakenOver(volume, spec, claim.slot)) continue;
      const writers = this.#writers(spec, claim.slot);
      const engine = serverOf(processOf(spec))?.engine;
      const uses = writers.filter((one) => (engine === undefined ? one.program !== '' : one.engine !== ''));
      const isOlder = (writer: SpecWriter): boolean =>
        this.#hasRunOn(claim.service, writer) && sinceOf(this.#volumes.get(writer.source)) < sinceOf(volume);
      const holdsDatabase = (writer: SpecWriter): boolean =>
        engine === undefined
          ? this.#volumes.get(writer.source).database !== undefined
          : this.#isFilled(writer) && !isOlder(writer);
      const empty = uses.filter((writer) => !this.#isFilled(writer) || (engine !== undefined && isOlder(writer)));
      const next = empty.find(({ target }) => target === anonymous?.target) ?? empty[0];
      const isOwn = own.includes(volume);
      const isMissed =
        engine === undefined
          ? isOwn && next !== undefined
          : volume.database === 'DATABASE_SERVER' && (isOwn || engine !== 'Redis');
      if (isMissed && !uses.some(holdsDatabase) && !disposesOf(spec, [source, anonymous?.target ?? source])) {
        const target = anonymous?.target ?? next?.target ?? 'the data directory';
        const left = { owner: claim.service, source, target, nodeIds, isMounted: false };
        const { message, mentions } = explainRefusal(spec.name, left, next, this.#volumes);
        this.errors.add(message);
        this.mentions.push(...mentions);
      } else if (isOwn || !this.#specs.some(({ name }) => name === claim.service)) {
        const place = describePin({ source, nodeIds }, this.#volumes);
        this.warnings.add(
          `no service mounts the database of the removed service ${claim.service}; ${place}, and is kept`,
        );
      }
    }
  }

  /** Whether a service still mounts the volume. If `spec` is a database server, a mount by a sidecar does not count. */
  #isTakenOver({ id, projectKey }: Volume, spec: ServiceSpec, slot: number): boolean {
    this.#users ??= Users.of(this.#view);
    const isServer = serverOf(processOf(spec)) !== undefined;
    const isOn = ({ source }: SpecWriter): boolean => overlaps({ path: source }, { path: id });
    return [...this.#specs, ...this.#users.sharing(id).map((user) => user.spec)].some(
      (user) =>
        // A mount of the same Compose project path, or one that replaces it, counts as mounting the volume. `keepProjectData` separately
        // checks where that data is.
        user.task.container.mounts.some(
          ({ project }) => project?.key === projectKey || project?.replaces.includes(id),
        ) ||
        this.#writers(user, slot).some(
          (writer) => isOn(writer) && (user === spec || !isServer || writer.engine !== ''),
        ),
    );
  }

  prune(name: string, isRollback: boolean): void {
    const service = this.#stored(name);
    if (service === undefined) return;
    const peers = this.#specs.filter((spec) => this.#isAlike(spec, service.spec));
    if (peers.length === 1) for (const peer of peers) this.#checkUnreported(service, peer);
    for (const held of this.#heldBy(service, service.spec.labels)) {
      const mounts = (spec: ServiceSpec): boolean =>
        this.#writers(spec, held.slot).some((writer) => overlaps(writer, held.writer));
      const isKept = peers.some(
        (spec) => this.#keeps(spec, held) || (this.#stored(spec.name) !== undefined && mounts(spec)),
      );
      if (isKept) continue;
      const candidates = peers.filter((spec) => !isRollback || this.#stored(spec.name) === undefined);
      const successor = this.#isDatabase(held) ? this.#successor(candidates, held) : undefined;
      if (successor !== undefined) this.#refuse(successor, held, this.#replacement(successor, held));
      else if (!this.#specs.some(mounts)) this.warnings.add(`service ${name} is removed; ${this.#at(held)}`);
    }
  }

  /**
   * Warns if a new server starts without the database of a similar service that keeps running. This is not an error, because without
   * `--prune` the second server may be intended.
   */
  keepExtra(name: string): void {
    const service = this.#stored(name);
    if (service === undefined) return;
    const added = this.#specs.filter(
      (spec) => this.#stored(spec.name) === undefined && this.#isAlike(spec, service.spec),
    );
    for (const held of added.length === 0 ? [] : this.#heldBy(service, service.spec.labels)) {
      const isLeft = this.#isDatabase(held) && !added.some((spec) => this.#keeps(spec, held));
      const successor = isLeft ? this.#successor(added, held) : undefined;
      if (successor !== undefined)
        this.warnings.add(`service ${successor.name} starts without the database of ${name}; ${this.#at(held)}`);
    }
  }

  /**
   * Whether `spec` may be `old` under another name. A built image is named after its service, so for built images the mounts are compared
   * instead of the image names.
   */
  #isAlike(spec: ServiceSpec, old: ServiceSpec): boolean {
    if (imageNameOf(spec) === imageNameOf(old)) return true;
    const engine = serverOf(processOf(old))?.engine;
    if (engine !== undefined) return engine === serverOf(processOf(spec))?.engine;
    if (!hasOwnImage(spec) || !hasOwnImage(old)) return false;
    const targets = this.#writers(old, 1).map(({ target }) => target);
    return (
      this.#writers(spec, 1).some(({ target }) => targets.includes(target)) ||
      (this.#stored(spec.name) === undefined && this.#hadAnonymousDatabase(old.name))
    );
  }

  /**
   * The spec that takes the place of a removed database service without having its data, if any. An existing service counts even if it has
   * data of its own, because it may come from an earlier deploy without `--prune`.
   */
  #successor(peers: readonly ServiceSpec[], held: Held): ServiceSpec | undefined {
    const added = peers.filter(({ name }) => this.#stored(name) === undefined);
    if (added.some((spec) => this.#isFilled(this.#replacement(spec, held), held))) return undefined;
    const program = programOf(processOf(held.service.spec));
    return added[0] ?? peers.find((spec) => this.#replacement(spec, held) ?? programOf(processOf(spec)) === program);
  }

  /**
   * Whether the service has or had a database in an anonymous volume. A volume with `wasReset` counts too, because after `volume forget`
   * the record does not say whether it held a database.
   */
  #hadAnonymousDatabase(name: string): boolean {
    return this.#view.lookup('VOLUME', 'anonymous', name).some((one) => one.database ?? one.wasReset);
  }

  #stored(name: string): Service | undefined {
    const service = this.#view.byName('SERVICE', name);
    return service?.removing === false ? service : undefined;
  }

  #user(spec: ServiceSpec): VolumeUser {
    return { id: this.#view.byName('SERVICE', spec.name)?.id ?? '{{.Service.ID}}', spec };
  }

  /** The spec with a named mount added for each of its anonymous database volumes. */
  #named(spec: ServiceSpec, slot: number): VolumeUser {
    const { id } = this.#user(spec);
    const { task } = spec;
    const anonymous = anonymousDatabasesOf({ id, spec }, slot, this.#view);
    const mounts = [...task.container.mounts, ...anonymous.map(({ mount }) => mount)];
    return { id, spec: { ...spec, task: { ...task, container: { ...task.container, mounts } } } };
  }

  /**
   * The data mounts of a slot, all treated as writable and not disposable, because a read-only or disposable mount still gives access to
   * the data.
   */
  #writers(spec: ServiceSpec, slot: number): SpecWriter[] {
    const { task } = this.#named({ ...spec, labels: withoutDisposable(spec.labels) }, slot).spec;
    const mounts = task.container.mounts.map((mount) => ({ ...mount, readOnly: false }));
    const writable = { ...spec, task: { ...task, container: { ...task.container, mounts } } };
    return writersOfService(this.#user(writable), this.#volumes, slot);
  }

  /** The existing data that a service writes to. Data that the stored labels or the new `labels` mark as disposable is left out. */
  #heldBy(service: Service, labels: ServiceSpec['labels']): Held[] {
    const { spec } = service;
    const replicas = Math.min(Math.max(spec.replicas, 1), slotsMax);
    const slots = isGlobal(spec.mode) ? [0] : slotsOf({ ...service, spec: { ...spec, replicas } }, this.#view);
    const seen = new Set<string>();
    return slots.flatMap((slot) => {
      const lists = [spec, { ...spec, labels }].map((one) => dataOfSlot(this.#user(one), slot, this.#view));
      return writersOfService(this.#named(spec, slot), this.#volumes, slot).flatMap((writer) => {
        const { source, target } = writer;
        if (!lists.every((entries) => hasData(entries, source)) || seen.has(`${source} ${target}`)) return [];
        seen.add(`${source} ${target}`);
        const nodeIds = this.#nodesWith(source);
        return nodeIds.length === 0 ? [] : [{ service, slot, writer, nodeIds }];
      });
    });
  }

  #nodesWith(source: string): string[] {
    const { copies } = this.#volumes.get(source);
    return copies.filter(({ state }) => state === 'COPY_PRESENT' || state === 'COPY_ASSUMED').map((one) => one.nodeId);
  }

  /**
   * Whether the service runs a database on this data. A job or a sidecar may see a database without running on it, and so may a server's
   * backup directory.
   */
  #isDatabase(held: Held): boolean {
    const { engine, program, source } = held.writer;
    if (engine !== '') return true;
    if (program === '' || this.#volumes.get(source).database === undefined) return false;
    return this.#othersOn(held, false).every((other) => other.engine === '');
  }

  /** The mounts through which other services write to the same data, before or after the change. */
  #othersOn({ service, writer }: Held, isAfter: boolean): SpecWriter[] {
    this.#users ??= Users.of(this.#view);
    return this.#users
      .sharing(writer.source)
      .filter(({ id, spec }) => id !== service.id && !(isAfter && this.#pruned.includes(spec.name)))
      .map(({ id, spec }) => ({ id, spec: (isAfter && this.#specs.find(({ name }) => name === spec.name)) || spec }))
      .flatMap((user) => writersOfService(user, this.#volumes))
      .filter((other) => overlaps(other, writer));
  }

  /** Whether the program in the new spec still finds the data that the old spec wrote to. */
  #keeps(spec: ServiceSpec, { service, slot, writer: old }: Held): boolean {
    const before = mountAt(service.spec, old.target);
    // The data counts as kept if the new spec mounts the same Compose project path, or one that replaces it. `keepProjectData` separately
    // checks where that data is.
    const project = mountAt(spec, old.target)?.project;
    if (project !== undefined && (project.key === before?.project?.key || project.replaces.includes(old.source)))
      return true;
    const writers = this.#writers(spec, slot);
    if (old.engine !== '' && serverOf(processOf(spec))?.engine === old.engine)
      return writers.some(({ engine, path }) => engine !== '' && path === old.path);
    // If the spec drops the mount of an anonymous volume, assume that the data is lost. The image may declare the volume too, but only
    // nodes know that.
    if (before?.source === '' && mountAt(spec, old.target) === undefined) return false;
    const { env, argv } = processOf(spec);
    const isOtherImage = imageNameOf(spec) !== imageNameOf(service.spec);
    return writers.some((next) => {
      if (isSamePlace(old, next) || isSamePlace(next, old)) return true;
      if (next.source !== old.source) return false;
      // With the same volume at the same target, the data is kept if only one of the two specs is a known database server. Their paths then
      // differ for the same data, because only a server's path includes its data directory.
      if (next.target === old.target) return next.engine !== old.engine;
      return isOtherImage || next.engine !== '' || [...env, ...argv].some((word) => word.includes(next.target));
    });
  }

  /** The mount that the new spec has at the path where the old spec had its data. */
  #replacement(spec: ServiceSpec, { slot, writer: old }: Held): SpecWriter | undefined {
    const writers = this.#writers(spec, slot);
    const served = old.engine === '' ? undefined : writers.find(({ engine }) => engine !== '');
    return served ?? writers.find(({ target }) => target === old.target);
  }

  #hasRunOn(name: string, { source }: SpecWriter): boolean {
    const { database, claims } = this.#volumes.get(source);
    return database !== undefined && claims.some(({ service, nodeId }) => service === name && nodeId !== '');
  }

  #isFilled(next: SpecWriter | undefined, held?: Held): boolean {
    if (next === undefined || next.source === held?.writer.source) return false;
    // The new mount does not count as holding the data if the service has run on that database before. The service left it for the current
    // database, so it is older.
    if (held !== undefined && this.#hasRunOn(held.service.spec.name, next)) return false;
    const { source } = next;
    const volume = this.#volumes.get(source);
    return (
      this.#nodesWith(source).length > 0 ||
      this.#volumes.nodes.some(
        (node) =>
          copyOn(volume, node.id)?.state !== 'COPY_STALE' &&
          ['STORAGE_USED', 'STORAGE_FOUND'].includes(stateOn(this.#view, node, source) ?? ''),
      )
    );
  }

  /**
   * Refuses to replace a server's anonymous volume before its node has reported the database in it, which takes some seconds. Redis is
   * exempt, because it may never write a database file.
   */
  #checkUnreported(service: Service, spec: ServiceSpec): void {
    const { name } = service.spec;
    const engine = serverOf(processOf(service.spec))?.engine ?? 'Redis';
    if (engine === 'Redis' || this.#hadAnonymousDatabase(name)) return;
    if (this.#writers(service.spec, 1).some((writer) => writer.engine !== '')) return;
    const next = this.#writers(spec, 1).find((writer) => writer.engine !== '');
    const isChanged = spec.name === name ? next !== undefined : this.#stored(spec.name) === undefined;
    const isDisposable = [service.spec, spec]
      .map((one) => optionsOf(one))
      .some(({ disposable, disposableMounts }) => disposable || disposableMounts.length > 0);
    if (!isChanged || isDisposable || isGlobal(spec.mode) || this.#isFilled(next)) return;
    if (!this.#volumes.nodes.some((node) => hasAnonymousVolumes(this.#view, node, service.id))) return;
    this.errors.add(
      `service ${name} runs ${engine} on an anonymous volume that its node has not reported yet, and ${spec.name} would start without it; try again in 15 seconds, or delete it with ${command('service', 'rm', name)}`,
    );
  }

  #at({ writer: { source }, nodeIds }: Held): string {
    return `${describePin({ source, nodeIds }, this.#volumes)}, and is kept`;
  }

  #refuse(spec: ServiceSpec, held: Held, next: SpecWriter | undefined): void {
    const { source, target } = held.writer;
    const { name: owner } = held.service.spec;
    const isMounted = this.#writers(spec, held.slot).some((writer) => writer.source === source);
    const left = { owner, source, target, nodeIds: held.nodeIds, isMounted, advice: this.#advice?.get(source) };
    this.errors.add(explainRefusal(spec.name, left, next, this.#volumes).message);
  }
}

function imageNameOf(spec: ServiceSpec): string {
  return programOf({ ...processOf(spec), argv: [] });
}

/** Whether the image is named after the service. Compose names a built image `<project>-<service>` unless the file gives a name. */
function hasOwnImage(spec: ServiceSpec): boolean {
  const plain = (name: string): string => name.toLowerCase().replaceAll(/[._]/g, '-');
  return plain(imageNameOf(spec)) === plain(spec.name);
}

function mountAt({ task }: ServiceSpec, target: string): Mount | undefined {
  return task.container.mounts.find((mount) => normalizeSource(mount.target) === target);
}

function sinceOf({ copies }: Volume): number {
  return Math.max(0, ...copies.map(({ sinceMs = 0 }) => sinceMs));
}

function withoutDisposable(all: ServiceSpec['labels']): ServiceSpec['labels'] {
  const { [disposableLabel]: _, ...labels } = all;
  return labels;
}

/** Whether `inner` shows the same files as `outer` does at that place in the container. */
function isSamePlace(outer: SpecWriter, inner: SpecWriter): boolean {
  return isWithin(inner.target, outer.target) && inner.path === outer.path + inner.target.slice(outer.target.length);
}
