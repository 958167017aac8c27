/**
 * Applies `watchRequests` to a domain behind which other services have changed. The proxies cannot see which task of those services answers
 * a request, so time separates the releases:
 *
 *     baseline | old and new tasks | the last one starts  | the new release
 *     ---------|-------------------|----------------------|----------------------------
 *              deploy              `replacedAtMs`         its monitor period has ended,
 *                                                         and the probes pass
 *
 * Requests count from `replacedAtMs`. An error while the last task starts may come from its restart, and makes the count start again.
 */
import type { FailedRelease } from '../../../proto/gen/tallship/v1/FailedRelease.ts';
import { isFinal, isUpToDate, type Service, type Task } from '../../../proto/model/index.ts';
import { monitorMsDefault, monitorOf } from '../../../proto/model/services/monitor-period.ts';
import { startMsOf } from '../../routes/index.ts';
import { isGood } from '../slot.ts';
import { earlierEvidence, watchRequests, type Watch, type WatchContext } from './request-watch.ts';

export interface StackWatchContext extends Pick<
  WatchContext,
  'service' | 'baseline' | 'tasks' | 'requests' | 'proxyIds' | 'watchMs' | 'nowMs'
> {
  /** The other services that the deploy has changed or restarted. */
  readonly behind: readonly { readonly service: Service; readonly tasks: readonly Task[] }[];
  /** The record of the stack's release, if it has one. */
  readonly failed: FailedRelease | undefined;
  /** When the deploy began, and when its updates and jobs had ended. */
  readonly startedAtMs: number;
  readonly doneAtMs: number;
  /** When the probes passed again, or 0 if they have not failed. */
  readonly routesUpAtMs: number;
}

/** Returns undefined if no task serves the domain. */
export function watchStackRelease(context: StackWatchContext): Watch | undefined {
  const { service, behind, requests, failed, startedAtMs, routesUpAtMs } = context;
  // The service's old tasks are no reference, because they have used the new release too.
  const tasks = context.tasks.filter((task) => isUpToDate(task, service));
  if (!tasks.some(isGood)) return undefined;
  const replacedAtMs = replacedAtMsOf(context);
  const upAtMs = Math.max(replacedAtMs + monitorMsDefault, routesUpAtMs);
  const disturbed = requests
    .reports(service.id, replacedAtMs)
    .findLast(({ fromMs, counts }) => fromMs < upAtMs && counts.errors > 0);
  const sinceMs = disturbed?.atMs ?? replacedAtMs;
  const startMsOfAll = (one: StackWatchContext['behind'][number]): number[] =>
    one.tasks.filter(isGood).map((task) => Math.max(startMsOf(task, []), monitorOf(one.service.spec.update)));
  const startEndMs = replacedAtMs + Math.max(0, ...behind.flatMap(startMsOfAll));
  return watchRequests({
    ...context,
    tasks,
    update: { state: 'UPDATING', message: '', startedAtMs: sinceMs, completedAtMs: 0, specVersion: 0 },
    earlier: earlierEvidence(failed, startedAtMs, requests),
    isDirty: () => false,
    startEndOf: (task) => Math.max(startEndMs, task.status.goodSinceMs + startMsOf(task, [])),
    isDeploying: true,
  });
}

/** When the last new task had become ready, and the last old one had ended. A restart after the updates does not prolong the watch. */
function replacedAtMsOf({ behind, startedAtMs, doneAtMs }: StackWatchContext): number {
  const lastMs = behind
    .flatMap(({ tasks }) => tasks)
    .reduce(
      (last, { status }) => Math.max(last, isFinal(status.state) ? status.atMs : status.goodSinceMs),
      startedAtMs,
    );
  return Math.min(lastMs, doneAtMs);
}
