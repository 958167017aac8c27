import type { StorageInventory } from '../../../proto/gen/tallship/v1/StorageInventory.ts';
import type { StorageState } from '../../../proto/gen/tallship/v1/StorageState.ts';
import { isBindSource, sourceOnNode, type Node, type Task } from '../../../proto/model/index.ts';
import type { Copy, View } from '../../store/index.ts';

interface InventoryIndex {
  readonly states: ReadonlyMap<string, StorageState>;
  /** Slots with anonymous volumes, by service id. */
  readonly anonymous: ReadonlyMap<string, readonly string[]>;
}

const indexes = new WeakMap<StorageInventory, InventoryIndex>();

function indexOf({ description: { storage } }: Node): InventoryIndex | undefined {
  if (storage === undefined) return undefined;
  const index = indexes.get(storage) ?? {
    states: new Map(storage.entries.map(({ source, state }) => [source, state])),
    anonymous: Map.groupBy(storage.anonymousSlots, (slot) => slot.slice(0, slot.indexOf('.'))),
  };
  indexes.set(storage, index);
  return index;
}

export function localSource(node: Node, source: string): string {
  return sourceOnNode(source, { nodeId: node.id, hostname: node.description.hostname });
}

/** What a node last reported; undefined when unknown. Agents list every volume, but only some host paths. */
export function stateOn(node: Node, source: string): StorageState | undefined {
  const index = indexOf(node);
  if (index === undefined) return undefined;
  return index.states.get(localSource(node, source)) ?? (isBindSource(source) ? undefined : 'STORAGE_ABSENT');
}

export function pinsNothing(state: StorageState | undefined): boolean {
  return state === 'STORAGE_SHARED' || state === 'STORAGE_DISPOSABLE';
}

/** The data was on the node and is gone, although nobody removed it. */
export function isMissing(node: Node, source: string, copy: Copy | undefined): boolean {
  const state = stateOn(node, source);
  return state === 'STORAGE_UNMOUNTED' || (state === 'STORAGE_ABSENT' && copy?.state === 'present');
}

export function hasAnonymousVolumes(node: Node, serviceId: string): boolean {
  return indexOf(node)?.anonymous.has(serviceId) === true;
}

export function holdsSlot(node: Node, { serviceId, slot }: Task): boolean {
  return indexOf(node)?.anonymous.get(serviceId)?.includes(`${serviceId}.${slot}`) === true;
}

/** The node that a host became by leaving and rejoining. The hostname must match, because disks get cloned. */
export function successorOf(view: View, nodeId: string, hostname: string): Node | undefined {
  if (view.get('NODE', nodeId)?.status.state === 'READY') return undefined;
  return view
    .nodesWithHostname(hostname)
    .filter(({ id, description }) => id !== nodeId && description.storage?.formerNodeIds.includes(nodeId))
    .toSorted((a, b) => b.createdAtMs - a.createdAtMs)[0];
}

/** All nodes, except former identities of hosts that have rejoined. */
export function currentNodes(view: View): Node[] {
  return view.list('NODE').filter(({ id, description }) => successorOf(view, id, description.hostname) === undefined);
}
