import { isEqual, type DataMount, type Node, type Task } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { volumeLocations, type Copy, type Transaction, type View, type VolumeLocation } from '../../store/index.ts';
import { volumeMoves, type VolumeMove } from '../move/record.ts';
import { currentNodes, pinsNothing, stateOn } from './inventory.ts';

/** The location records of one view, with changes that are not stored yet. */
export class Locations {
  readonly view: View;
  readonly #changed = new Map<string, VolumeLocation>();
  #nodes: readonly Node[] | undefined;
  #moves: readonly VolumeMove[] | undefined;

  constructor(view: View) {
    this.view = view;
  }

  get nodes(): readonly Node[] {
    return (this.#nodes ??= currentNodes(this.view));
  }

  get moves(): readonly VolumeMove[] {
    return (this.#moves ??= volumeMoves.list(this.view));
  }

  get(source: string): VolumeLocation {
    return this.#changed.get(source) ?? volumeLocations.get(this.view, source) ?? emptyLocation(source);
  }

  set(location: VolumeLocation): void {
    if (!isEqual(location, this.get(location.source))) this.#changed.set(location.source, location);
  }

  startingWith(prefix: string): VolumeLocation[] {
    const stored = volumeLocations.list(this.view, prefix).filter(({ source }) => !this.#changed.has(source));
    return [...stored, ...this.changes().filter(({ source }) => source.startsWith(prefix))];
  }

  /** Nodes that report data under this source, whether or not a record says so. */
  holdersOf(source: string): Node[] {
    return this.nodes.filter((node) => stateOn(node, source) === 'STORAGE_USED');
  }

  hostnameOf(nodeId: string, source = ''): string {
    const hostname = this.view.get('NODE', nodeId)?.description.hostname ?? copyOn(this.get(source), nodeId)?.hostname;
    return hostname || nodeId;
  }

  /** Records that a task uses the copy on a node. */
  claim({ serviceName: service, slot }: Task, { source, mount }: DataMount, node: Node): void {
    if (pinsNothing(stateOn(node, source))) return;
    const before = slot === 0 ? this.#withOriginal(this.get(source)) : this.get(source);
    const copy = copyOn(before, node.id) ?? newCopy(node, source);
    const location = {
      ...withCopy(before, { ...copy, isGlobal: copy.isGlobal || slot === 0 }),
      projectKey: mount.project?.dataRoot === mount.source ? mount.project.key : before.projectKey,
    };
    if (slot === 0) return this.set(location);
    const claim = { service, slot, nodeId: node.id };
    const at = before.claims.findIndex((other) => other.service === service && other.slot === slot);
    if (before.claims[at]?.nodeId === node.id) return this.set(location);
    const claims = at === -1 ? [...before.claims, claim] : before.claims.with(at, claim);
    const isPrimary = before.primary === '' || before.claims[at]?.nodeId === before.primary;
    this.set({ ...location, claims, primary: isPrimary ? node.id : before.primary });
  }

  /** A global service is about to create copies everywhere, after which nobody could tell which one came first. */
  #withOriginal(location: VolumeLocation): VolumeLocation {
    if (location.copies.length > 0 || location.wasReset) return location;
    const [original, other] = this.holdersOf(location.source);
    if (original === undefined || other !== undefined) return location;
    return { ...withCopy(location, newCopy(original, location.source)), primary: original.id };
  }

  changes(): VolumeLocation[] {
    return [...this.#changed.values()];
  }

  /** Throws `conflict` when the record has changed since this view. */
  write(tx: Transaction, location: VolumeLocation): void {
    const { source } = location;
    if (volumeLocations.get(tx, source) !== volumeLocations.get(this.view, source)) {
      throw new AppError('conflict', `the location of ${source} changed concurrently`);
    }
    if (isEqual(location, emptyLocation(source))) volumeLocations.remove(tx, source);
    else volumeLocations.put(tx, source, location);
  }
}

export function emptyLocation(source: string): VolumeLocation {
  return { source, primary: '', wasReset: false, copies: [], claims: [], projectKey: '' };
}

export function newCopy(node: Node, source: string): Copy {
  const { hostname, storage } = node.description;
  const unconfirmed = storage === undefined ? 'assumed' : 'reserved';
  const state = stateOn(node, source) === 'STORAGE_USED' ? 'present' : unconfirmed;
  return { nodeId: node.id, hostname, state, isGlobal: false };
}

export function copyOn({ copies }: VolumeLocation, nodeId: string): Copy | undefined {
  return copies.find((copy) => copy.nodeId === nodeId);
}

export function withCopy(location: VolumeLocation, copy: Copy): VolumeLocation {
  const at = location.copies.findIndex(({ nodeId }) => nodeId === copy.nodeId);
  return { ...location, copies: at === -1 ? [...location.copies, copy] : location.copies.with(at, copy) };
}

/** Drops a copy, and passes its claims and its role as primary to the node `heirId`, or to none. */
export function withoutCopy(location: VolumeLocation, { nodeId }: Copy, heirId = ''): VolumeLocation {
  return {
    ...location,
    primary: location.primary === nodeId ? heirId : location.primary,
    copies: location.copies.filter((copy) => copy.nodeId !== nodeId),
    claims: location.claims.map((claim) => (claim.nodeId === nodeId ? { ...claim, nodeId: heirId } : claim)),
  };
}

/** Drops a copy that held data. */
export function discardCopy(location: VolumeLocation, copy: Copy): VolumeLocation {
  return {
    ...withoutCopy(withoutLineage(location), copy),
    wasReset: location.wasReset || location.primary === copy.nodeId,
  };
}

/** Once the current copy is lost or exchanged, those that moves left behind may hold data that exists nowhere else. */
export function withoutLineage(location: VolumeLocation): VolumeLocation {
  return { ...location, copies: location.copies.map(({ isSuperseded: _isSuperseded, ...copy }) => copy) };
}
