/** What the user should check in a release that is accepted. Nothing here fails or holds an update. */
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import { countSlow, isFailing, slowMsOf } from '../../../proto/model/health/request-health.ts';
import { comparing, measures } from '../../../proto/model/health/request-measures.ts';
import { errorShare, judge, type Sample } from '../../../proto/model/health/verdict.ts';
import type { Service } from '../../../proto/model/index.ts';
import { label } from '../../../proto/model/labels/table.ts';
import { addLatencies } from '../../../proto/model/routes/request-stats.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import type { Report } from '../../routes/index.ts';
import { reportsWithout } from './baseline.ts';
import type { Period } from './comparison.ts';
import { isOfFailedRelease, type Releases } from './periods.ts';

interface Accepted extends Releases {
  readonly service: Service;
  readonly reports: readonly Report[];
  readonly whole: Period;
  readonly secondHalf: Period;
  readonly doubt: string | undefined;
}

/** The share of the responses that have to become slow for a warning. */
const slowerBy = 0.1;

export function warningsOf(accepted: Accepted): string[] {
  const { service, update, doubt } = accepted;
  const stats = `the release was accepted; see \`tsctl service stats --since 1h ${service.spec.name}\``;
  const rejections = findRejections(accepted);
  const scanner = 'the release was accepted, because a scanner or another client may be the cause';
  return [
    ...(rejections === undefined ? [] : [`${rejections}; ${scanner}; ${adviseOnLogs(service, update.startedAtMs)}`]),
    ...[doubt ?? findErrors(accepted), findSlowness(accepted)].flatMap((text) => (text ? `${text}; ${stats}` : [])),
  ];
}

/** Errors that the previous release excuses still harm visitors, unless the new release has fewer. */
function findErrors({ baseline, whole, secondHalf }: Accepted): string | undefined {
  const { count, describe } = measures.errors;
  const isHarmful = isFailing(count(whole.next)) && count(secondHalf.next).errors > 0;
  const isBetter = errorShare(count(whole.next)) < errorShare(count(baseline.requests));
  return isHarmful && !isBetter ? describe(count(whole.next), count(baseline.outage ?? baseline.requests)) : undefined;
}

/** Compares all 4xx responses, including those to requests that the proxy has never seen succeed. */
function findRejections({ service, baseline, whole }: Accepted): string | undefined {
  const { isExpected, margin, describe } = measures.rejections;
  const count = ({ requests, rejected = 0 }: RequestCounts): Sample => ({ requests, errors: rejected });
  const [candidate, reference] = [count(whole.next), count(baseline.requests)];
  const isNotable = !isExpected(service.spec.labels) && judge(candidate, reference, margin) === 'fail';
  return isNotable ? describe(candidate, reference) : undefined;
}

/** Latencies are not counted for single tasks, so the previous release's responses during the update are among the candidate's. */
function findSlowness(accepted: Accepted): string | undefined {
  const { service, baseline, tasks } = accepted;
  const slowMs = slowMsOf(baseline.latencies);
  if (slowMs === undefined || measures.unanswered.isExpected(service.spec.labels)) return undefined;
  const failed = tasks.filter((task) => isOfFailedRelease(task, accepted));
  const reports = reportsWithout(failed, accepted.reports);
  const latencies = reports.reduce<number[]>((sum, report) => addLatencies(sum, report.latencies), []);
  const [candidate, reference] = [countSlow(latencies, slowMs), countSlow(baseline.latencies, slowMs)];
  const describe = comparing(`took longer than ${slowMs / 1000}s with`);
  return judge(candidate, reference, slowerBy) === 'fail' ? describe(candidate, reference) : undefined;
}

/** Says how to find the requests that got a 4xx status since an update began. Both logs outlast a rollback. */
export function adviseOnLogs(service: Service, startedAtMs: number): string {
  const range = `--since ${new Date(startedAtMs).toISOString().slice(0, 19)}Z ${service.spec.name}`;
  if (domainOf(service)?.accessLog === true)
    return `list them with \`tsctl service logs --access ${range} | grep ' 4.. bytes='\``;
  return `look for them in \`tsctl service logs ${range}\`, or set the label ${label.accessLog.key} to "true" to log every request`;
}
