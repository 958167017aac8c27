/** Gives the checkpoints of replicated volumes to the nodes that may come to own those volumes. */
import { backoffMs } from '../../../proto/base/backoff.ts';
import { newId } from '../../../proto/base/id.ts';
import type { KeptCopy } from '../../../proto/gen/tallship/v1/KeptCopy.ts';
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import type { View } from '../../store/index.ts';
import { withDeadline } from '../../store/jobs.ts';
import { holderOf, listsCheckpoint } from '../kept/presence.ts';
import { recordsOf } from '../kept/table.ts';
import { currentAtMsOf } from './confirmations.ts';
import { generationOf, type StepContext } from './context.ts';
import { groupOf, type Group } from './group.ts';
import { hostnameOf, standbyOn } from './state.ts';

/** A checkpoint that `fromId` has, on its way between a volume's owner and one of its standbys. */
export interface Delivery {
  readonly copy: KeptCopy;
  readonly fromId: string;
  readonly toId: string;
  readonly standbyId: string;
  /** Whether `toId` has the checkpoint too. */
  readonly isDone: boolean;
}

/** When a delivery may be tried. The time is Infinity while the receiver has the checkpoint. */
interface Attempt {
  readonly dueAtMs: number;
  readonly failures: number;
}

const transferMsMax = 48 * 3_600_000;
/** `maxMs` is also how long a node is not offered a checkpoint that it has deleted, because it needed that space. */
const retry = { firstMs: 2000, maxMs: 3_600_000 };

/** The checkpoints that follow the volumes, newest first. */
function checkpointsOfVolumes(view: View, sources: readonly string[]): KeptCopy[] {
  return sources
    .flatMap((source) => recordsOf(view, source))
    .filter(({ isReplicated }) => isReplicated)
    .toSorted((a, b) => b.keptAtMs - a.keptAtMs);
}

/** The deliveries in both directions, because a standby may have a checkpoint that the owner had not received when it was promoted. */
export function deliveriesOf(
  { view, sources, ownerId }: Pick<Group, 'view' | 'sources' | 'ownerId'>,
  standbyId: string,
): Delivery[] {
  const [owner, standby] = [view.get('NODE', ownerId), view.get('NODE', standbyId)];
  const copies = checkpointsOfVolumes(view, sources);
  if (copies.length === 0 || !owner || !standby || Math.min(versionOf(owner), versionOf(standby)) < 6) return [];
  const directions = [
    { from: owner, to: standby },
    { from: standby, to: owner },
  ];
  return copies.flatMap((copy) =>
    directions
      .filter(({ from }) => listsCheckpoint(from, copy.location))
      .map(({ from, to }) => ({
        copy,
        fromId: from.id,
        toId: to.id,
        standbyId,
        isDone: listsCheckpoint(to, copy.location),
      })),
  );
}

export function keyOf({ copy, toId }: Delivery): string {
  return `${copy.location} ${toId}`;
}

/** The names of a volume's checkpoints that a former standby need not keep, because a rollback would take them from another node. */
export function spareCheckpoints(view: View, source: string, nodeId: string): string[] {
  return checkpointsOfVolumes(view, [source]).flatMap((copy) => {
    const holderId = holderOf(view, copy);
    return holderId !== nodeId && listsCheckpoint(view.get('NODE', holderId), copy.location) ? copy.location : [];
  });
}

/** Sends a checkpoint as its difference from the standby's recorded snapshot, which the owner keeps too. */
export async function deliver(context: StepContext, { copy, fromId, toId, standbyId }: Delivery): Promise<void> {
  const view = context.store.view();
  const { source } = copy.of;
  const parent = standbyOn(view.get('REPLICATION', source), standbyId)?.snapshot?.id;
  const transfer = { volume: generationOf(context, source), id: copy.location, snapshot: newId(), parent };
  const what = `the transfer of checkpoint ${copy.location} to ${hostnameOf(view, toId)}`;
  await withDeadline(context, { what, durationMs: transferMsMax }, (signal) =>
    context.steps.pair(
      { nodeId: fromId, step: { type: 'serve', ...transfer } },
      { nodeId: toId, step: { type: 'load', ...transfer } },
      signal,
    ),
  );
}

/** Returns the job that makes the deliveries between a group's owner and one standby. Each run returns the delay until the next. */
export function shareCheckpoints(
  source: string,
  standbyId: string,
): (context: StepContext) => Promise<number | undefined> {
  let attempts = new Map<string, Attempt>();
  return async (context) => {
    const { store, clock } = context;
    const [group, startMs] = [groupOf(source, store.view()), clock.now()];
    if (group === undefined) return undefined;
    const all = deliveriesOf(group, standbyId).map((delivery) => ({
      delivery,
      ...nextAttempt(delivery, attempts.get(keyOf(delivery)), startMs),
    }));
    attempts = new Map(all.map((one) => [keyOf(one.delivery), one]));
    const next = all.find(({ delivery, dueAtMs }) => dueAtMs <= startMs && hasParent(group, delivery));
    if (next === undefined) {
      const delayMs = Math.min(...all.map(({ dueAtMs }) => Math.max(dueAtMs - startMs, retry.firstMs)));
      return delayMs === Infinity ? undefined : delayMs;
    }
    const { delivery, failures } = next;
    try {
      await deliver(context, delivery);
      attempts.set(keyOf(delivery), { dueAtMs: Infinity, failures: 0 });
      return 0;
    } catch (error) {
      // Wait longer after a longer attempt, which may have filled the receiver's pool.
      const firstMs = Math.max(retry.firstMs, clock.now() - startMs);
      const dueAtMs = clock.now() + backoffMs({ ...retry, firstMs }, failures);
      attempts.set(keyOf(delivery), { dueAtMs, failures: failures + 1 });
      throw error;
    }
  };
}

function nextAttempt({ isDone }: Delivery, last: Attempt | undefined, nowMs: number): Attempt {
  if (isDone) return { dueAtMs: Infinity, failures: 0 };
  const { dueAtMs = nowMs, failures = 0 } = { ...last };
  return { dueAtMs: dueAtMs === Infinity ? nowMs + retry.maxMs : dueAtMs, failures };
}

/**
 * Whether the standby has a snapshot that was not overdue when the checkpoint was taken. A standby that has been away must catch up first,
 * or it would receive and store the writes since then twice.
 */
function hasParent({ view, intervalMs }: Group, { copy, standbyId }: Delivery): boolean {
  const { source } = copy.of;
  const snapshot = standbyOn(view.get('REPLICATION', source), standbyId)?.snapshot;
  return snapshot !== undefined && currentAtMsOf(view, source, snapshot) + intervalMs >= copy.keptAtMs;
}
