/** Tells when a service's failed requests belong to an outage, which another entry reports. */
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import { addCounts, isFailing as areFailing, withoutUnanswered } from '../../../proto/model/health/request-health.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import type { Service } from '../../../proto/model/index.ts';
import { maintenanceOf } from '../../../proto/model/routes/maintenance.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import type { View } from '../../store/index.ts';
import { isCovered, isFailing, lastMsOf, sinceMsOf, type Period, type VerdictTest } from '../alert-history.ts';
import { flapMs } from '../check.ts';
import type { Facts } from '../facts/index.ts';

/** A domain may alternate between down and failing in part. It is one outage until it has not been down for this long. */
export const relapseMs = 120_000;
/** How long after an outage the latest reports are judged alone. By then, the service's history has enough requests to show an incident. */
const aftermathMs = 75_000;
/** The period of those latest reports. */
export const latestMs = 2 * reportPeriodMs;
/** What follows an outage within this time continues it. */
const pauseMs = latestMs + reportPeriodMs;

const isDown: VerdictTest = (verdict) =>
  verdict.state === 'failing' &&
  (verdict.description.isCritical === true || verdict.description.routeFault === 'ROUTE_FAULT_TIMEOUT');

export function isInOutage(view: View, { verdicts }: Facts, service: Service, nowMs: number): boolean {
  const periods = verdicts.periodsOf('domain-failing', service.id);
  return (
    (sinceMsOf(periods, isFailing) !== undefined && nowMs - lastMsOf(periods, isDown, nowMs) < relapseMs) ||
    !view.tasksOfService(service.id).some(isServing) ||
    (domainOf(service)?.routes ?? []).some((route) => maintenanceOf(view, route) !== undefined)
  );
}

/** Since when a service's domains have been down, or undefined if it has a ready task. */
export function idleSinceMsOf(view: View, { verdicts }: Facts, { id }: Service): number | undefined {
  if (view.tasksOfService(id).some(isServing)) return undefined;
  return sinceMsOf(
    verdicts.periodsOf('domain-failing', id),
    (verdict) => isDown(verdict) || verdict.state === 'unknown',
  );
}

/**
 * The latest requests, if a service has just come back from an outage and still fails many. The history leaves out an outage's requests,
 * so the service would otherwise look healthy until the history has filled again. `periods` are those of `requests-failing`.
 */
export function failuresAfterOutage(
  { sources }: Facts,
  serviceId: string,
  periods: readonly Period[],
  nowMs: number,
): RequestCounts | undefined {
  const at = periods.findLastIndex(({ verdict }) => isCovered(verdict));
  const later = periods.slice(at + 1);
  const endMs = later[0]?.fromMs ?? nowMs;
  // A shorter outage, such as a restart, is not listed itself, and so needs no continuation.
  if (at < 0 || endMs - outageStartMsOf(periods.slice(0, at + 1)) < flapMs) return undefined;
  // Only the service's past can tell whether its unanswered requests are a fault.
  const reports = sources.requests.reports(serviceId, Math.max(endMs, nowMs - latestMs + 1));
  const counts = withoutUnanswered(addCounts(...reports.map((report) => report.counts)));
  const failed = later.findIndex(({ verdict }) => isFailing(verdict));
  if (failed >= 0)
    return failed === later.length - 1 && nowMs - endMs <= aftermathMs && counts.errors > 0 ? counts : undefined;
  const isPartial = counts.errors < counts.requests && areFailing(counts);
  return isPartial && nowMs - endMs <= pauseMs ? counts : undefined;
}

/** When the outage of the last period began. The tasks of a crash loop interrupt it for a moment after each start. */
function outageStartMsOf(periods: readonly Period[]): number {
  let startMs = Infinity;
  for (const { fromMs, verdict } of periods.toReversed()) {
    if (isCovered(verdict)) startMs = fromMs;
    else if (startMs - fromMs > pauseMs) break;
  }
  return startMs;
}
