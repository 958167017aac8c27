/** The way back for a fault that began soon after a release, which makes that release a suspect without proving it to be the cause. */
import { commandOf, suggest } from '../../../proto/model/health/remedy.ts';
import { isFailing } from '../../../proto/model/health/request-health.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { isJob, type Service } from '../../../proto/model/index.ts';
import { crashesSinceRelease, isSoonAfterRelease } from '../../../proto/model/services/release-crashes.ts';
import { hostsOf } from '../../../proto/model/routes/routes.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { releaseOf } from '../../orchestrator/index.ts';
import { countOfRelease, type Bucket } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import { endWithAdvice, flapMs, type Description } from '../check.ts';
import { releaseStartMsOf } from '../checks/failed-releases.ts';
import type { Advice } from './advice.ts';
import { ofCompletedUpdate } from './worse-release.ts';

/**
 * Adds the way back to an entry about the application itself, as the alternative to its remedy. The caller knows of no other cause. The
 * suspects are the service and its dependencies in its stack, and for a service with a domain that whole stack. `sinceMs` is when the
 * entry's check first found the fault, and `buckets` are the service's requests.
 */
export function withRecentRelease(
  view: View,
  service: Service,
  description: Description,
  {
    sinceMs,
    nowMs,
    buckets,
  }: { readonly sinceMs: number; readonly nowMs: number; readonly buckets: readonly Bucket[] },
): Description {
  const { logSource, wait, dependencyIds = [] } = description;
  if (logSource === undefined || wait !== undefined) return description;
  const stack = stackOf(service.spec);
  const isOfDomain = logSource === service.id && hostsOf(service).length > 0;
  const others = (stack === undefined ? [] : view.lookup('SERVICE', 'stack', stack)).filter(
    ({ id }) => id !== service.id,
  );
  const isDependency = ({ id }: Service): boolean => dependencyIds.includes(id);
  // Crashes are dated by their tasks, because it takes several to make an entry.
  const hasCrashed = crashesSinceRelease(service, view.tasksOfService(service.id), nowMs);
  const suspects = [service, ...others.filter(isDependency), ...(isOfDomain ? others : [])].filter(
    (one) => isSoonAfterRelease(one, sinceMs) || (one === service && hasCrashed),
  );
  // Among the services of one deploy the order above holds, but a later release is the likelier cause than an earlier one.
  const startOf = (one: Service): number => releaseStartMsOf(view, one);
  for (const suspect of suspects.toSorted((a, b) => startOf(b) - startOf(a))) {
    // The way back from a repair leads to what it has repaired.
    if (wasFailingBefore(buckets, startOf(suspect))) continue;
    const way = wayBackOf(view, suspect, sinceMs);
    if (way === undefined) continue;
    const command = commandOf(way.remedy);
    if (command === commandOf(description.remedy)) return description;
    const name = suspect.id === service.id ? 'the service' : suspect.spec.name;
    const hint = way.hint ? ` (${way.hint})` : '';
    // A mere suspicion is no reason to set writes aside, so the history shows the ways back instead.
    const step =
      way.remedy.kind === 'stack rollback --with-data'
        ? `see \`${commandOf(suggest('stack history', stack ?? ''))}\` for the ways back, because it may have changed the data`
        : `run \`${command}\`${hint}`;
    const advice = `${name} got a new release shortly before; if that is the cause, ${step}`;
    return { ...description, cause: endWithAdvice(description.cause, advice) };
  }
  return description;
}

function wasFailingBefore(buckets: readonly Bucket[], untilMs: number): boolean {
  const last = buckets.filter(
    ({ atMs }) => atMs >= untilMs - flapMs - reportPeriodMs && atMs + reportPeriodMs <= untilMs,
  );
  return isFailing(countOfRelease(last));
}

function wayBackOf(view: View, service: Service, sinceMs: number): Advice | undefined {
  const { spec, previousSpec, update } = service;
  if (update.state !== 'UPDATE_COMPLETED' || sinceMs < update.startedAtMs) return undefined;
  // A restart is an update too, but keeps the release.
  const isNew = previousSpec !== undefined && releaseOf(previousSpec) !== releaseOf(spec);
  const [way] = isNew ? ofCompletedUpdate(view, service) : [];
  // The previous version of a job does not undo what this one has done.
  if (isJob(spec.mode) && way?.remedy.kind === 'service rollback') return undefined;
  // Only the log remains if no way back is safe.
  return way?.remedy.kind === 'service logs' ? undefined : way;
}
