import { isEqual, type Node } from '../../../proto/model/index.ts';
import type { VolumeLocation } from '../../store/index.ts';
import { stateOn } from './inventory.ts';

/** The sources whose entry differs between two inventories of a node. */
export function changedEntries(node: Node, previous: Node | undefined): string[] {
  const entries = [node, previous].flatMap((one) => one?.description.storage?.entries ?? []);
  return entries
    .map(({ source }) => source)
    .filter((source) => previous === undefined || stateOn(node, source) !== stateOn(previous, source));
}

function identityOf({ status, description: { hostname, storage } }: Node): unknown[] {
  return [status.state, hostname, storage?.formerNodeIds];
}

/** Finds the location records that a change of a node can affect. */
export class RecordsByNode {
  readonly #sources = new Map<string, Set<string>>();

  replace(previous: VolumeLocation | undefined, location: VolumeLocation | undefined): void {
    for (const { nodeId } of previous?.copies ?? []) {
      const sources = this.#sources.get(nodeId);
      sources?.delete(previous?.source ?? '');
      if (sources?.size === 0) this.#sources.delete(nodeId);
    }
    if (location === undefined) return;
    for (const { nodeId } of location.copies) {
      this.#sources.set(nodeId, (this.#sources.get(nodeId) ?? new Set<string>()).add(location.source));
    }
  }

  /** `previous` is undefined for a node that was added or removed. */
  affectedBy(node: Node, previous: Node | undefined): string[] {
    const changed = changedEntries(node, previous);
    const isSame = previous !== undefined && isEqual(identityOf(node), identityOf(previous));
    if (isSame && changed.length === 0) return [];
    const nodeIds = [node.id, ...(node.description.storage?.formerNodeIds ?? [])];
    const held = nodeIds.flatMap((id) => [...(this.#sources.get(id) ?? [])]);
    // A source with a node placeholder has another name in the inventory.
    return [...changed, ...(isSame ? held.filter((source) => source.includes('{{')) : held)];
  }
}
