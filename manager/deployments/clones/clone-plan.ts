/** Decides which data of another stack a deploy clones, on which node, and under which name. */
import { hash } from 'node:crypto';
import type { AnonymousMount } from '../../../proto/gen/tallship/v1/AnonymousMount.ts';
import type { DeploymentStepInput } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { DesiredStack } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import { dataLocationOf } from '../../../proto/model/data/project-data.ts';
import { backupLabel, withoutSettings, type Labels } from '../../../proto/model/data/replication-options.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import {
  describeSource,
  isBindSource,
  isGlobal,
  mountsOf,
  normalizeSource,
  type Copy,
  type DataMount,
  type Deployment,
  type Node,
  type Service,
} from '../../../proto/model/index.ts';
import { repositoryOf } from '../../../proto/model/rights/image-rights.ts';
import { nameInPreview } from '../../../proto/model/stacks/preview-names.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { View } from '../../store/index.ts';
import { anonymousVolumesOf, mountsAnonymous } from '../../volumes/inventory/anonymous.ts';
import { dataOf, disposesOf, type DataEntry } from '../../volumes/inventory/data-inventory.ts';
import { isMissing, isRolledBack, pinsNothing, stateOn } from '../../volumes/inventory/node-inventory.ts';
import { stacksOfVolume } from '../../volumes/stack-ownership.ts';
import { currentCopies, emptyVolume } from '../../volumes/volumes.ts';

export interface CloneRequest {
  readonly stack: string;
  readonly from: string;
  /** The request ID of the deployment, from which the names of cloned anonymous volumes are derived. */
  readonly requestId: string;
  /** The specs that the deployment is about to write. */
  readonly specs: readonly ServiceSpec[];
}

/** One copy of the original data, and the clone that is made from it on the same node. */
export interface Clone extends Target {
  readonly original: string;
  readonly node: Node;
  readonly isOwner: boolean;
  /** Whether the copy is one of the per-node copies of a global service. */
  readonly isGlobal: boolean;
  /** The services that mount the original. */
  readonly users: readonly Service[];
}

export interface ClonePlan {
  readonly clones: readonly Clone[];
  /** Warnings about the data that is not cloned. */
  readonly warnings: readonly string[];
}

interface Slot {
  readonly service: string;
  readonly slot: number;
}

/** Data that the deploy's services mount. */
interface Target {
  readonly source: string;
  readonly labels: Labels;
  readonly projectKey: string;
  readonly anonymous?: AnonymousMount;
  readonly claims: readonly Slot[];
}

interface Original extends DataEntry {
  readonly service: Service;
  /** The name of the corresponding service in the stack that gets the clones. */
  readonly counterpart: string;
  readonly projectKey: string;
}

/**
 * Plans the clones without side effects. Throws if some original data cannot be read at the moment, because the services must not start
 * without it.
 */
export function planClones(view: View, request: CloneRequest): ClonePlan {
  return new Planner(view, request).plan();
}

/** The clone request of the deployment's current step. Undefined unless that step clones another stack's data. */
export function cloneRequestOf({ status: { stack }, requestId, steps }: Deployment): CloneRequest | undefined {
  const from = steps[0]?.dataFrom;
  if (from === undefined) return undefined;
  const written = steps.filter(({ action }) => action === 'STEP_APPLY' || action === 'STEP_CREATE_STOPPED');
  const specs = [...new Map(written.flatMap(({ services }) => services).map((spec) => [spec.name, spec])).values()];
  return { stack, from, requestId, specs };
}

export function clonesAnything(view: View, request: CloneRequest): boolean {
  try {
    return planClones(view, request).clones.length > 0;
  } catch (error) {
    // Ignore a planning error here, because the cloner reports it.
    if (error instanceof AppError) return false;
    throw error;
  }
}

function slotsOf({ mode, replicas }: ServiceSpec): number[] {
  return isGlobal(mode) ? [0] : Array.from({ length: Math.max(1, replicas) }, (_, at) => at + 1);
}

function projectKeyOf(mount: DataMount['mount'] | undefined): string {
  return (mount && dataLocationOf(mount)?.rootKey) ?? '';
}

class Planner {
  readonly #view: View;
  readonly #request: CloneRequest;
  readonly #services: readonly Service[];
  readonly #originals: readonly Original[];
  readonly #matched = new Set<string>();
  readonly #warnings = new Set<string>();

  constructor(view: View, request: CloneRequest) {
    const { from } = request;
    this.#view = view;
    this.#request = request;
    this.#services = view.lookup('SERVICE', 'stack', from).filter(({ removing }) => !removing);
    this.#originals = this.#services.flatMap((service) =>
      dataOf(service, view).map((entry) => {
        const mounted = mountsOf(service, entry.slot).find(({ source }) => source === entry.source);
        const counterpart = this.#renamed(service.spec.name);
        return { ...entry, service, counterpart, projectKey: projectKeyOf(mounted?.mount) };
      }),
    );
  }

  plan(): ClonePlan {
    const { stack, from, specs } = this.#request;
    const added = specs.filter(({ name }) => this.#view.byName('SERVICE', name) === undefined);
    if (this.#services.length === 0 && (added.length > 0 || this.#mounted().length > 0))
      throw new AppError('notFound', `cannot clone the data of stack ${from}: no such stack`);
    const clones = [...this.#named(), ...added.flatMap((spec) => this.#anonymous(spec))];
    for (const { source, anonymous, counterpart, target, exclusion } of this.#originals) {
      const spec = added.find(({ name }) => name === counterpart);
      if (spec === undefined || this.#matched.has(source) || (anonymous && exclusion)) continue;
      const isMounted = mountsOf({ id: '', spec }, 1).some(({ mount }) => normalizeSource(mount.target) === target);
      const reason = exclusion || `stack ${stack} keeps no data at ${target} of service ${counterpart}`;
      if (!isMounted) this.#warnings.add(`${describeSource(source, anonymous)} is not cloned, because ${reason}`);
    }
    for (const spec of added) this.#warnOfEmptyAnonymous(spec);
    return { clones, warnings: [...this.#warnings] };
  }

  /**
   * Warns about a new service's anonymous volumes that start empty. A spec does not list the volumes that its image declares, so those are
   * inferred from an original service with the same image, which may be this service under another name.
   */
  #warnOfEmptyAnonymous(spec: ServiceSpec): void {
    const { from } = this.#request;
    const { name: service, task } = spec;
    const declared = task.container.mounts.filter(({ type, source }) => type === 'VOLUME' && source === '');
    const anonymous = this.#originals.filter((one) => one.anonymous !== undefined);
    const ofImage = anonymous.filter(
      (one) =>
        one.exclusion === '' &&
        repositoryOf(one.service.spec.task.container.image) === repositoryOf(task.container.image) &&
        !this.#request.specs.some(({ name }) => name === one.counterpart) &&
        this.#services.every((other) => this.#renamed(other.spec.name) !== service),
    );
    for (const target of [...declared, ...ofImage].map((one) => normalizeSource(one.target))) {
      const hasOriginal = anonymous.some((one) => one.counterpart === service && one.target === target);
      if (hasOriginal || !mountsAnonymous(task, target) || disposesOf(spec, [target])) continue;
      const volume = describeSource('', { service, slot: 1, target });
      this.#warnings.add(`${volume} starts empty, because stack ${from} has no such data on its nodes`);
    }
  }

  #renamed(name: string): string {
    const { stack, from } = this.#request;
    return nameInPreview(from, stack, name);
  }

  /**
   * The mounts to clone into: the stack's own volumes and project directories that have no data yet. All other mounts are shared, and stay
   * as they are.
   */
  #mounted(): (DataMount & Slot)[] {
    const { stack, specs } = this.#request;
    const all = specs.flatMap((spec) =>
      slotsOf(spec).flatMap((slot) =>
        mountsOf({ id: '', spec }, slot).map((mount) => ({ ...mount, service: spec.name, slot })),
      ),
    );
    const isOwn = ({ mount }: DataMount): boolean =>
      stackOf({ labels: mount.volumeLabels }) === stack || isWithin(projectKeyOf(mount), stack);
    const isInner = ({ source }: DataMount): boolean => all.some((one) => source.startsWith(`${one.source}/`));
    return all.filter((one) => isOwn(one) && !isInner(one) && !this.#hasData(one.source));
  }

  /** Whether a source already has data. For a directory, the data of the directories above and below it counts too. */
  #hasData(source: string): boolean {
    const around = isBindSource(source)
      ? this.#view.list('VOLUME').filter(({ id }) => isWithin(id, source) || isWithin(source, id))
      : [this.#view.get('VOLUME', source) ?? { copies: [] }];
    return around.some((volume) => currentCopies(volume).length > 0);
  }

  #named(): Clone[] {
    return [...Map.groupBy(this.#mounted(), ({ source }) => source)].flatMap(([source, mounts]) => {
      const original = mounts.map((one) => this.#originalOf(one)).find(Boolean);
      const mount = mounts[0]?.mount;
      if (original === undefined || mount === undefined)
        return this.#startsEmpty(source, `stack ${this.#request.from} has no such data on its nodes`);
      if (Object.keys(mount.volumeOptions).length > 0)
        throw new AppError('invalid', `cannot clone into volume ${source}, because it has driver options`);
      const { [backupLabel]: backup } = mount.volumeLabels;
      const labels = { ...withoutSettings(mount.volumeLabels), ...(backup !== undefined && { [backupLabel]: backup }) };
      const claims = mounts.map(({ service, slot }) => ({ service, slot }));
      return this.#clonesOf(original, { source, labels, projectKey: projectKeyOf(mount), claims });
    });
  }

  /**
   * Finds the original data for a mount. A stack's own volumes and directories are matched by name. Other data is matched by service, slot
   * and mount target.
   */
  #originalOf({ source, mount, service, slot }: DataMount & Slot): Original | undefined {
    const { stack, from } = this.#request;
    const key = projectKeyOf(mount);
    const named = this.#originals.filter((one) => one.anonymous === undefined && one.source !== source);
    const isNamesake = (one: Original): boolean =>
      key === '' ? this.#renamed(one.source) === source : one.projectKey === from + key.slice(stack.length);
    const isInPlace = (one: Original): boolean =>
      one.counterpart === service && one.slot === slot && one.target === normalizeSource(mount.target);
    const hasDefaultName = (one: Original): boolean =>
      one.source.startsWith(`${from}_`) && stacksOfVolume(this.#view, one.source).includes(from);
    const foreign = named.filter((one) => !hasDefaultName(one) && one.projectKey === '');
    return named.find(isNamesake) ?? foreign.find(isInPlace);
  }

  /** Plans the clones of a service's anonymous volumes. Call it only for a new service, because an existing one has volumes of its own. */
  #anonymous(spec: ServiceSpec): Clone[] {
    const { stack, requestId } = this.#request;
    return this.#originals.flatMap((original) => {
      const { counterpart: service, slot, target, exclusion } = original;
      const isUsed = service === spec.name && slotsOf(spec).includes(slot) && mountsAnonymous(spec.task, target);
      if (original.anonymous === undefined || !isUsed || disposesOf(spec, [target])) return [];
      this.#matched.add(original.source);
      const kept = anonymousVolumesOf({ serviceName: service, slot }, this.#view);
      if (kept.some(({ anonymous, ownerNodeId }) => anonymous?.target === target && ownerNodeId !== '')) return [];
      if (exclusion !== '') {
        this.#warnings.add(`${describeSource('', original.anonymous)} is not cloned, because ${exclusion}`);
        return [];
      }
      const source = hash('sha256', `${stack}/${requestId}/${original.source}`);
      const [anonymous, claims] = [{ service, slot, target }, [{ service, slot }]];
      return this.#clonesOf(original, { source, labels: {}, projectKey: '', anonymous, claims });
    });
  }

  /**
   * Plans a clone of each current copy on the copy's own node. Each slot gets the clone of the copy that the same slot of the original
   * service uses.
   */
  #clonesOf(original: Original, target: Target): Clone[] {
    const { source } = original;
    const volume = this.#view.get('VOLUME', source) ?? emptyVolume(source);
    const users = [...new Set(this.#originals.filter((one) => one.source === source).map((one) => one.service))];
    const common = { ...target, original: source, users, isOwner: true, isGlobal: false };
    this.#matched.add(source);
    if (original.nodeId !== undefined)
      return this.#holderOf(original, original.nodeId).map((node) => ({ ...common, node }));
    if (volume.isUnverified) throw this.#unreadable(original, 'its newest copy is not known yet');
    const nodeIdOf = ({ service, slot }: Slot): string =>
      volume.claims.find((one) => this.#renamed(one.service) === service && one.slot === slot)?.nodeId ||
      volume.ownerNodeId;
    const clones = currentCopies(volume).flatMap((copy) => {
      const claims = target.claims.filter((one) => one.slot > 0 && nodeIdOf(one) === copy.nodeId);
      const isOwner = volume.ownerNodeId === copy.nodeId;
      const isGlobal = copy.isGlobal && target.claims.some(({ slot }) => slot === 0);
      if (!isOwner && !isGlobal && claims.length === 0) return [];
      return this.#holderOf(original, copy.nodeId, copy).map((node) => ({
        ...common,
        claims,
        node,
        isOwner,
        isGlobal,
      }));
    });
    if (clones.length > 0) return clones;
    return this.#startsEmpty(target.source, `${describeSource(source)} ${this.#lackOf(original)}`);
  }

  #lackOf({ source, exclusion }: Original): string {
    const states = this.#view.list('NODE').map((node) => stateOn(this.#view, node, source));
    if (states.includes('STORAGE_SHARED')) return 'is on a network file system, or is a file of the host';
    return exclusion !== '' || states.some(pinsNothing) ? 'is disposable' : 'has no data yet';
  }

  /** The node that holds a copy, as a list that is empty if no task has created the copy yet. Throws if the copy cannot be read. */
  #holderOf(original: Original, nodeId: string, copy?: Copy): Node[] {
    const node = this.#view.get('NODE', nodeId);
    const hostname = node?.description.hostname ?? copy?.hostname;
    if (node === undefined || node.status.state === 'DOWN') throw this.#unreadable(original, `${hostname} is down`);
    if (versionOf(node) < 4) throw this.#unreadable(original, `${hostname} is too old; upgrade it`);
    if (isMissing(this.#view, node, original.source, copy))
      throw this.#unreadable(original, `it is missing on ${hostname}`);
    if (isRolledBack(copy)) throw this.#unreadable(original, `the copy on ${hostname} is outdated`);
    const state = stateOn(this.#view, node, original.source);
    return state === 'STORAGE_USED' || copy?.state === 'COPY_PRESENT' ? [node] : [];
  }

  #startsEmpty(source: string, reason: string): never[] {
    this.#warnings.add(`${describeSource(source)} starts empty, because ${reason}`);
    return [];
  }

  #unreadable({ source, anonymous }: Original, reason: string): AppError {
    return new AppError('failedPrecondition', `cannot clone ${describeSource(source, anonymous)}: ${reason}`);
  }
}

/**
 * The step that clones data. A deploy that clones nothing also gets it if an earlier deploy left unfinished clones, so that they are
 * discarded before services start on them.
 */
export function cloneSteps(view: View, stack: string, { dataFrom }: DesiredStack): DeploymentStepInput[] {
  if (dataFrom) return [{ action: 'STEP_CLONE_DATA', dataFrom }];
  return view.get('STACK', stack)?.unfinishedClones.length ? [{ action: 'STEP_CLONE_DATA' }] : [];
}
