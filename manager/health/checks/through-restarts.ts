import { hasFailed } from '../../../proto/model/services/task-status.ts';
import type { Check, Verdict } from '../check.ts';
import type { Facts } from '../facts/index.ts';

/** How long it takes to replace a task, and for the proxies to find that they cannot reach its successor. */
const restartMs = 25_000;

/**
 * Keeps an entry that a broken link causes while the service's tasks restart. The proxies report only on tasks that are ready, so until they
 * have probed the successors, nothing is known about that fault.
 */
export function throughRestarts(check: Check, { verdicts }: Facts): Check {
  return {
    ...check,
    judge(view, id, context) {
      const { nowMs } = context;
      const verdict = check.judge(view, id, context);
      if (verdict.state === 'removed' || needsLink(verdict)) return verdict;
      const [last, before] = verdicts.periodsOf(check.kind, id).toReversed();
      const isKept = last?.verdict.state === 'unknown' && last.verdict.isCovered !== true;
      if (!needsLink((isKept ? before : last)?.verdict)) return verdict;
      const untilMs = (isKept ? last.fromMs : nowMs) + restartMs;
      const isRestarting = view
        .tasksOfService(id)
        .some((task) => hasFailed(task) && nowMs - task.status.atMs < restartMs);
      return isRestarting && nowMs < untilMs ? { state: 'unknown', expiresAtMs: untilMs } : verdict;
    },
  };
}

function needsLink(verdict: Verdict | undefined): boolean {
  return verdict?.state === 'failing' && verdict.description.needs?.some((one) => one.startsWith('link/')) === true;
}
