import type { StorageEntry } from '../../../proto/gen/tallship/v1/StorageEntry.ts';
import type { StorageState } from '../../../proto/gen/tallship/v1/StorageState.ts';
import {
  describeSource,
  isBindSource,
  sourceOnNode,
  type Copy,
  type Node,
  type Task,
} from '../../../proto/model/index.ts';
import { entriesBySource, storageOf, type View } from '../../store/index.ts';

const slots = new WeakMap<readonly string[], ReadonlySet<string>>();

/** The slots that have anonymous volumes on the node. The set holds both `<service id>.<slot>` and `<service id>` keys. */
function anonymousOn(view: View, node: Node): ReadonlySet<string> {
  const { anonymousSlots } = storageOf(view, node);
  const index =
    slots.get(anonymousSlots) ?? new Set(anonymousSlots.flatMap((slot) => [slot, slot.slice(0, slot.indexOf('.'))]));
  slots.set(anonymousSlots, index);
  return index;
}

/** Describes a volume or directory for a message. Do not use the result in a suggested command, which needs the exact name or path. */
export function describeData(source: string, view: View): string {
  return describeSource(source, view.get('VOLUME', source)?.anonymous);
}

export function describeAll(sources: readonly string[], view: View): string {
  return [...new Set(sources.map((source) => describeData(source, view)))].join(', ');
}

/**
 * Readable descriptions of the anonymous volumes among `sources`. Clients need them because the names are generated and clients have no
 * volume records.
 */
export function descriptionsOf(sources: readonly string[], view: View): Record<string, string> {
  const anonymous = sources.filter((source) => view.get('VOLUME', source)?.anonymous);
  return Object.fromEntries(anonymous.map((source) => [source, describeData(source, view)]));
}

export function localSource(node: Node, source: string): string {
  return sourceOnNode(source, { nodeId: node.id, hostname: node.description.hostname });
}

export function entryOn(view: View, node: Node, source: string): StorageEntry | undefined {
  return entriesBySource(storageOf(view, node).entries).get(localSource(node, source));
}

/** Whether one of the nodes has files at a host path that the cluster has not put there. No advice may lead to their deletion. */
export function isFoundPath(view: View, source: string, nodes: readonly Node[] = view.list('NODE')): boolean {
  return nodes.some((node) => {
    const { isFound = false, state, keptFrom } = { ...entryOn(view, node, source) };
    return isFound || (state === 'STORAGE_FOUND' && keptFrom === undefined);
  });
}

/**
 * The state that a node last reported for a volume or host path, or undefined if it is unknown. Agents list every volume, but only some
 * host paths.
 */
export function stateOn(view: View, node: Node, source: string): StorageState | undefined {
  if (node.description.storage === undefined) return undefined;
  return entryOn(view, node, source)?.state ?? (isBindSource(source) ? undefined : 'STORAGE_ABSENT');
}

/** Whether the node reports that each of these volumes and directories exists there as local data. */
export function reportsAll(view: View, nodeId: string, sources: readonly string[]): boolean {
  const node = view.get('NODE', nodeId);
  const exists = (state: StorageState | undefined): boolean => state === 'STORAGE_USED' || state === 'STORAGE_EMPTY';
  return node !== undefined && sources.every((source) => exists(stateOn(view, node, source)));
}

export function pinsNothing(state: StorageState | undefined): boolean {
  return state === 'STORAGE_SHARED' || state === 'STORAGE_DISPOSABLE';
}

/** Whether a node is up, and reports that it does not have a volume or directory. */
export function reportsGone(view: View, nodeId: string, source: string): boolean {
  const node = view.get('NODE', nodeId);
  const state = node?.status.state === 'READY' ? stateOn(view, node, source) : undefined;
  return state === 'STORAGE_ABSENT' || state === 'STORAGE_REMOVED';
}

/** Whether data that was on the node is gone or unmounted, although nobody gave it up. */
export function isMissing(view: View, node: Node, source: string, copy: Copy | undefined): boolean {
  const state = stateOn(view, node, source);
  const isGone = state === 'STORAGE_ABSENT' || state === 'STORAGE_REMOVED';
  return state === 'STORAGE_UNMOUNTED' || (isGone && copy?.state === 'COPY_PRESENT');
}

export function isRolledBack(copy: Copy | undefined): boolean {
  return copy?.state === 'COPY_PRESENT' && copy.isRolledBack === true;
}

export function hasAnonymousVolumes(view: View, node: Node, serviceId: string): boolean {
  return anonymousOn(view, node).has(serviceId);
}

export function holdsSlot(view: View, node: Node, { serviceId, slot }: Pick<Task, 'serviceId' | 'slot'>): boolean {
  return anonymousOn(view, node).has(`${serviceId}.${slot}`);
}

export function claimsFormerId({ description }: Node, nodeId: string): boolean {
  return description.storage?.formerNodeIds.includes(nodeId) === true;
}

/**
 * The new node of a host that left the cluster and joined again. The hostname must match as well as the former node ID, because a cloned
 * disk has the same IDs.
 */
export function successorOf(view: View, nodeId: string, hostname: string): Node | undefined {
  if (view.get('NODE', nodeId)?.status.state === 'READY') return undefined;
  return view
    .nodesWithHostname(hostname)
    .filter((node) => node.id !== nodeId && claimsFormerId(node, nodeId))
    .toSorted((a, b) => b.createdAtMs - a.createdAtMs)[0];
}

/** All nodes, except former identities of hosts that have rejoined. */
export function currentNodes(view: View): Node[] {
  return view.list('NODE').filter(({ id, description }) => successorOf(view, id, description.hostname) === undefined);
}

/** Whether the node has data under this name that the cluster does not know as a copy, such as from a disk that was put back. */
export function hasUnrecordedData(view: View, node: Node, source: string): boolean {
  const isRecorded = view.get('VOLUME', source)?.copies.some(({ nodeId }) => nodeId === node.id);
  return !isRecorded && stateOn(view, node, source) === 'STORAGE_USED';
}
