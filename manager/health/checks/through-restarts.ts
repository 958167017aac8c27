import { hasFailed } from '../../../proto/model/services/task-status.ts';
import type { Check } from '../check.ts';

/** How long it takes to replace a task, and for the proxies to find that they cannot reach its successor. */
const restartMs = 25_000;

/**
 * Keeps an entry that a broken link causes while the service's tasks restart. The proxies report only on tasks that are ready, so until they
 * have probed the successors, nothing is known about that fault.
 */
export function throughRestarts(check: Check): Check {
  /** For each service with such an entry, until when it is kept. That time is set once the evidence has gone. */
  const kept = new Map<string, number | undefined>();
  return {
    ...check,
    judge(view, id, context) {
      const { nowMs } = context;
      const verdict = check.judge(view, id, context);
      if (verdict.state === 'failing' && verdict.description.needs?.some((one) => one.startsWith('link/'))) {
        kept.set(id, undefined);
        return verdict;
      }
      if (!kept.has(id)) return verdict;
      const untilMs = kept.get(id) ?? nowMs + restartMs;
      const isRestarting = view
        .tasksOfService(id)
        .some((task) => hasFailed(task) && nowMs - task.status.atMs < restartMs);
      if (verdict.state === 'removed' || !isRestarting || nowMs >= untilMs) {
        kept.delete(id);
        return verdict;
      }
      kept.set(id, untilMs);
      return { state: 'unknown', expiresAtMs: untilMs };
    },
  };
}
