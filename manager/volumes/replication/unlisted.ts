/**
 * Keeps the data of a node that takes a role for a volume, and has snapshots although no record lists it. In the managers' own state, a node
 * deletes its snapshots when it loses its role. So these may come from another owner, in a state that the managers have given up.
 */
import type { View } from '../../store/index.ts';
import { operationOf } from '../kept/operations.ts';
import { generationOf, noteKept, runStep, update, type Inspection, type StepContext } from './context.ts';
import {
  createdAtMsOf,
  hasCleanupOn,
  hasLostHistory,
  hostnameOf,
  keptName,
  newestSnapshotOf,
  standbyOn,
} from './state.ts';

/** A new standby, the target of a move or a new owner, with what it and the owner have. */
interface Newcomer {
  readonly nodeId: string;
  readonly disk: Inspection;
  readonly owner: Inspection;
}

function isListed(source: string, nodeId: string, view: View): boolean {
  const record = view.get('REPLICATION', source);
  return record?.sourceNodeId === nodeId || standbyOn(record, nodeId) !== undefined || hasCleanupOn(record, nodeId);
}

function unlistedSnapshotOf(source: string, { nodeId, disk, owner }: Newcomer, view: View): string | undefined {
  const replica = disk.of(source);
  const id = newestSnapshotOf(source, replica, view);
  // A history can only fork with a new generation.
  const hasSeenChange = replica.generation > 1;
  if (id === undefined || !hasSeenChange || isListed(source, nodeId, view)) return undefined;
  // A host that has left the cluster and joined again has already kept its earlier snapshots as a volume.
  if (createdAtMsOf(id) < (view.get('NODE', nodeId)?.createdAtMs ?? 0)) return undefined;
  if (view.get('VOLUME', source)?.ownerNodeId === nodeId) return id === replica.basis ? undefined : id;
  // Leave a certain divergence to the first round, which lets the user choose a copy.
  const isCertain = hasLostHistory(source, replica, view);
  return isCertain || owner.of(source).snapshots.includes(id) ? undefined : id;
}

/** Makes a separate volume of the node's newest snapshot of each source, unless a record or the owner's volume accounts for it. */
export async function keepUnlisted(context: StepContext, sources: readonly string[], node: Newcomer): Promise<void> {
  const { nodeId, disk } = node;
  for (const source of sources) {
    const view = context.store.view();
    const snapshot = unlistedSnapshotOf(source, node, view);
    if (snapshot === undefined) continue;
    const hostname = hostnameOf(view, nodeId);
    const name = keptName(source, hostname, createdAtMsOf(snapshot));
    const generation = Math.max(disk.of(source).generation, generationOf(context, source).generation);
    await runStep(context, nodeId, { type: 'keep', volume: { name: source, generation }, snapshot, keepAs: name });
    await update(context, (tx) =>
      noteKept(tx, { nodeId, hostname, source, name }, operationOf(tx, 'CAUSE_UNKNOWN', source)),
    );
  }
}
