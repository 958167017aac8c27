import type { StorageState } from '../../../proto/gen/tallship/v1/StorageState.ts';
import {
  ancestorsOf,
  isBindSource,
  lackingPlacement,
  type DataMount,
  type Node,
  type VolumeUser,
} from '../../../proto/model/index.ts';
import { entryOn, stateOn } from '../inventory/node-inventory.ts';
import { doubtOf, silenceOf, type Wait } from './data-faults.ts';
import { awaitsRefill } from '../inventory/written-files.ts';
import { copyOn, type Volumes } from '../volumes.ts';
import { isSameGroup, needsOneCopy } from './sharing.ts';
import { isSingle, type Users } from '../inventory/users.ts';
import { silentNodesOf } from '../recovery/restored-records.ts';

export interface DataContext {
  readonly volumes: Volumes;
  readonly users: Users;
  /** Asks the nodes to report on a host path. If this function is absent, a path that a node has not reported counts as missing there. */
  readonly probe?: (user: VolumeUser, source: string, nodes: readonly Node[]) => void;
}

/** What one mount means for the placement of one slot. */
export interface Pin {
  /**
   * - `data`: the slot's data is on one of the nodes, so it must run there.
   * - `reachable`: only these nodes have the source, although the slot has no data of its own yet.
   * - `ambiguous`: each node has a copy, and a user must choose.
   * - `avoid`: the slot starts empty, so not on these nodes, which hold other copies.
   * - `prefer`: any node will do, these first.
   * - `probing`: these nodes have yet to report on the path.
   * - `doubt`: it is not known which copy is the newest, and `wait` says why.
   */
  readonly type: 'data' | 'reachable' | 'ambiguous' | 'avoid' | 'prefer' | 'probing' | 'doubt';
  readonly source: string;
  readonly nodeIds: readonly string[];
  readonly wait?: Wait;
}

/** Whether the service's constraints and platforms allow the node, regardless of the node's state. */
export function isEligible({ spec }: VolumeUser, node: Node | undefined): boolean {
  return node !== undefined && lackingPlacement(node, spec.task) === undefined;
}

/** Asks the nodes that could run the service about a host path. Returns the IDs of the nodes that have yet to answer. */
export function probePath(
  user: VolumeUser,
  path: string,
  nodes: readonly Node[],
  { probe, volumes }: DataContext,
): string[] {
  if (probe === undefined || volumes.get(path).ownerNodeId !== '') return [];
  const asked = nodes.filter(
    (node) => node.status.state === 'READY' && node.description.storage !== undefined && isEligible(user, node),
  );
  probe(user, path, asked);
  return asked.filter((node) => stateOn(volumes.view, node, path) === undefined).map(({ id }) => id);
}

export function pinOf(user: VolumeUser, slot: number, mount: DataMount, context: DataContext): Pin {
  const { source } = mount;
  const wait = doubtOf(source, context.volumes);
  if (wait !== undefined) return { type: 'doubt', source, nodeIds: [], wait };
  const claims = context.volumes
    .get(source)
    .claims.filter(({ service }) => service === user.spec.name || isSameGroup(user, context.users.get(service)));
  const claimed = claims.find((claim) => claim.service === user.spec.name && claim.slot === slot)?.nodeId;
  if (claimed) return { type: 'data', source, nodeIds: [claimed] };
  return new FirstPlacement(user, mount, context).pin(new Set(claims.flatMap(({ nodeId }) => nodeId || [])));
}

/** Finds the data for a slot that is not tied to a copy yet, from the strongest evidence to the weakest. */
class FirstPlacement {
  readonly #user: VolumeUser;
  readonly #mount: DataMount;
  readonly #source: string;
  readonly #context: DataContext;
  readonly #needsOneCopy: boolean;

  constructor(user: VolumeUser, mount: DataMount, context: DataContext) {
    this.#user = user;
    this.#mount = mount;
    this.#source = mount.source;
    this.#context = context;
    this.#needsOneCopy = needsOneCopy(user, mount, context);
  }

  /**
   * Returns where the slot may run. `siblings` are the nodes whose copies other slots of the service, or other members of its group,
   * already use.
   */
  pin(siblings: ReadonlySet<string>): Pin {
    if (!this.#needsOneCopy && siblings.size > 0) {
      const unclaimed = this.#otherCopies().filter((nodeId) => !siblings.has(nodeId));
      return { type: 'prefer', source: this.#source, nodeIds: unclaimed };
    }
    return (
      this.#recorded() ??
      this.#probing() ??
      this.#silent() ??
      this.#unrecorded() ??
      this.#shared() ??
      this.#nested() ??
      this.#existing() ?? { type: 'prefer', source: this.#source, nodeIds: [] }
    );
  }

  #recorded(): Pin | undefined {
    const { volumes, users } = this.#context;
    const { claims, ownerNodeId } = volumes.get(this.#source);
    // After an upgrade, several single-replica services may each have their own copy. Choose the first copy on a node that this service's
    // constraints allow.
    const singles = [...Map.groupBy(claims, ({ service }) => service)].flatMap(([name, [first]]) => {
      const user = users.get(name);
      return user !== undefined && isSingle(user) ? (first?.nodeId ?? []) : [];
    });
    const nodeIds = [...singles, ownerNodeId].filter((nodeId) => nodeId !== '');
    return this.#pin('data', [...this.#eligible(nodeIds), ...nodeIds].slice(0, 1));
  }

  #probing(): Pin | undefined {
    if (!isBindSource(this.#source)) return undefined;
    return this.#pin('probing', probePath(this.#user, this.#source, this.#context.volumes.nodes, this.#context));
  }

  /**
   * Makes the slot wait while an eligible node has not reported since the cluster was restored. The volume may have been created there
   * after the snapshot was taken.
   */
  #silent(): Pin | undefined {
    const { volumes } = this.#context;
    const source = this.#source;
    const nodes = silentNodesOf(volumes.get(source), volumes).filter((node) => isEligible(this.#user, node));
    if (nodes.length === 0 || this.#shared() !== undefined) return undefined;
    return { type: 'doubt', source, nodeIds: [], wait: silenceOf(source, nodes, volumes) };
  }

  /**
   * Ties the slot to data that has no record: data from `run`, from before an upgrade, or from after the backup that the cluster was
   * restored from.
   */
  #unrecorded(): Pin | undefined {
    const nodeIds = this.#otherCopies();
    if (this.#context.volumes.get(this.#source).wasReset) return this.#pin('avoid', nodeIds);
    const projectNode = this.#projectNode().filter((nodeId) => nodeIds.includes(nodeId));
    return this.#pin('data', projectNode) ?? this.#oneOf(nodeIds);
  }

  #shared(): Pin | undefined {
    const source = this.#source;
    const shared = this.#reporting('STORAGE_SHARED');
    // A volume on shared storage with driver options ties the slot to no node, because the mount creates the same volume on any node.
    const isPortable = shared.length > 0 && Object.keys(this.#mount.mount.volumeOptions).length > 0;
    if (isPortable || this.#reporting('STORAGE_DISPOSABLE').length > 0) return { type: 'prefer', source, nodeIds: [] };
    return this.#pin('reachable', shared) ?? this.#pin('reachable', this.#reporting('STORAGE_UNMOUNTED'));
  }

  #nested(): Pin | undefined {
    const { volumes } = this.#context;
    if (!isBindSource(this.#source)) return undefined;
    const outer = ancestorsOf(this.#source)
      .map((path) => volumes.get(path))
      .find(({ ownerNodeId, claims }) => ownerNodeId !== '' && claims.length > 0);
    const related = outer === undefined ? volumes.startingWith(`${this.#source}/`) : [outer];
    const pin = this.#oneOf([...new Set(related.flatMap(({ ownerNodeId }) => ownerNodeId || []))]);
    const holder = related.find(({ ownerNodeId }) => ownerNodeId === pin?.nodeIds[0]);
    return pin?.type === 'data' && holder !== undefined ? { ...pin, source: holder.id } : pin;
  }

  #existing(): Pin | undefined {
    const volume = this.#context.volumes.get(this.#source);
    // Fill a project directory again where the slot's other data is, whichever nodes have a checkout.
    if (this.#mount.mount.project !== undefined && awaitsRefill(volume)) return undefined;
    const { copies } = volume;
    const global = copies
      .filter(({ isGlobal, state }) => isGlobal && state !== 'COPY_STALE')
      .map(({ nodeId }) => nodeId);
    // Tie the slot to the project directory's node only while that node is active. Managers are often drained, and the directory is then
    // filled on another node if its files were uploaded.
    const { project } = this.#mount.mount;
    const isActive = this.#context.volumes.view.get('NODE', project?.nodeId ?? '')?.spec.availability === 'ACTIVE';
    const found = this.#reporting('STORAGE_FOUND').filter(
      (nodeId) => nodeId !== project?.nodeId || project.digest === '',
    );
    return (
      this.#pin('reachable', isActive ? this.#projectNode() : []) ??
      this.#pin('reachable', this.#eligible(global)) ??
      this.#pin('reachable', found) ??
      this.#pin('prefer', this.#reporting('STORAGE_EMPTY'))
    );
  }

  #oneOf(nodeIds: readonly string[]): Pin | undefined {
    const eligible = this.#eligible(nodeIds);
    if (eligible.length === 0) return this.#pin('data', nodeIds);
    return this.#pin(eligible.length > 1 && this.#needsOneCopy ? 'ambiguous' : 'data', eligible);
  }

  /** The nodes with data under this volume name or path, except for stale copies and those of global services. */
  #otherCopies(): string[] {
    const { volumes } = this.#context;
    const { copies } = volumes.get(this.#source);
    const nodeIds = new Set(volumes.holdersOf(this.#source).map(({ id }) => id));
    for (const { nodeId, state, isGlobal } of copies) {
      if (state === 'COPY_STALE' || isGlobal) nodeIds.delete(nodeId);
      else if (state !== 'COPY_RESERVED') nodeIds.add(nodeId);
    }
    // Ignore copies that their node marks as stale, unless all are. In that case the task waits on those nodes for a user's decision.
    const current = [...nodeIds].filter((nodeId) => {
      const node = volumes.view.get('NODE', nodeId);
      return node === undefined || entryOn(volumes.view, node, this.#source)?.mark?.isStale !== true;
    });
    return current.length > 0 ? current : [...nodeIds];
  }

  #projectNode(): string[] {
    return this.#eligible([this.#mount.mount.project?.nodeId ?? '']);
  }

  #reporting(state: StorageState): string[] {
    const { volumes } = this.#context;
    const nodes = volumes.nodes.filter((node) => stateOn(volumes.view, node, this.#source) === state);
    return this.#eligible(nodes.map(({ id }) => id));
  }

  #eligible(nodeIds: readonly string[]): string[] {
    const { volumes } = this.#context;
    const volume = volumes.get(this.#source);
    return nodeIds.filter(
      (id) => isEligible(this.#user, volumes.view.get('NODE', id)) && copyOn(volume, id)?.state !== 'COPY_STALE',
    );
  }

  #pin(type: Pin['type'], nodeIds: readonly string[]): Pin | undefined {
    return nodeIds.length === 0 ? undefined : { type, source: this.#source, nodeIds };
  }
}

export function isBinding({ type }: Pin): boolean {
  return type === 'data' || type === 'reachable';
}

/** The nodes that the placement requirements of all mounts (their pins) allow. */
export function commonNodes([first, ...rest]: readonly Pick<Pin, 'nodeIds'>[]): string[] {
  return first?.nodeIds.filter((nodeId) => rest.every(({ nodeIds }) => nodeIds.includes(nodeId))) ?? [];
}
