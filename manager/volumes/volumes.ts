import type { KeptOperation } from '../../proto/gen/tallship/v1/KeptOperation.ts';
import {
  isEqual,
  type Copy,
  type DataMount,
  type Node,
  type Task,
  type Volume,
  type VolumeMove,
} from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { storageOf, type Transaction, type View } from '../store/index.ts';
import { currentNodes, pinsNothing, stateOn } from './inventory/node-inventory.ts';
import { recordMove, recordStale } from './kept/stale.ts';
import { noteRemoved } from './replication/state.ts';

/** The volume records of one view of the store, overlaid with changes that are not stored yet. */
export class Volumes {
  readonly view: View;
  readonly #changed = new Map<string, Volume>();
  #nodes: readonly Node[] | undefined;
  #silentNodes: readonly Node[] | undefined;
  #moves: readonly VolumeMove[] | undefined;

  constructor(view: View) {
    this.view = view;
  }

  get nodes(): readonly Node[] {
    return (this.#nodes ??= currentNodes(this.view));
  }

  /** Nodes that have not reported since the cluster was restored. */
  get silentNodes(): readonly Node[] {
    return (this.#silentNodes ??= this.nodes.filter(
      (node) => storageOf(this.view, node).isOutdated === true && node.description.hostname !== '',
    ));
  }

  get moves(): readonly VolumeMove[] {
    return (this.#moves ??= this.view.list('VOLUME_MOVE'));
  }

  get(source: string): Volume {
    return this.#changed.get(source) ?? this.view.get('VOLUME', source) ?? emptyVolume(source);
  }

  set(volume: Volume): void {
    const next = this.#withGeneration(volume);
    if (!isEqual(next, this.get(volume.id))) this.#changed.set(volume.id, next);
  }

  #withGeneration(volume: Volume): Volume {
    const { generation, ownerNodeId } = this.get(volume.id);
    return { ...volume, generation: generation + Number(volume.ownerNodeId !== ownerNodeId) };
  }

  startingWith(prefix: string): Volume[] {
    const stored = this.view.withIdPrefix('VOLUME', prefix).filter(({ id }) => !this.#changed.has(id));
    return [...stored, ...this.changes().filter(({ id }) => id.startsWith(prefix))];
  }

  /** The nodes that report data under this volume name or path, whether or not the volume's record lists them. */
  holdersOf(source: string): Node[] {
    return this.nodes.filter((node) => stateOn(this.view, node, source) === 'STORAGE_USED');
  }

  hostnameOf(nodeId: string, source = ''): string {
    const hostname = this.view.get('NODE', nodeId)?.description.hostname ?? copyOn(this.get(source), nodeId)?.hostname;
    return hostname || nodeId;
  }

  /** Records that a task uses the copy on a node. */
  claim({ serviceName: service, slot }: Task, { source, mount }: DataMount, node: Node): void {
    if (pinsNothing(stateOn(this.view, node, source))) return;
    const before = slot === 0 ? this.#withOriginal(this.get(source)) : this.get(source);
    const copy = copyOn(before, node.id) ?? newCopy(this.view, node, source);
    // Take `anonymous` from the stored record, because this scheduling pass may have dropped the record that led the task to its anonymous
    // volume.
    const { anonymous } = { ...this.view.get('VOLUME', source) };
    const volume = {
      ...(anonymous && { anonymous }),
      ...withCopy(before, { ...copy, isGlobal: copy.isGlobal || slot === 0 }),
      projectKey: mount.project?.dataRoot === mount.source ? mount.project.key : before.projectKey,
    };
    if (slot === 0) return this.set(volume);
    const claim = { service, slot, nodeId: node.id };
    const at = before.claims.findIndex((other) => other.service === service && other.slot === slot);
    if (before.claims[at]?.nodeId === node.id) return this.set(volume);
    const claims = at === -1 ? [...before.claims, claim] : before.claims.with(at, claim);
    const isOwner = before.ownerNodeId === '' || before.claims[at]?.nodeId === before.ownerNodeId;
    this.set({ ...volume, claims, ownerNodeId: isOwner ? node.id : before.ownerNodeId });
  }

  /**
   * Records the only existing copy as the owner before a global service creates copies on every node, after which the original could not be
   * identified.
   */
  #withOriginal(volume: Volume): Volume {
    if (volume.copies.length > 0 || volume.wasReset) return volume;
    const [original, other] = this.holdersOf(volume.id);
    if (original === undefined || other !== undefined) return volume;
    return { ...withCopy(volume, newCopy(this.view, original, volume.id)), ownerNodeId: original.id };
  }

  changes(): Volume[] {
    return [...this.#changed.values()];
  }

  /**
   * Writes a volume's record, or removes it if it is empty. `operation` is why copies become stale. Throws `conflict` if the volume has
   * changed since this view.
   */
  write(tx: Transaction, volume: Volume, operation?: KeptOperation): void {
    const { id, copies, claims, wasReset } = volume;
    if (tx.get('VOLUME', id) !== this.view.get('VOLUME', id)) {
      throw new AppError('conflict', `the location of ${id} changed concurrently`);
    }
    if (volume.ownerNodeId === '' && tx.get('VOLUME', id)?.ownerNodeId) noteRemoved(tx, id);
    if (operation?.cause === 'CAUSE_MOVE') recordMove(tx, volume);
    recordStale(tx, volume, operation);
    if (copies.length === 0 && claims.length === 0 && !wasReset) tx.remove('VOLUME', id);
    else tx.put('VOLUME', this.#withGeneration(volume));
  }
}

export function emptyVolume(id: string): Volume {
  const meta = { id, version: 0, createdAtMs: 0, updatedAtMs: 0 };
  const content = { ownerNodeId: '', generation: 0, wasReset: false, copies: [], claims: [], projectKey: '' };
  return { ...meta, ...content, accessMode: 'ACCESS_UNKNOWN' };
}

export function newCopy(view: View, node: Node, source: string): Copy {
  const { hostname, storage } = node.description;
  const unconfirmed = storage === undefined ? 'COPY_ASSUMED' : 'COPY_RESERVED';
  const state = stateOn(view, node, source) === 'STORAGE_USED' ? 'COPY_PRESENT' : unconfirmed;
  return { nodeId: node.id, hostname, state, isGlobal: false, isSuperseded: false, isAdopted: false };
}

export function copyOn({ copies }: Pick<Volume, 'copies'>, nodeId: string): Copy | undefined {
  return copies.find((copy) => copy.nodeId === nodeId);
}

export function currentCopies({ copies }: Pick<Volume, 'copies'>): Copy[] {
  return copies.filter(({ state }) => state !== 'COPY_STALE');
}

export function isStaleOn(volume: Volume | undefined, nodeId: string): boolean {
  return volume !== undefined && copyOn(volume, nodeId)?.state === 'COPY_STALE';
}

export function withCopy(volume: Volume, copy: Copy): Volume {
  const at = volume.copies.findIndex(({ nodeId }) => nodeId === copy.nodeId);
  return { ...volume, copies: at === -1 ? [...volume.copies, copy] : volume.copies.with(at, copy) };
}

/**
 * Drops a copy from the record. The slots that were tied to it, and the volume's ownership if it had that, pass to the node `heirId`, or to
 * no node.
 */
export function withoutCopy(volume: Volume, { nodeId }: Copy, heirId = ''): Volume {
  return {
    ...volume,
    ownerNodeId: volume.ownerNodeId === nodeId ? heirId : volume.ownerNodeId,
    copies: volume.copies.filter((copy) => copy.nodeId !== nodeId),
    claims: volume.claims.map((claim) => (claim.nodeId === nodeId ? { ...claim, nodeId: heirId } : claim)),
  };
}

/** Makes a copy stale. The slots that were tied to it, and the volume's ownership if it had that, pass to the node `heirId`. */
export function withReplacedCopy(volume: Volume, given: Copy, heirId: string): Volume {
  const { isUnchanged: _, ...copy } = given;
  return withCopy(withoutCopy(volume, copy, heirId), { ...copy, state: 'COPY_STALE' });
}

/**
 * Drops a copy that held data from the record. If it was the owner's copy, sets `wasReset`, so that no other copy takes its place unless a
 * user says so.
 */
export function discardCopy(volume: Volume, copy: Copy): Volume {
  return {
    ...withoutCopy(withNoneSuperseded(volume), copy),
    wasReset: volume.wasReset || volume.ownerNodeId === copy.nodeId,
  };
}

/** Marks a copy as stale and removes its timestamp, so that nothing that its node has noted on disk can make it current again. */
export function withStaleCopy(volume: Volume, given: Copy): Volume {
  const { sinceMs: _sinceMs, isUnchanged: _isUnchanged, ...copy } = given;
  return withCopy(discardCopy(volume, copy), { ...copy, state: 'COPY_STALE' });
}

export function withoutCurrentCopies(volume: Volume): Volume {
  return currentCopies(volume).reduce(withStaleCopy, volume);
}

/**
 * Clears `isSuperseded` on all copies, so that none of them may be replaced as redundant. Once the current copy is lost or replaced, the
 * copies that moves left behind may hold data that exists nowhere else.
 */
export function withNoneSuperseded(volume: Volume): Volume {
  return { ...volume, copies: volume.copies.map((copy) => ({ ...copy, isSuperseded: false })) };
}
