/** Runs the rounds that keep one standby node current, each when it is due, and skips them while the volumes are idle. */
import { hasBadPool } from '../../../proto/model/health/conditions.ts';
import { toAppError } from '../../../proto/rpc/index.ts';
import { confirm } from './confirmations.ts';
import { runStep, update, type JobContext } from './context.ts';
import { groupOf, stoppedAtMsOf, type Group } from './group.ts';
import { Pace } from './pace.ts';
import { standbysOf, withHealth } from './standbys.ts';
import { createdAtMsOf, edit, standbyOn, withStandby } from './state.ts';
import { copySnapshot, OwnerError, PauseNeeded, type Transfers } from './sync.ts';

const reconnectMsMax = 15_000;
/**
 * How old the recorded time of an idle volume's standby copy may get. The limit is only a share of `max-age`, which leaves time to detect a
 * failure.
 */
const idleAge = { msMax: 30_000, shareOfMaxAge: 0.1 };

interface Schedule {
  readonly source: string;
  readonly toId: string;
  readonly transfers: Transfers;
  readonly pace: Pace;
}

/** Returns the job that updates the copies of a volume's group on one node. Each run returns the delay until the next. */
export function keepCurrent(
  source: string,
  toId: string,
  transfers: Transfers,
): (context: JobContext) => Promise<number | undefined> {
  const schedule = { source, toId, transfers, pace: new Pace() };
  return (context) => runIfDue(context, schedule);
}

/** Runs one round if it is due. The time of the last round is in the store, so a new leader keeps the schedule. */
async function runIfDue(context: JobContext, { source, toId, transfers, pace }: Schedule): Promise<number | undefined> {
  const { store, clock } = context;
  const [group, startMs] = [groupOf(source, store.view()), clock.now()];
  if (group === undefined) return undefined;
  const { sources, records, intervalMs, maxAgeMs } = group;
  const takenAtMs = standbysOf(group, startMs).find(({ nodeId }) => nodeId === toId)?.takenAtMs ?? -Infinity;
  const [ageMs, periodMs] = [startMs - takenAtMs, pace.periodMs(group)];
  const isWell = records.every((record) => record.error === '' && standbyOn(record, toId)?.error === '');
  const lacksLastWrites = takenAtMs < stoppedAtMsOf(group);
  const isRoutine = isWell && !lacksLastWrites && ageMs >= 0;
  if (isRoutine && ageMs < periodMs) return periodMs - ageMs;
  const idleAgeMsMax = Math.min(idleAge.msMax, maxAgeMs * idleAge.shareOfMaxAge);
  const copy = (withoutPause: boolean): Promise<boolean> =>
    copySnapshot(context, { sources, toId, withoutPause }, transfers).then(
      () => true,
      (error: unknown) => {
        if (error instanceof PauseNeeded) return false;
        // Ignore the error that volumes are not in the btrfs pool yet. A separate job moves them there, and this job then starts again.
        if (error instanceof OwnerError && error.plain.length > 0) return true;
        throw error;
      },
    );
  try {
    if (isRoutine && ageMs < idleAgeMsMax && (await confirmIdle(context, group, toId))) {
      pace.noteRound(clock.now() - startMs);
      // Check all idle volumes at the same instants, so that those of one node share a sync of its pool.
      return periodMs - (clock.now() % periodMs);
    }
    const avoidsPause = isRoutine && sources.length > 1 && group.intervalMsMin < intervalMs;
    if (!avoidsPause || !(await copy(true))) {
      const pauseAtMs = avoidsPause ? pace.nextPauseAtMs(group, takenAtMs) : startMs;
      if (startMs < pauseAtMs) return Math.max(0, pauseAtMs - clock.now());
      pace.notePause(startMs);
      await copy(false);
    }
  } catch (cause) {
    // Do not record a lost connection as the standby's error while its copy is recent, because agents reconnect after every election.
    const isRecent = ageMs < Math.max(intervalMs, idleAgeMsMax) + reconnectMsMax;
    if (toAppError(cause).code !== 'unavailable' || !isRecent) await recordError(context, group, toId, cause);
    throw cause;
  }
  const durationMs = Math.max(0, clock.now() - startMs);
  pace.noteRound(durationMs);
  return Math.max(0, pace.periodMs(group) - durationMs);
}

/** Returns whether the standby's recorded snapshots still have the content of the volumes, and if so, remembers that. */
async function confirmIdle(
  context: JobContext,
  { view, sources, records, ownerId }: Group,
  toId: string,
): Promise<boolean> {
  // A pool that has stopped committing may hide changes.
  if (hasBadPool(view.get('NODE', ownerId))) return false;
  const snapshots = records.flatMap((record) => standbyOn(record, toId)?.snapshot ?? []);
  // If the last round took a new snapshot, assume that the volume is busy. Asking the owner would only cost a file system sync.
  if (snapshots.length < records.length || snapshots.some(({ id, takenAtMs }) => createdAtMsOf(id) >= takenAtMs))
    return false;
  const askedAtMs = context.clock.now();
  // If the owner cannot answer, leave it to a whole round, which works with every agent and finds out which node is at fault.
  const replicas = await runStep(context, ownerId, { type: 'inspect', names: sources, withTwin: true }).then(
    (reply) => reply.replicas,
    () => undefined,
  );
  if (replicas === undefined) return false;
  const isIdle = records.every(({ id }, at) => replicas[id]?.twin === snapshots[at]?.id);
  if (isIdle) for (const { id } of records) confirm(view, id, replicas[id]?.twin ?? '', askedAtMs);
  return isIdle;
}

function recordError(context: JobContext, { sources }: Group, toId: string, cause: unknown): Promise<void> {
  const { message: error } = toAppError(cause);
  return update(context, (tx) => {
    for (const source of sources) {
      edit(tx, source, (record) => {
        const standby = standbyOn(record, toId);
        if (cause instanceof OwnerError) return { ...record, error };
        return standby === undefined ? record : withStandby(record, withHealth({ ...standby, error }, tx.nowMs));
      });
    }
  });
}
