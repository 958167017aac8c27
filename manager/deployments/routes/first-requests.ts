/** Watches the visitors' first requests to a service that has no earlier release to compare with, without side effects. */
import { tsctl } from '../../../proto/base/text/command-line.ts';
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import { errorMargin } from '../../../proto/model/health/request-health.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { judge, raisesDoubt } from '../../../proto/model/health/verdict.ts';
import { isUpToDate, type Deployment, type Service } from '../../../proto/model/index.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { updateWarning } from '../../../proto/model/services/convergence.ts';
import { releaseWatchMsOf } from '../../../proto/model/services/release-watch.ts';
import { countOfTasks, type RequestHistory } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import type { Assessment } from '../waits/progress.ts';

type Requests = Pick<RequestHistory, 'reports'>;

/** The time in which every proxy sends two reports, with a margin for their delivery. */
const twoReportsMs = 2 * reportPeriodMs + 1000;
/** Takes the place of the earlier release. The comparison with it only ever gives a warning. */
const errorFree = { requests: Infinity, errors: 0 };

export interface FirstRequests {
  /** How long after its tasks became ready the deploy waits for more requests. It is 0 if no service with visitors lacks a verdict. */
  readonly waitMs: number;
  readonly warnings: readonly string[];
}

/** Assesses the requests to the services that a deploy has created, or that had no working route before it. */
export function assessFirstRequests(
  view: View,
  deployment: Deployment,
  all: readonly Assessment[],
  requests: Requests,
  nowMs: number,
): FirstRequests {
  const { createdAtMs, options } = deployment;
  const watchMs = releaseWatchMsOf(view.cluster()?.spec, options.rollbackOnFailure);
  if (watchMs === 0) return { waitMs: 0, warnings: [] };
  const samples = all
    .flatMap(({ condition }) => (condition.unchanged ? [] : (view.byName('SERVICE', condition.name) ?? [])))
    .filter(
      (service) =>
        lacksPredecessor(service, deployment) &&
        requests.reports(service.id, createdAtMs).some(({ counts }) => counts.requests > 0),
    )
    .map((service) => ({ name: service.spec.name, ...sampleOf(view, service, requests, createdAtMs, nowMs) }));
  const isOpen = samples.some((sample) => judge(sample, errorFree, errorMargin) !== 'pass');
  return {
    waitMs: isOpen ? Math.min(watchMs, twoReportsMs) : 0,
    warnings: samples
      .filter((sample) => raisesDoubt(sample, errorFree, errorMargin))
      .map(
        ({ name, ...counts }) =>
          `${name}: ${counts.errors} of ${counts.requests} requests from visitors failed on the new tasks; the release was accepted, because there is no earlier one to compare with; see \`${tsctl('service', 'logs', name)}\``,
      ),
  };
}

function lacksPredecessor(service: Service, { createdAtMs, workingRoutes }: Deployment): boolean {
  // An update that has completed with a warning has already given the counts.
  if (updateWarning(service, createdAtMs) !== undefined) return false;
  const routes = domainOf(service)?.routes.map(formatRoute) ?? [];
  const hasWorked = service.createdAtMs < createdAtMs && routes.some((route) => workingRoutes?.names.includes(route));
  return routes.length > 0 && !hasWorked;
}

/**
 * The requests to a service's present tasks. The counts of single tasks leave out the proxy's own 503 responses from before a task served.
 * Earlier reports are left out if the latest ones pass, because an app may fail requests while it starts.
 */
function sampleOf(view: View, service: Service, requests: Requests, sinceMs: number, nowMs: number): RequestCounts {
  const tasks = view.tasksOfService(service.id).filter((task) => isUpToDate(task, service));
  const ids = new Set(tasks.map(({ id }) => id));
  const countSince = (atMs: number): RequestCounts =>
    countOfTasks(requests.reports(service.id, Math.max(sinceMs, atMs)), (id) => ids.has(id));
  const latest = countSince(nowMs - twoReportsMs);
  return judge(latest, errorFree, errorMargin) === 'pass' ? latest : countSince(sinceMs);
}
