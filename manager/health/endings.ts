/** Tests the ending of a service's problem against all that is known of the service, because each check sees only one kind of fault. */
import { expectsUnanswered, withoutUnanswered } from '../../proto/model/health/request-health.ts';
import { countOfTasks, type Report, type RequestHistory } from '../routes/index.ts';
import type { View } from '../store/index.ts';
import type { Description, Verdict } from './check.ts';
import { recentMs } from './checks/failed-requests.ts';
import { audienceOf } from './message-queue.ts';
import { affectedServiceOf, brokenBy, need } from './needs.ts';
import type { ProblemList } from './problem-list.ts';
import { endings } from './record-findings.ts';

export interface Ending {
  /** The verdict, with no more of a claim than the evidence allows. */
  readonly verdict: Verdict;
  /** Whether the service shows a fault that may yet continue the incident, or start another. */
  readonly isUndecided: boolean;
}

interface Evidence {
  readonly view: View;
  readonly list: ProblemList;
  readonly requests: RequestHistory;
  readonly nowMs: number;
}

export function reviewEnding(id: string, verdict: Verdict, { view, list, requests, nowMs }: Evidence): Ending {
  const [, subject = ''] = id.split('/');
  const isOfRequests = [need('responses', subject), need('version', subject)].some((one) => one === brokenBy(id));
  const service = view.get('SERVICE', isOfRequests ? subject : (affectedServiceOf(id) ?? ''));
  if (verdict.state !== 'ok' || service === undefined || view.get('PROBLEM', id)?.start.isRisk === true)
    return { verdict, isUndecided: false };
  const contradicted = { ...verdict, ...endings.superseded };
  const faults = [...list.faultsOf(service.id)];
  const isAwaited = ([other, description]: [string, Description]): boolean =>
    view.get('PROBLEM', other) === undefined && audienceOf(view, description).length > 0;
  if (faults.length > 0) return { verdict: contradicted, isUndecided: faults.some(isAwaited) };
  const latest = latestRequests(requests.reports(service.id, nowMs - recentMs), expectsUnanswered(service.spec.labels));
  if (latest === 'failing') return { verdict: contradicted, isUndecided: true };
  const isUnproven = isOfRequests && latest === 'none';
  return {
    verdict: isUnproven
      ? { ...verdict, cause: 'it has had no requests lately, so the fault no longer shows' }
      : verdict,
    isUndecided: false,
  };
}

/** They are `failing` if requests have failed, or have piled up without an answer, since the last report with a good one. */
function latestRequests(reports: readonly Report[], hasLongPolls: boolean): 'good' | 'failing' | 'none' {
  const lastGood = reports.findLastIndex(({ counts }) => counts.requests > counts.errors);
  const since = countOfTasks(reports.slice(lastGood + 1), () => true);
  const { errors, opened = 0 } = hasLongPolls ? { errors: withoutUnanswered(since).errors } : since;
  if (errors > 0 || opened > 0) return 'failing';
  return lastGood < 0 ? 'none' : 'good';
}
