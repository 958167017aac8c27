/** Carries out a node's `ReplicaCleanup`, which deletes unneeded snapshots or keeps diverged data as a separate volume. */
import type { ReplicaCleanup } from '../../../proto/gen/tallship/v1/ReplicaCleanup.ts';
import { isEqual, type Replication } from '../../../proto/model/index.ts';
import type { ReplicaState, ReplicationStep } from '../../../proto/model/data/replication-steps.ts';
import { toAppError } from '../../../proto/rpc/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import { operationOf } from '../kept/operations.ts';
import { keepSetAside } from '../kept/table.ts';
import { spareCheckpoints } from './checkpoints.ts';
import { generationOf, inspect, inspectPool, runStep, update, type StepContext } from './context.ts';
import {
  createdAtMsOf,
  edit,
  hasCleanupOn,
  hasLostHistory,
  keptName,
  newestSnapshotOf,
  standbyOn,
  withCleanup,
  withKept,
  withReceiver,
  withSentGeneration,
} from './state.ts';

/**
 * Whether a pending cleanup must be dropped: its node was removed, or the node's copy is current again and renaming it would take it from
 * its tasks.
 */
export function isObsolete({ action, nodeId }: ReplicaCleanup, source: string, view: View): boolean {
  if (view.get('NODE', nodeId) === undefined) return action === 'CLEANUP_DELETE_SNAPSHOTS';
  const copy = view.get('VOLUME', source)?.copies.find((one) => one.nodeId === nodeId);
  return action === 'CLEANUP_KEEP_VOLUME' && copy !== undefined && copy.state !== 'COPY_STALE';
}

export async function cleanUp(context: StepContext, source: string, cleanup: ReplicaCleanup): Promise<undefined> {
  // These fields may change while the cleanup runs.
  const ignored = { error: '', sentGeneration: 0 };
  const isIt = (other: ReplicaCleanup): boolean => isEqual({ ...other, ...ignored }, { ...cleanup, ...ignored });
  try {
    const kept = await runCleanup(context, source, cleanup);
    await update(context, (tx) =>
      edit(tx, source, (record) => {
        const done = { ...record, cleanups: record.cleanups.filter((other) => !isIt(other)) };
        return record.cleanups.some(isIt) ? afterCleanup(tx, done, cleanup, kept) : record;
      }),
    );
    return undefined;
  } catch (cause) {
    const error = `cannot clean up the earlier copy on ${cleanup.hostname}: ${toAppError(cause).message}`;
    const withError = (other: ReplicaCleanup): ReplicaCleanup => (isIt(other) ? { ...other, error } : other);
    await update(context, (tx) =>
      edit(tx, source, (record) => ({ ...record, cleanups: record.cleanups.map(withError) })),
    );
    throw cause;
  }
}

/** Runs a cleanup on its node. Returns the name of the volume that keeps the data, if any had to be kept. */
async function runCleanup(context: StepContext, name: string, cleanup: ReplicaCleanup): Promise<string | undefined> {
  const { nodeId, hostname, action, snapshotId: snapshot, keepAs } = cleanup;
  const look = action === 'CLEANUP_KEEP_SNAPSHOT' ? inspectPool : inspect;
  const replica = (await look(context, nodeId, [name])).of(name);
  if (isObsolete(cleanup, name, context.store.view())) return undefined;
  if (action === 'CLEANUP_KEEP_SNAPSHOT' && replica.snapshots.length === 0) return undefined;
  const volume = { name, generation: Math.max(replica.generation, generationOf(context, name).generation) };
  // If the node lacks the recorded snapshot, use its newest one. After a restore of the cluster, the node may be ahead of the record.
  const newest = replica.snapshots.includes(snapshot) ? snapshot : (replica.snapshots.at(-1) ?? '');
  const steps: Record<typeof action, ReplicationStep> = {
    CLEANUP_DELETE_SNAPSHOTS: { type: 'drop', volume, names: spareCheckpoints(context.store.view(), name, nodeId) },
    CLEANUP_KEEP_VOLUME: { type: 'demote', volume, snapshot, keepAs },
    CLEANUP_KEEP_SNAPSHOT: { type: 'keep', volume, snapshot: newest, keepAs },
  };
  const run = async (step: ReplicationStep): Promise<string | undefined> => (await runStep(context, nodeId, step)).kept;
  const unknown = unknownSnapshotOf(name, replica, cleanup, context.store.view());
  if (unknown === undefined) return run(steps[action]);
  const keptAs = keepAs || keptName(name, hostname, createdAtMsOf(unknown));
  const kept = await run({ type: 'keep', volume, snapshot: unknown, keepAs: keptAs });
  await run(steps[action]);
  return kept;
}

/** The node's newest snapshot, if the cleanup was decided without knowing of it and would not keep its data. */
function unknownSnapshotOf(
  name: string,
  replica: ReplicaState,
  cleanup: ReplicaCleanup,
  view: View,
): string | undefined {
  const { action, keepAs, snapshotId, sentGeneration } = cleanup;
  const newest = newestSnapshotOf(name, replica, view);
  if (action === 'CLEANUP_KEEP_SNAPSHOT' || newest === snapshotId) return undefined;
  // A former owner's snapshots are redundant only beside its volume. Without it, they may even come from another owner.
  if (keepAs !== '' && replica.volume === 'none') return newest;
  return action === 'CLEANUP_DELETE_SNAPSHOTS' && hasLostHistory(name, replica, view, sentGeneration)
    ? newest
    : undefined;
}

/**
 * Updates the record after a cleanup. A node that still has snapshots becomes a standby, which saves a full transfer. If the volume has no
 * owner, the node deletes them instead.
 */
function afterCleanup(
  tx: Transaction,
  stored: Replication,
  cleanup: ReplicaCleanup,
  name: string | undefined,
): Replication {
  const { nodeId, action } = cleanup;
  const { hostname, operation = operationOf(tx, 'CAUSE_UNKNOWN', stored.id) } = cleanup;
  if (name !== undefined) keepSetAside(tx, { nodeId, hostname, source: stored.id, name }, operation);
  const record = withKept(stored, name, cleanup, tx.nowMs);
  const ownerId = tx.get('VOLUME', record.id)?.ownerNodeId ?? '';
  if (action === 'CLEANUP_DELETE_SNAPSHOTS') return record;
  if (nodeId === ownerId) return { ...record, sourceNodeId: record.sourceNodeId || nodeId };
  if (standbyOn(record, nodeId) !== undefined || hasCleanupOn(record, nodeId))
    return withSentGeneration(tx, record, (one) => one.nodeId === nodeId);
  return ownerId === ''
    ? withCleanup(record, cleanup, { action: 'CLEANUP_DELETE_SNAPSHOTS' })
    : withReceiver(tx, record, nodeId);
}
