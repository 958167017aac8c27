import type { StorageEntry } from '../../proto/gen/tallship/v1/StorageEntry.ts';
import { isEqual, type Node } from '../../proto/model/index.ts';
import { embeddedStorageOf, noStorage, type StorageContent } from '../legacy/node-storage.ts';
import { clusterVersion } from './encoding.ts';
import type { Transaction } from './transaction.ts';
import type { View } from './view.ts';

const indexes = new WeakMap<readonly StorageEntry[], ReadonlyMap<string, StorageEntry>>();
const directories = new WeakMap<View, readonly string[]>();

const isSeparate = (view: View): boolean => clusterVersion(view) >= 3;

export function storageOf(from: Pick<View, 'get'>, node: Node): StorageContent {
  return from.get('NODE_STORAGE', node.id) ?? embeddedStorageOf(node);
}

export function entriesBySource(entries: readonly StorageEntry[]): ReadonlyMap<string, StorageEntry> {
  const index = indexes.get(entries) ?? new Map(entries.map((entry) => [entry.source, entry]));
  indexes.set(entries, index);
  return index;
}

/** Stores the inventory that an agent reported, and returns the rest of the description for the Node. */
export function putInventory(tx: Transaction, node: Node, description: Node['description']): Node['description'] {
  if (!isSeparate(tx.view)) return description;
  const { entries, anonymousSlots } = description.storage ?? noStorage;
  putStorage(tx, node, { entries, anonymousSlots });
  const storage = description.storage && { ...description.storage, entries: [], anonymousSlots: [] };
  return { ...description, ...(storage && { storage }) };
}

export function putStorageRequest(tx: Transaction, nodeId: string, request: StorageContent['request']): void {
  const node = tx.get('NODE', nodeId);
  if (node !== undefined && isSeparate(tx.view)) putStorage(tx, node, { request });
  else tx.patch('NODE', nodeId, { storageRequest: request });
}

/**
 * Writes a node's `NODE_STORAGE` object if it has changed. The first write after an upgrade also migrates the storage data that is embedded
 * in the Node.
 */
function putStorage(tx: Transaction, node: Node, changes: Partial<StorageContent>): void {
  const before = storageOf(tx, node);
  const { isOutdated: _, ...reported } = before;
  const storage = { ...(changes.entries === undefined ? before : reported), ...changes };
  const isEmbedded = tx.get('NODE_STORAGE', node.id) === undefined && !isEqual(before, noStorage);
  if (isEmbedded || !isEqual(storage, before)) tx.put('NODE_STORAGE', { ...storage, id: node.id });
}

/**
 * Returns the Node as it is sent to its agent, with the storage request merged in. Its version also increases when the node's storage
 * object changes.
 */
export function nodeForAgent(view: View, id: string): Node | undefined {
  const [node, storage] = [view.get('NODE', id), view.get('NODE_STORAGE', id)];
  if (node === undefined || storage === undefined) return node;
  return { ...node, storageRequest: storage.request, version: Math.max(node.version, storage.version) };
}

/** The directories in which the nodes keep project files. */
export function projectsDirectories(view: View): readonly string[] {
  const found = directories.get(view) ?? [
    ...new Set(view.list('NODE').flatMap(({ description }) => description.storage?.projectsDirectory || [])),
  ];
  directories.set(view, found);
  return found;
}
