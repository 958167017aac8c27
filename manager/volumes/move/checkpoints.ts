/** Brings the checkpoints of replicated volumes to a move's target while the services still run. */
import { pastTime, sleep, type Log } from '../../../proto/base/index.ts';
import type { VolumeMove } from '../../../proto/model/index.ts';
import { AppError, toAppError } from '../../../proto/rpc/index.ts';
import type { View } from '../../store/index.ts';
import { untilStored } from '../../store/jobs.ts';
import { deliver, deliveriesOf } from '../replication/checkpoints.ts';
import type { StepContext } from '../replication/context.ts';
import { ownerProblemOf } from '../replication/state.ts';

/** How long a move off a node that is shutting down may spend before it leaves checkpoints behind. The node waits a minute for the move. */
const handOverMsMax = 20_000;

/**
 * Returns whether the target lacked any. A checkpoint that cannot be sent stays on the source and fails no move, because the volumes matter
 * more. The source sends it later, as a standby.
 */
export async function bringCheckpoints(context: StepContext, move: VolumeMove, log: Log): Promise<boolean> {
  const { replicated: sources, fromId, toId } = move;
  const missing = deliveriesOf({ view: context.store.view(), sources, ownerId: fromId }, toId).filter(
    (one) => one.toId === toId && !one.isDone,
  );
  if (missing.length === 0) return false;
  const late = new AbortController();
  const limited = { ...context, signal: AbortSignal.any([context.signal, late.signal]) };
  const stop = (): void => late.abort(new AppError('timeout', 'the move cannot wait'));
  untilLate(limited, move).then(stop, stop);
  try {
    for (const delivery of missing) {
      if (late.signal.aborted) break;
      await deliver(limited, delivery).catch((err: unknown) => {
        context.signal.throwIfAborted();
        if (!late.signal.aborted && toAppError(err).code === 'unavailable') throw err;
        const { of, location } = delivery.copy;
        log.warn({ err, volume: of.source, checkpoint: location }, 'a volume moves without one of its checkpoints');
      });
    }
  } finally {
    stop();
  }
  return true;
}

/** Resolves when further waiting would keep the services down: on a sick source at once, and on one that shuts down after a while. */
async function untilLate(context: StepContext, { replicated, fromId, createdAtMs }: VolumeMove): Promise<void> {
  const { store, clock, signal } = context;
  const isSick = (view: View): boolean => replicated.some((source) => ownerProblemOf(source, view) !== undefined);
  const isLeaving = (view: View): boolean => {
    const { shutdown, exitAnnouncedAtMs } = { ...view.get('NODE', fromId)?.status };
    return (shutdown ?? exitAnnouncedAtMs) !== undefined;
  };
  await untilStored((view) => isSick(view) || isLeaving(view), context);
  const leftMs = pastTime(createdAtMs, clock.now()) + handOverMsMax - clock.now();
  if (leftMs > 0 && !isSick(store.view())) await sleep(clock, leftMs, signal);
}
