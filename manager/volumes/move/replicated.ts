/**
 * Moves replicated volumes by sending snapshots. The target first becomes an up-to-date standby, and then exchanges roles with the source.
 */
import { tsctl } from '../../../proto/base/text/command-line.ts';
import type { VolumeMove } from '../../../proto/model/index.ts';
import { copiesLabel } from '../../../proto/model/data/replication-options.ts';
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import { stepFaultOf } from '../../../proto/model/health/recorded-faults.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import { activate, generationOf, inspect, runStep, update, type JobContext } from '../replication/context.ts';
import { prefetch } from '../replication/prefetch.ts';
import { deleteStandbys } from '../replication/standbys.ts';
import { edit, hostnameOf, keptName, raiseGeneration, standbyOn, withCleanup } from '../replication/state.ts';
import { copySnapshot } from '../replication/sync.ts';
import { settingsOf } from '../settings/labels.ts';
import { activeMove } from './state.ts';

/**
 * A round of snapshots that is this short ends the copying while the services run, because the data written during the round takes no
 * longer than that to send while they are stopped.
 */
export const shortRoundMs = 1000;
const roundsMax = 10;

export function replicatedOf(sources: readonly string[], fromId: string, view: View): string[] {
  return sources.filter(
    (source) =>
      view.get('REPLICATION', source) !== undefined &&
      view.get('VOLUME', source)?.ownerNodeId === fromId &&
      settingsOf(view, source).copies > 1,
  );
}

/** Checks both nodes, and returns the volumes that can be moved as snapshots: those that are already in the source node's storage pool. */
export async function findPooled(context: JobContext, { replicated, fromId, toId }: VolumeMove): Promise<string[]> {
  if (replicated.length === 0) return [];
  const [from, to] = await Promise.all([inspect(context, fromId, replicated), inspect(context, toId, replicated)]);
  const pooled = replicated.filter((source) => from.of(source).volume === 'pooled');
  const busy = pooled.find((source) => to.of(source).containerName !== undefined);
  if (busy !== undefined) {
    const user = `container ${to.of(busy).containerName} on ${hostnameOf(context.store.view(), toId)}`;
    throw new AppError('failedPrecondition', `${user} uses another volume named ${busy}; stop it first`);
  }
  if (pooled.length === 0 || to.obstacle === undefined) return pooled;
  const problem = `${hostnameOf(context.store.view(), toId)} cannot hold replicated volumes: ${to.obstacle}`;
  throw new AppError('failedPrecondition', `${problem}; choose another node, or first set ${copiesLabel}=1`);
}

/**
 * Pulls the services' images on the target before they are stopped. Otherwise the services would be down during the pull, or indefinitely
 * if it fails.
 */
export async function fetchImages(
  context: JobContext,
  { replicated, members, fromId, toId, force }: VolumeMove,
): Promise<void> {
  const view = context.store.view();
  const target = view.get('NODE', toId);
  // A plain volume whose services do not run may move without their images.
  const needed = members.filter(
    ({ serviceId, slot }) => replicated.length > 0 || view.tasksOfSlot(serviceId, { slot, nodeId: '' }).some(isServing),
  );
  if (needed.length === 0 || target === undefined || versionOf(target) < 3) return;
  await prefetch(context, { view, members: needed }, toId).catch((error: unknown) => {
    if (force) return;
    const images = needed.flatMap(({ serviceId }) => view.get('SERVICE', serviceId)?.spec.task.container.image ?? []);
    throw withLoadAdvice(error, images, { from: hostnameOf(view, fromId), to: hostnameOf(view, toId) });
  });
}

/** Adds to a failed pull how to copy the image by hand, if it has no digest. Nodes fetch an image from each other only by its digest. */
function withLoadAdvice(
  error: unknown,
  images: readonly string[],
  { from, to }: { readonly from: string; readonly to: string },
): unknown {
  if (!(error instanceof AppError)) return error;
  const fault = stepFaultOf(error);
  const image = images.find((one) => !one.includes('@') && fault?.kind === 'pull-failed' && fault.params.image === one);
  if (image === undefined) return error;
  const copy = `${tsctl('save', '--node', from, image)} | ${tsctl('load', '--node', to)}`;
  return new AppError(error.code, `${error.message}; before you repeat the move, copy the image with \`${copy}\``, {
    cause: error,
  });
}

/** Sends snapshots while the services run, until little is left or more rounds would not help. */
export async function catchUp(context: JobContext, { replicated: sources, toId }: VolumeMove): Promise<void> {
  let previousBytes = Infinity;
  for (let round = 0; round < roundsMax && sources.length > 0; round += 1) {
    const startMs = context.clock.now();
    const { bytes } = await copySnapshot(context, { sources, toId });
    if (context.clock.now() - startMs <= shortRoundMs || bytes >= previousBytes) return;
    previousBytes = bytes;
  }
}

/** Sends the final snapshots of the volumes while their services are stopped, and makes the volumes writable on the target. */
export async function handOver(context: JobContext, move: VolumeMove): Promise<void> {
  const { id, replicated: sources, fromId, toId } = move;
  if (sources.length === 0) return;
  const { snapshots } = await copySnapshot(context, { sources, toId, isFinal: true });
  const activated = Object.fromEntries(sources.map((name) => [name, generationOf(context, name).generation + 1]));
  // Record that the target's volumes become writable before they do, so that a failure at any later point deactivates them again.
  await update(context, (tx) => tx.put('VOLUME_MOVE', { ...activeMove(tx.view, id), activated }));
  for (const [name, generation] of Object.entries(activated)) {
    const snapshot = snapshots[name] ?? '';
    await Promise.all([
      activate(
        context,
        toId,
        { volume: { name, generation }, snapshot },
        { operation: { id: move.id, cause: 'CAUSE_MOVE' }, startedAtMs: move.createdAtMs },
      ),
      runStep(context, fromId, { type: 'seal', volume: generationOf(context, name), snapshot }),
    ]);
  }
}

/**
 * Schedules the cleanup of the target's volumes, as part of the transaction that fails a move. The target keeps the last snapshot, which a
 * later failover can use.
 */
export function undoActivation(tx: Transaction, { id, activated, replicated, toId }: VolumeMove): void {
  const to = { nodeId: toId, hostname: hostnameOf(tx.view, toId) };
  // An additional standby without a complete copy goes at once, or it might get the transfer that the move has given up.
  for (const source of replicated) {
    const record = tx.get('REPLICATION', source);
    const isAdditional = (record?.standbys.length ?? 0) >= settingsOf(tx.view, source).copies;
    if (isAdditional && standbyOn(record, toId)?.snapshot === undefined) deleteStandbys(tx, source, [toId]);
  }
  for (const [source, generation] of Object.entries(activated)) {
    edit(tx, source, (record) => {
      const snapshotId = standbyOn(record, toId)?.snapshot?.id ?? '';
      const keepAs = keptName(source, to.hostname, tx.nowMs);
      return withCleanup(record, to, {
        action: 'CLEANUP_KEEP_VOLUME',
        keepAs,
        snapshotId,
        operation: { id, cause: 'CAUSE_MOVE' },
      });
    });
    // Raise the volume's generation, the counter of its ownership changes, above the value with which the target was to make it writable.
    // The target then refuses that step if it arrives after the cleanup.
    raiseGeneration(tx, source, generation + 1);
  }
}
