/** What a promotion does with the project directories and files that its target can fill from the deploy's files. */
import type { KeptOperation } from '../../../proto/gen/tallship/v1/KeptOperation.ts';
import type { MoveMember } from '../../../proto/gen/tallship/v1/MoveMember.ts';
import { ownerOfSlot, type Node } from '../../../proto/model/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import { entryOn, stateOn } from '../inventory/node-inventory.ts';
import { writtenFilesOf } from '../inventory/written-files.ts';
import { copyOn, newCopy, Volumes, withCopy, withNoneSuperseded, withReplacedCopy } from '../volumes.ts';

/** The part of a replication group that this file needs. */
interface Refill {
  readonly view: View;
  readonly ownerId: string;
  readonly members: readonly MoveMember[];
  readonly refillable: readonly string[];
  readonly unreplicated: readonly string[];
}

/** The copies that the slots would find on the node. A writable file may have another path there than on the owner. */
function earlierCopiesOn(node: Node, { view, members, refillable }: Refill): string[] {
  const files = members.flatMap(({ serviceId, slot }) => {
    const service = view.get('SERVICE', serviceId);
    return service === undefined ? [] : writtenFilesOf(ownerOfSlot(service, slot), node.id, view);
  });
  const sources = new Set([...refillable, ...files.map(({ source }) => source)]);
  return [...sources].filter((source) => stateOn(view, node, source) === 'STORAGE_USED');
}

/** Why a promotion cannot use the node: an earlier copy there has changes, on which no task may start. Undefined if it can. */
export function obstacleToRefill(group: Refill, node: Node): string | undefined {
  // A group with unreplicated data can only be moved, and a move sets such a copy aside.
  if (group.unreplicated.length > 0) return undefined;
  const changed = earlierCopiesOn(node, group).find((source) => !entryOn(group.view, node, source)?.isUnchanged);
  return changed && `${node.description.hostname} has an earlier copy of ${changed} with changes`;
}

/**
 * Makes the old owner's copies stale, because they may have writes that it could not report any more. The target uses an unchanged copy if
 * it has one. Otherwise the slots are left without a copy, and their next tasks fill one.
 */
export function handOverRefillable(tx: Transaction, group: Refill, operation: KeptOperation, to: Node): void {
  const volumes = new Volumes(tx.view);
  const reused = earlierCopiesOn(to, group).filter((source) => entryOn(tx.view, to, source)?.isUnchanged);
  for (const source of new Set([...group.refillable, ...reused])) {
    const stored = withNoneSuperseded(volumes.get(source));
    const old = copyOn(stored, group.ownerId);
    const left = old === undefined ? stored : withReplacedCopy(stored, old, '');
    if (!reused.includes(source)) {
      volumes.write(tx, left, operation);
      continue;
    }
    // The copy counts as adopted, because its node refuses one that a move has left behind.
    const adopted = withCopy(left, { ...newCopy(tx.view, to, source), isAdopted: true, isUnchanged: true });
    const claims = left.claims.map((claim) => ({ ...claim, nodeId: claim.nodeId || to.id }));
    volumes.write(tx, { ...adopted, claims, ownerNodeId: left.ownerNodeId || to.id }, operation);
  }
}
