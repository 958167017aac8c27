/** Decides what a restore does, from a backup and the cluster as it is now. */
import { command as commandOf } from '../../../proto/base/text/command-line.ts';
import type { AnonymousMount } from '../../../proto/gen/tallship/v1/AnonymousMount.ts';
import type { DumpMount } from '../../../proto/gen/tallship/v1/DumpMount.ts';
import type { RestoreDump } from '../../../proto/gen/tallship/v1/RestoreDump.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { VolumeSettings } from '../../../proto/gen/tallship/v1/VolumeSettings.ts';
import { parseCommand } from '../../../proto/model/labels/types.ts';
import {
  canFill,
  dumpFor,
  isSaved,
  labelOf,
  type BackupItem,
  type BackupRun,
  type BackupSource,
} from '../../../proto/model/backups/backups.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { describeSource, isBindSource, mountsOf, normalizeSource, type Node } from '../../../proto/model/index.ts';
import type { RestoreItem } from '../../../proto/model/backups/restore.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { projectsDirectories, type View } from '../../store/index.ts';
import { Users } from '../../volumes/inventory/users.ts';
import { copyOn, Volumes } from '../../volumes/volumes.ts';
import { sharedReason } from '../copies.ts';
import {
  adviseLoad,
  explainUnusedLoad,
  isLeftOut,
  itemsIn,
  leftOut,
  relatedCommand,
  unloadedDump,
  type Scope,
} from './choose.ts';
import { differencesOf, settingsToRestore } from './differences.ts';
import { displacementsOf } from './displaced.ts';
import { currentHolder, requireUsable, Successors } from './hosts.ts';
import { laterJobWarnings, planJobs, type JobsPlan } from './jobs.ts';
import {
  anonymousNameOf,
  hasStack,
  isSingleRun,
  objectsOf,
  savedServices,
  stackOf,
  withoutExisting,
  type Objects,
} from './objects.ts';
import { asPlainCopy, StackCopy } from '../../../proto/model/stacks/stack-copy.ts';
import { SavedState } from './repository.ts';
import { mountChangeOf, placeOf, savedWith, usedWith, type Place } from './slots.ts';
import { isUp } from './state.ts';

export interface PlanInput extends Scope {
  readonly view: View;
  readonly run: BackupRun;
  readonly state: SavedState;
  readonly node: Node | undefined;
  readonly withRelated?: boolean;
}

export interface RestorePlan {
  readonly items: readonly RestoreItem[];
  readonly dumps: readonly RestoreDump[];
  readonly objects: Objects;
  readonly jobs: JobsPlan;
  readonly settings: readonly VolumeSettings[];
  /** The labels that nodes inherit from the hosts that they replace, by node ID. */
  readonly nodeLabels: ReadonlyMap<string, Readonly<Record<string, string>>>;
  readonly warnings: readonly string[];
  /** A message for each volume whose data its services do not get, for example because its dump is not loaded. Each of these messages is also in `warnings`. */
  readonly unrestored: readonly string[];
  readonly leftBehind: readonly AnonymousMount[];
  /** For a stack under another name: the original's host paths of which it gets its own version. */
  readonly copiedPaths: readonly string[];
}

/** A backed-up copy that is to be restored, before its target node is chosen. */
interface Wanted extends Omit<Place, 'source'> {
  readonly backup: BackupItem;
  readonly original: string;
  readonly data: BackupSource;
}

export function planRestore(input: PlanInput): RestorePlan {
  return new Planner(input).plan();
}

class Planner {
  /**
   * The input of the plan. When a single volume or directory is restored, the saved cluster state in it is emptied, because that data is
   * placed according to the current cluster.
   */
  readonly #input: PlanInput;
  readonly #savedState: SavedState;
  readonly #volumes: Volumes;
  readonly #successors: Successors;
  readonly #rehearsal: StackCopy | undefined;
  readonly #warnings: string[] = [];
  readonly #unrestored: string[] = [];
  readonly #leftBehind: AnonymousMount[] = [];

  constructor(input: PlanInput) {
    this.#input = input.source === '' ? input : { ...input, state: new SavedState() };
    this.#savedState = input.state;
    const { view, run, state, stack, name, source, node } = this.#input;
    this.#volumes = new Volumes(view);
    const [saved, inheritsLabels] = [state.list('node'), stack === '' && source === ''];
    this.#successors = new Successors({ volumes: this.#volumes, saved, chosen: node, inheritsLabels });
    const directories = itemsIn(run, input).flatMap(({ sources }) => sources.map((one) => one.source));
    const records = state.list('volume').map(({ id, projectKey }) => ({ source: id, projectKey }));
    const copy = { stack, name, records, projectsDirectories: projectsDirectories(view) };
    this.#rehearsal = stack !== '' && name !== '' ? new StackCopy(copy, directories.filter(isBindSource)) : undefined;
  }

  plan(): RestorePlan {
    const { view, run, state, name, source, stack } = this.#input;
    const all = itemsIn(run, this.#input);
    const objects = this.#objects(all.filter((item) => item.error !== '' && dumpFor(item, all) === undefined));
    this.#noteUnsaved(all, objects);
    this.#requireNoPreview(all.filter(isSaved), objects);
    const own = this.#withoutHealthy(this.#withoutUnmounted(this.#wanted(all.filter(isSaved))));
    if (name !== '') this.#requireSeparate(own, objects);
    const placed = this.#place([...own, ...(name === '' ? this.#companions(own) : [])], objects.services);
    if (stack === '' && source === '')
      for (const { id, description } of state.list('node').filter(isUp))
        this.#successors.of({ nodeId: id, hostname: description.hostname });
    const items = [...placed.values()];
    if (source !== '' && items.length === 0) throw new AppError('failedPrecondition', this.#warnings.join('; '));
    const services = objects.services.map((spec) => {
      const data = items.filter(({ claims }) => claims.some(({ service }) => service === spec.name));
      const nodes = data.flatMap(({ nodeId }) => view.get('NODE', nodeId) ?? []);
      return this.#successors.adapt(spec, nodes, (text) => this.#warnings.push(text));
    });
    const dumps = [...Map.groupBy(placed, ([{ backup }]) => backup)]
      .filter(([{ kind }]) => kind === 'BACKUP_DUMP')
      .map(([backup, parts]) => this.#dump(backup, parts, services));
    const unused = Object.keys(this.#input.loadCommands).find((one) => !dumps.some(({ spec }) => spec.name === one));
    if (unused !== undefined) throw new AppError('invalid', `--load: ${explainUnusedLoad(unused, run, this.#input)}`);
    // Ignore the saved state for a restore with `--as`, because the renamed copy has neither the original's services nor its volume
    // settings.
    const originals = name === '' ? this.#savedState : new SavedState();
    const users = new Set([...placed.keys()].flatMap(({ backup }) => backup.services));
    const saved = savedServices(originals, stack).filter(({ spec }) => source === '' || users.has(spec.name));
    const sources = items.map(({ data }) => data.source);
    const { settings, warnings } = settingsToRestore(view, originals, sources, services);
    const asFiles = new Set(
      [...placed.keys()].flatMap(({ backup }) => (backup.kind === 'BACKUP_DUMP' ? [] : backup.services)),
    );
    this.#warnings.push(...differencesOf(view, originals, saved, objects, asFiles), ...warnings);
    this.#warnings.push(...laterJobWarnings(view, originals, users, sources));
    for (const { message, isRunning } of items.flatMap(({ data }) => displacementsOf(view, saved, data))) {
      this.#warnings.push(message);
      if (isRunning && source === '') this.#unrestored.push(message);
    }
    return {
      items,
      dumps,
      settings,
      objects: withoutExisting({ ...objects, services }, view),
      jobs: this.#jobs(services, [...placed.keys()]),
      nodeLabels: this.#successors.labels,
      leftBehind: this.#leftBehind,
      copiedPaths: this.#rehearsal?.roots ?? [],
      unrestored: this.#unrestored,
      warnings: [...this.#warnings, ...(this.#rehearsal?.warnings ?? [])],
    };
  }

  #jobs(created: readonly ServiceSpec[], restored: readonly Wanted[]): JobsPlan {
    const { run, stack, state } = this.#input;
    const shared = run.items.filter(({ skipped }) => skipped === sharedReason).flatMap(({ sources }) => sources);
    const saved = new Set(savedServices(state, stack).map(({ spec }) => spec.name));
    const names = new Set(created.map(({ name }) => name));
    const exists = (source: string): boolean =>
      this.#rehearsal === undefined &&
      (shared.some((one) => one.source === source) || this.#volumes.holdersOf(source).length > 0);
    return planJobs({
      ...this.#input,
      createdName: (name) =>
        saved.has(name) && names.has(this.#serviceName(name)) ? this.#serviceName(name) : undefined,
      hasData: (source) => restored.some(({ original }) => isWithin(source, original)) || exists(source),
    });
  }

  /** Warns of each item that the backup lacks. Data that a dump may still bring back counts as unrestored. */
  #noteUnsaved(items: readonly BackupItem[], { services }: Objects): void {
    const { view, run } = this.#input;
    for (const item of items.filter((one) => !isSaved(one))) {
      const [user = ''] = unloadedDump(item, run, this.#input)?.services ?? [];
      // Advise loading the dump only if its service exists after the restore. A rehearsal gets no advice, because the command would change
      // the original stack.
      const canLoad = !this.#rehearsal && (view.byName('SERVICE', user) ?? services.find(({ name }) => name === user));
      const reason = (item.error || item.skipped) + (canLoad ? adviseLoad(item, run, this.#input) : '');
      const isSpare = item.skipped !== '' && items.some((one) => isSaved(one) && labelOf(one) === labelOf(item));
      const text = isLeftOut(item)
        ? `${labelOf(item)} ${leftOut}`
        : `the backup does not have ${isSpare ? 'another copy of ' : ''}${labelOf(item)}: ${reason}`;
      this.#warnings.push(text);
      if (canLoad) this.#unrestored.push(text);
    }
  }

  /** Leaves out each anonymous volume whose service mounts something else in its place, because no task would see the restored data. */
  #withoutUnmounted(wanted: readonly Wanted[]): readonly Wanted[] {
    const { view, run, name } = this.#input;
    if (name !== '') return wanted;
    return wanted.filter(({ backup, original, data }) => {
      const change = mountChangeOf({ ...data, source: original }, backup, this.#savedState, view);
      if (change === undefined) return true;
      const subject = describeSource(original, data.anonymous);
      const listed = backup.kind === 'BACKUP_DATA' ? labelOf(backup) : original;
      const advice = `to get its data as a new volume, run ${commandOf('backup', 'restore', listed, '--backup', run.id, '--as', 'NAME')}`;
      if (change === 'unlisted') {
        this.#warnings.push(
          `${subject} is no longer in the spec, so tasks see it only if the image declares it; ${advice}`,
        );
        return true;
      }
      const text = `${subject} cannot be restored in place, because the service now mounts something else there; ${advice}`;
      this.#warnings.push(text);
      this.#unrestored.push(text);
      return false;
    });
  }

  /** Refuses to restore into a preview stack, because the preview's expiry would delete the restored data. */
  #requireNoPreview(items: readonly BackupItem[], { services }: Objects): void {
    const { view, name } = this.#input;
    const stacks = [...services.map(stackOf), ...(name === '' ? items.flatMap((item) => item.stacks) : [])];
    const preview = stacks.find((stack) => view.get('STACK', stack)?.preview !== undefined);
    if (preview !== undefined)
      throw new AppError(
        'failedPrecondition',
        `cannot restore into stack ${preview}, which is a preview; remove it first`,
      );
  }

  #objects(failed: readonly BackupItem[]): Objects {
    const { view, state, source, stack } = this.#input;
    const isRecreated = source === '' && (stack === '' || this.#rehearsal !== undefined || !hasStack(view, stack));
    const missing = (isRecreated ? savedServices(state, stack) : []).filter(
      ({ spec }) => this.#rehearsal !== undefined || view.byName('SERVICE', spec.name) === undefined,
    );
    const services = missing.filter((service) => {
      const { spec } = service;
      const lost = failed.find((item) => item.services.includes(spec.name) || item.stacks.includes(stackOf(spec)));
      const lack = lost && (isLeftOut(lost) ? `${labelOf(lost)} ${leftOut}` : `the backup lacks ${labelOf(lost)}`);
      const reason = lack ?? (isSingleRun(service) && 'the job would run again');
      if (reason) this.#warnings.push(`service ${spec.name} is not created, because ${reason}`);
      return !reason;
    });
    const objects = objectsOf(state, services, isRecreated && stack === '');
    return this.#rehearsal?.objectsOf(objects) ?? objects;
  }

  /**
   * Lists the copies to restore from these items. The owner's copy comes first, so that it gets a node if there are fewer nodes than
   * copies.
   */
  #wanted(items: readonly BackupItem[]): Wanted[] {
    const { source, name } = this.#input;
    const renamed = (data: BackupSource): BackupSource => {
      if (this.#rehearsal !== undefined) return this.#rehearsal.dataOf(data, anonymousNameOf);
      if (data.source !== source) {
        const advice = 'rehearse the stack with --stack and --as';
        throw new AppError('invalid', `the dump of ${source} also fills ${data.source}; ${advice}`);
      }
      if (data.isFile && !isBindSource(name))
        throw new AppError('invalid', `${source} is a single file, so --as needs an absolute path`);
      return asPlainCopy(data, name);
    };
    // Whether a path lies inside another saved directory of the same node. Such a path is restored with that directory.
    const isInner = ({ nodeId }: BackupItem, path: string): boolean =>
      items.some((other) => other.nodeId === nodeId && other.sources.some((one) => path.startsWith(`${one.source}/`)));
    const wantedOf = (backup: BackupItem, saved: BackupSource): Wanted => {
      if (name !== '') {
        const data = renamed(saved);
        const previousNodeId = currentHolder(this.#volumes, data, backup.nodeId);
        return { backup, original: saved.source, data, previousNodeId, hostId: previousNodeId };
      }
      const { source: current, ...nodes } = placeOf(saved, backup, this.#input, this.#volumes);
      return { backup, original: saved.source, data: { ...saved, source: current }, ...nodes };
    };
    return items
      .flatMap((backup) => backup.sources.map((saved) => wantedOf(backup, saved)))
      .filter(({ backup, original }) => !isInner(backup, original))
      .toSorted((a, b) => Number(b.data.slot === 0) - Number(a.data.slot === 0));
  }

  #requireSeparate(wanted: readonly Wanted[], { services, networks }: Objects): void {
    const { view, name } = this.#input;
    const refuse = (reason: string): never => {
      throw new AppError('failedPrecondition', `${reason}; choose another name for --as`);
    };
    if (this.#rehearsal !== undefined && hasStack(view, name)) refuse(`stack ${name} exists`);
    const foreign = networks.flatMap((spec) => view.byName('NETWORK', spec.name) ?? []);
    for (const { spec } of foreign) if (stackOf(spec) !== name) refuse(`network ${spec.name} exists`);
    const users = Users.of(view);
    const mounted = services.flatMap((spec) => mountsOf({ id: '', spec }, 1));
    for (const { source } of [...wanted.map(({ data }) => data), ...mounted]) {
      const [user] = users.sharing(source);
      if (user !== undefined) refuse(`service ${user.spec.name} uses ${describeSource(source)}`);
      const original = wanted.find((one) => isWithin(source, one.original) || isWithin(one.original, source));
      if (original !== undefined) refuse(`${source} overlaps ${original.original}`);
    }
  }

  /**
   * The additional data to restore, from the same backup: the other data of the tasks that use the wanted data. It goes along if the user
   * asks for it, or if the restore moves the task, which needs all its data on one node. Otherwise the plan only names it.
   */
  #companions(wanted: readonly Wanted[]): Wanted[] {
    const { view, run, source: asked, stack, node, withRelated = false } = this.#input;
    const known = new Map<string, string[]>();
    const staying: Wanted[] = [];
    const companions = wanted.flatMap((own) => {
      const { data, hostId, backup } = own;
      const moves = hostId !== '' && this.#home(own) === undefined;
      if (!moves && asked === '' && stack === '') return [];
      const sources = known.get(hostId) ?? wanted.map((one) => one.data.source);
      known.set(hostId, sources);
      const isKnown = (source: string): boolean => sources.some((one) => isWithin(source, one));
      const hostname = hostId === '' ? backup.hostname : this.#volumes.hostnameOf(hostId, data.source);
      const subject = data.anonymous ? describeSource(data.source, data.anonymous) : data.source;
      const note = ({ source, anonymous }: Pick<BackupSource, 'source' | 'anonymous'>, fate: string): void => {
        sources.push(source);
        this.#warnings.push(`${describeSource(source, anonymous)} is used with ${subject} on ${hostname}, and ${fate}`);
      };
      const { saved, current } = hostId === '' ? savedWith(backup, run) : usedWith(data, hostId, run, this.#volumes);
      const isBeside = (one: Wanted): boolean =>
        hostId === '' ? one.backup.nodeId === backup.nodeId : one.hostId === hostId;
      const added = saved.flatMap((source) => {
        const items = itemsIn(run, { source, stack: '', name: '', loadCommands: {} }).filter(isSaved);
        const found = this.#wanted(items).filter((one) => isBeside(one) && !isKnown(one.data.source));
        for (const one of found) note(one.data, moves || withRelated ? 'is restored too' : 'is not restored');
        if (moves || withRelated) return found;
        staying.push(...found);
        return [];
      });
      // The plan has already warned of the unsaved items within its scope.
      const isNoted = (source: string): boolean =>
        itemsIn(run, this.#input).some((item) => item.sources.some((one) => one.source === source));
      for (const one of current.filter(({ source }) => !isKnown(source) && (moves || !isNoted(source)))) {
        const outcome = moves
          ? `its services will ${one.pins ? 'wait' : 'start with an empty one'}`
          : 'it keeps its present data, which may not match';
        note(one, `is not in the backup, so ${outcome}`);
        // List the volume as left behind only if its node is up. Data on a lost node stays behind whatever the user does.
        if (moves && one.anonymous && !one.pins && isUp(view.get('NODE', hostId))) this.#leftBehind.push(one.anonymous);
      }
      return added;
    });
    if (staying.length > 0) {
      const line = relatedCommand(run, this.#input, node?.description.hostname);
      this.#warnings.push(`data from different times may not match; to restore all of it together, run ${line}`);
    }
    return companions;
  }

  /** The node that has the current copy, if the data is restored on that same node. Undefined if the data must go elsewhere. */
  #home({ hostId }: Wanted): Node | undefined {
    const { view, node: chosen } = this.#input;
    const node = view.get('NODE', hostId);
    return isUp(node) && (chosen ?? node).id === node.id ? node : undefined;
  }

  /**
   * Leaves out the healthy copies of data if the chosen node has no copy and another copy is lost. The chosen node then replaces only the
   * lost copy.
   */
  #withoutHealthy(wanted: readonly Wanted[]): Wanted[] {
    const { view, node: chosen } = this.#input;
    const isLost = ({ hostId }: Wanted): boolean => hostId !== '' && !isUp(view.get('NODE', hostId));
    return wanted.filter((one) => {
      const copies = wanted.filter(({ data }) => data.source === one.data.source);
      const replacesLost = chosen && copies.some(isLost) && copies.every(({ hostId }) => hostId !== chosen.id);
      const holder = view.get('NODE', one.hostId);
      if (!replacesLost || !isUp(holder)) return true;
      const subject = describeSource(one.original, one.data.anonymous);
      this.#warnings.push(`the copy of ${subject} on ${holder.description.hostname} stays as it is`);
      return false;
    });
  }

  #place(wanted: readonly Wanted[], created: readonly ServiceSpec[]): Map<Wanted, RestoreItem> {
    const placed = new Map<Wanted, RestoreItem>();
    const hostOf = ({ hostId, backup }: Wanted): string => hostId || backup.nodeId;
    const groups = Map.groupBy(wanted, hostOf);
    // Place the copies that stay on their node first, so that a copy which needs a new node cannot take their place.
    const stays = (one: Wanted): number => Number(this.#home(one) !== undefined);
    for (const one of wanted.toSorted((a, b) => stays(b) - stays(a))) {
      const { backup, data, previousNodeId } = one;
      const group = groups.get(hostOf(one)) ?? [];
      const previousHostname = previousNodeId && this.#volumes.hostnameOf(previousNodeId, data.source);
      const users = new Set(group.flatMap((other) => other.backup.services).map((name) => this.#serviceName(name)));
      const node =
        this.#home(one) ??
        this.#successors.of(
          { nodeId: hostOf(one), hostname: previousHostname || backup.hostname },
          group.map((other) => other.data.source),
          created.filter(({ name }) => users.has(name)),
        );
      requireUsable(node);
      const { hostname } = node.description;
      const { state = 'COPY_STALE' } = { ...copyOn(this.#volumes.get(data.source), node.id) };
      const isTaken = [...placed.values()].some((item) => item.nodeId === node.id && item.data.source === data.source);
      if (isTaken || (node.id !== previousNodeId && state !== 'COPY_STALE')) {
        const copy = `the copy of ${describeSource(one.original, data.anonymous)} from ${backup.hostname}`;
        if (data.slot === 0 && this.#input.node !== undefined)
          throw new AppError('failedPrecondition', `${hostname} has another copy than ${copy}; choose another node`);
        const advice = isUp(this.#input.view.get('NODE', previousNodeId)) ? '' : '; add a node and restore again';
        this.#warnings.push(`${copy} is left out, because ${hostname} has another${advice}`);
        continue;
      }
      const origin = backup.kind === 'BACKUP_DUMP' ? 'ORIGIN_DUMP' : 'ORIGIN_FILES';
      const content = { data, origin, from: backup.snapshotId, bytes: backup.bytes, kept: '' } as const;
      const nodes = { nodeId: node.id, hostname, previousNodeId, previousHostname, previousSinceMs: 0 };
      placed.set(one, { ...content, ...nodes, ...this.#record(one, created) });
    }
    return placed;
  }

  #serviceName(name: string): string {
    return this.#rehearsal?.nameOf(name) ?? name;
  }

  /**
   * The fields for the restored volume's record. The `claims` tie the slots of the new services to the restored copy, so that none of those
   * services can start without the data.
   */
  #record(
    { original, backup, data }: Wanted,
    created: readonly ServiceSpec[],
  ): Pick<RestoreItem, 'claims' | 'anonymous' | 'projectKey'> {
    const saved = this.#input.state.list('volume').find(({ id }) => id === original);
    const { anonymous = data.isAnonymous || this.#input.name === '' ? data.anonymous : undefined, projectKey = '' } = {
      ...saved,
    };
    const claims = (saved?.claims ?? (anonymous ? [{ ...anonymous, nodeId: backup.nodeId }] : []))
      .filter(({ nodeId }) => nodeId === backup.nodeId)
      .map(({ service, slot }) => ({ service: this.#serviceName(service), slot, nodeId: '' }))
      .filter(({ service }) => created.some(({ name }) => name === service));
    return {
      claims,
      projectKey: this.#rehearsal?.keyOf(projectKey) ?? projectKey,
      ...(anonymous && { anonymous: { ...anonymous, service: this.#serviceName(anonymous.service) } }),
    };
  }

  #dump(backup: BackupItem, parts: readonly [Wanted, RestoreItem][], created: readonly ServiceSpec[]): RestoreDump {
    const { view, run } = this.#input;
    const name = this.#serviceName(backup.services[0] ?? '');
    const live = view.byName('SERVICE', name);
    const spec = created.find((one) => one.name === name) ?? live?.spec;
    const [nodeId = '', other] = new Set(parts.map(([, item]) => item.nodeId));
    const refusal = (reason: string): AppError =>
      new AppError('failedPrecondition', `cannot load the dump of service ${name}: ${reason}`);
    if (spec === undefined) throw refusal('the service does not exist; restore its stack with --stack');
    if (other !== undefined) throw refusal('its volumes are on different nodes; name one with --to');
    const mounts = parts.flatMap(([{ original }, item]): DumpMount[] => {
      const { source } = item.data;
      const mounted = this.#rehearsal === undefined ? original : source;
      const { anonymous = this.#volumes.get(mounted).anonymous } = item;
      const targets = anonymous
        ? [{ subpath: '', target: anonymous.target }]
        : targetsOf(spec, live?.id ?? '', mounted);
      if (targets.length === 0) throw refusal(`it no longer mounts ${describeSource(original)}`);
      const files = run.items.filter((one) => canFill(backup, one) && one.sources[0]?.source === original);
      const fate = files.some(isSaved) ? 'are left out because of --load' : 'are not in the backup';
      this.#warnings.push(`${describeSource(source, anonymous)} gets only the ${backup.name}; its other files ${fate}`);
      return targets.map((target) => ({ source, ...target }));
    });
    const given = new Map(Object.entries(this.#input.loadCommands)).get(name) ?? '';
    const command = given === '' ? backup.restoreCommand : parseCommand(given.trim());
    if (command === undefined) throw refusal('--load needs a shell command, or a JSON array of arguments');
    return { snapshotId: backup.snapshotId, command, nodeId, spec, mounts };
  }
}

/** The mounts through which any slot of the service sees the volume or path `source`, or a directory in it. */
function targetsOf(spec: ServiceSpec, id: string, source: string): Omit<DumpMount, 'source'>[] {
  const { task } = spec;
  const slots = [0, 1, ...(source.match(/\d+/g) ?? []).map(Number)];
  return task.container.mounts.flatMap((mount) => {
    const user = { id, spec: { ...spec, task: { ...task, container: { ...task.container, mounts: [mount] } } } };
    const found = slots.flatMap((slot) => mountsOf(user, slot)).find((one) => isWithin(one.source, source));
    if (found === undefined) return [];
    const path = mount.project !== undefined && isWithin(mount.source, source) ? mount.source : found.source;
    const subpath = normalizeSource(`/${path.slice(source.length)}/${mount.subpath}`).slice(1);
    return [{ subpath, target: mount.target }];
  });
}
