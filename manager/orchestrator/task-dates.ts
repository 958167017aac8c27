import { follow, pastTime, type Clock, type Log, type Running } from '../../proto/base/index.ts';
import type { Store } from '../store/index.ts';

/** Corrected creation times end this long ago, so that they precede those of the tasks that were created since the clock was set back. */
const marginMs = 10_000;

/**
 * Corrects the creation times of tasks when a leader starts, and at the first write after its clock was set back. Managers, agents and
 * clients take the task with the latest creation time for the current one of its slot, so a task from the future would hide its successors.
 */
export function startTaskDateRepair({ store, clock, log }: { store: Store; clock: Clock; log: Log }): Running {
  let checkedAtMs = Number.MAX_SAFE_INTEGER;
  return follow({
    source: store.watch(),
    clock,
    onError: (error) => log.warn({ err: error }, 'cannot correct the creation times of tasks; retrying'),
    follower: {
      observe: () => undefined,
      async work() {
        const nowMs = clock.now();
        if (isFuture(checkedAtMs, nowMs)) await repairTaskDates(store, nowMs);
        checkedAtMs = nowMs;
        return undefined;
      },
    },
  });
}

/** Moves creation times from the future to the recent past, and keeps their order. */
async function repairTaskDates(store: Store, nowMs: number): Promise<void> {
  const tasks = store.view().list('TASK');
  if (!tasks.some(({ createdAtMs }) => isFuture(createdAtMs, nowMs))) return;
  // Also move the tasks that are only slightly ahead, because they are older than the others that move.
  const future = tasks.filter(({ createdAtMs }) => createdAtMs > nowMs);
  const times = [...new Set(future.map(({ createdAtMs }) => createdAtMs))].toSorted((a, b) => b - a);
  const corrected = new Map(times.map((atMs, rank) => [atMs, nowMs - marginMs - rank]));
  await store.updateMany(future, (tx, { id, createdAtMs }) => {
    tx.patch('TASK', id, { createdAtMs: corrected.get(createdAtMs) ?? createdAtMs });
  });
}

function isFuture(atMs: number, nowMs: number): boolean {
  return pastTime(atMs, nowMs) !== atMs;
}
