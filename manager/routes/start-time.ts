/** Pure functions that decide how long a new task may answer with errors. Deploys and updates share them. */
import type { Task } from '../../proto/model/index.ts';
import type { IngressNodeState } from '../../proto/model/routes/ingress-nodes.ts';

/** How long an application may answer with errors while it starts. The agents wait the same time for it to listen on its port. */
export const recoveryMs = 90_000;
/** Docker's default health check interval and retries. */
const checkDefaults = { intervalMs: 30_000, retries: 3 };

/** Whether every proxy finds that a task has answered HTTP 500 for much longer than its predecessors needed to start. */
export function isOverdue({ id }: Task, proxies: readonly IngressNodeState[]): boolean {
  return (
    proxies.length > 0 &&
    proxies.every(({ status }) => status.tasks?.flaws.some((flaw) => flaw.taskId === id && flaw.isOverdue === true))
  );
}

/**
 * How long a task may take to start, from the time at which it became ready. A health check may pass before the application works, so only
 * its declared `start_period` counts. Without one, the time is over as soon as the task `isOverdue`.
 */
export function startMsOf(task: Task, proxies: readonly IngressNodeState[]): number {
  const { startPeriodMs = 0, intervalMs, retries } = task.spec.container.healthCheck ?? {};
  if (startPeriodMs === 0) return isOverdue(task, proxies) ? 0 : recoveryMs;
  const retriesMs = (retries || checkDefaults.retries) * (intervalMs || checkDefaults.intervalMs);
  return Math.min(recoveryMs, startPeriodMs + retriesMs);
}
