/** Chooses the requests that an update is compared with, and keeps them for an update that follows soon. */
import type { RequestCounts } from '../../proto/gen/tallship/v1/RequestCounts.ts';
import type { UpdateStatus } from '../../proto/gen/tallship/v1/UpdateStatus.ts';
import { isClearlyWorse, requestsMin } from '../../proto/model/health/request-health.ts';
import { reportPeriodMs } from '../../proto/model/health/telemetry.ts';
import type { Service, Task } from '../../proto/model/index.ts';
import { retentionMs, type RequestSample, type RequestTally } from './request-tally.ts';

/** Counts rejected requests as errors, so that both are compared as error rates are. */
function unserved({ requests, errors, rejected = 0 }: RequestCounts): RequestCounts {
  return { requests, errors: errors + rejected };
}

/**
 * Returns the requests for a new baseline. `tasks` are those of the release that is about to be replaced. Soon after an update or a
 * rollback, that release has had few requests, so the last baseline applies again unless the release's own requests are a better standard.
 */
export function baselineRequests(
  { id, lastBaseline }: Service,
  tasks: readonly Task[],
  tally: RequestTally,
  nowMs: number,
): RequestSample {
  // The time may be in the future, because it can come from the clock of another leader.
  if (lastBaseline === undefined || Math.abs(nowMs - lastBaseline.switchedAtMs) >= retentionMs)
    return tally.recent(id, [], 0);
  const { requests, periodMs, switchedAtMs } = lastBaseline;
  const taskIds = tasks.map((task) => task.id);
  const present = tally.recent(id, taskIds, switchedAtMs + reportPeriodMs);
  const [own, last] = [unserved(present.requests), unserved(requests)];
  const isBetter = own.requests >= requestsMin && isClearlyWorse(last, own);
  const isLarger = own.requests >= last.requests && !isClearlyWorse(own, last);
  return last.requests < requestsMin || isBetter || isLarger ? present : { requests, periodMs };
}

/**
 * Returns the service with a new update status. A completed update or rollback turns the baseline into the last baseline. A rollback of an
 * accepted release finds no baseline, so the counts from before that release remain.
 */
export function withProgress(service: Service, update: UpdateStatus, nowMs: number): Service {
  const isOver = update.state === 'UPDATE_COMPLETED' || update.state === 'ROLLBACK_COMPLETED';
  const { baseline, ...rest } = service;
  const last = baseline ?? service.lastBaseline;
  // An unfinished rollback counts as a switch too, because the next update need not wait for its end.
  if (last === undefined || !(isOver || update.state === 'ROLLING_BACK')) return { ...service, update };
  const { requests, periodMs = 0 } = last;
  return { ...(isOver ? rest : service), update, lastBaseline: { requests, periodMs, switchedAtMs: nowMs } };
}
