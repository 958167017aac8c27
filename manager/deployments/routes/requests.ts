/** Judges a deploy by the requests to its stack's domains, if it has changed other services than a domain's own. It has no side effects. */
import type { FailedRelease } from '../../../proto/gen/tallship/v1/FailedRelease.ts';
import { isFinal, type Deployment, type Service, type Task } from '../../../proto/model/index.ts';
import type { IngressNodeState } from '../../../proto/model/routes/ingress-nodes.ts';
import { updateWarning } from '../../../proto/model/services/convergence.ts';
import { releaseWatchMsOf } from '../../../proto/model/services/release-watch.ts';
import { isRelease, phaseOf } from '../../../proto/model/stacks/deployment.ts';
import {
  findRecord,
  isSameEvidence,
  newStackBaselines,
  outgrowsRecord,
  stackChangeOf,
  watchStackRelease,
  type StackBaselines,
  type Watch,
} from '../../orchestrator/index.ts';
import type { RequestHistory } from '../../routes/index.ts';
import { graphOf, reachedBy, type View } from '../../store/index.ts';
import type { Assessment } from '../waits/progress.ts';

/** Stores that a domain's requests have rejected the stack's release. Without `failed`, removes that record. */
export interface RecordChange {
  readonly serviceId: string;
  readonly release: string;
  readonly failed?: FailedRelease;
}

export interface DomainWatch {
  readonly watch: Watch;
  /** Why the deploy fails or waits. */
  readonly summary: string;
  readonly warnings: readonly string[];
  readonly changed: readonly Service[];
  /** The unchanged services whose failure explains worse requests as well as the release does. */
  readonly rivals: readonly Assessment[];
  readonly record: RecordChange | undefined;
}

interface Moment {
  readonly nowMs: number;
  readonly requests: RequestHistory;
  readonly proxies: () => readonly IngressNodeState[];
  /** See `StackWatchContext`. */
  readonly doneAtMs: number;
  readonly routesUpAtMs: number;
}

export function stackBaselinesBefore(
  view: View,
  deployment: Deployment,
  requests: RequestHistory,
  nowMs: number,
): StackBaselines {
  const { stack } = deployment.status;
  return newStackBaselines(view, { stack, requests, nowMs, isUnfinished: followsUnfinished(view, deployment) });
}

/** Whether the stack's previous deploy or rollback has failed or was cancelled. What that has changed is judged with this deployment. */
function followsUnfinished(view: View, { status: { stack, number } }: Deployment): boolean {
  const last = view
    .lookup('DEPLOYMENT', 'stack', stack)
    .findLast((one) => one.status.number < number && isRelease(one));
  return last !== undefined && !['PHASE_SUCCEEDED', 'PHASE_ROLLED_BACK'].includes(phaseOf(last));
}

/** Watches each service with a domain by itself, so that a busy site does not hide the errors of a quiet one. */
export function watchDomains(
  view: View,
  deployment: Deployment,
  all: readonly Assessment[],
  moment: Moment,
): DomainWatch[] {
  const { createdAtMs, options, status } = deployment;
  const { nowMs } = moment;
  const watchMs = releaseWatchMsOf(view.cluster()?.spec, options.rollbackOnFailure);
  if (watchMs === 0) return [];
  const awaited = all.flatMap(({ condition }) =>
    condition.unchanged ? [] : (view.byName('SERVICE', condition.name) ?? []),
  );
  return view.lookup('SERVICE', 'stack', status.stack).flatMap((service) => {
    const change = stackChangeOf(view, service, nowMs);
    const others = awaited.filter(({ id }) => id !== service.id);
    if (change === undefined) return [];
    // A deploy that changes nothing does not judge the last release again.
    const bringsChange = change.changed.some(({ id }) => others.some((one) => one.id === id));
    if (!bringsChange && !followsUnfinished(view, deployment)) return [];
    const proxyIds = moment.proxies().map(({ nodeId }) => nodeId);
    const failed = findRecord(service, change.release);
    const watch =
      proxyIds.length > 0 &&
      watchStackRelease({
        ...moment,
        service,
        baseline: change.baseline,
        tasks: view.tasksOfService(service.id),
        behind: others.map((one) => ({ service: one, tasks: view.tasksOfService(one.id) })),
        failed,
        proxyIds,
        watchMs,
        startedAtMs: createdAtMs,
      });
    if (!watch) return [];
    const key = { serviceId: service.id, release: change.release };
    const rivals = watch.state === 'failed' ? rivalCauses(view, deployment, change.changed, all) : [];
    // This deploy's evidence then says nothing against the release.
    const withdrawal = failed !== undefined && failed.atMs >= createdAtMs ? key : undefined;
    return {
      watch,
      rivals,
      summary: summaryOf(watch, service, change.changed),
      warnings: warningsOf(watch, service, createdAtMs),
      changed: change.changed,
      record: rivals.length > 0 ? withdrawal : recordChangeOf(watch, key, failed, nowMs),
    };
  });
}

/**
 * The unchanged services that have gone down during the deploy. The baseline has the errors of one that was down before. One that uses a
 * changed service does not count either, because the release may have brought it down.
 */
function rivalCauses(
  view: View,
  deployment: Deployment,
  changed: readonly Service[],
  all: readonly Assessment[],
): Assessment[] {
  const { createdAtMs } = deployment;
  const graph = graphOf(view, deployment.status.stack);
  const wasUp = ({ status: { goodSinceMs, state, atMs } }: Task): boolean =>
    goodSinceMs > 0 && goodSinceMs <= createdAtMs && (!isFinal(state) || atMs > createdAtMs);
  return all.filter(({ condition, state }) => {
    const service = condition.unchanged && state !== 'done' ? view.byName('SERVICE', condition.name) : undefined;
    if (service === undefined) return false;
    // A crash loop soon pushes these tasks out of the history.
    const earlier = view.tasksOfService(service.id).filter((task) => task.createdAtMs <= createdAtMs);
    const usesChanged = reachedBy(service.spec, graph).some(({ id }) => changed.some((one) => one.id === id));
    return (earlier.length === 0 || earlier.some(wasUp)) && !usesChanged;
  });
}

function summaryOf(watch: Watch, { spec: { name } }: Service, changed: readonly Service[]): string {
  const names = changed.map(({ spec }) => spec.name).join(', ');
  if (watch.state === 'failed')
    return `${name} serves its visitors worse with the new release of ${names}: ${watch.cause}`;
  const reason = watch.state === 'waiting' ? watch.reason : undefined;
  return `${name}: ${reason ?? 'comparing the requests with those of the previous release'}`;
}

/** If the service's own update has completed with a warning, that has already given the counts. */
function warningsOf(watch: Watch, service: Service, sinceMs: number): string[] {
  if (watch.state !== 'accepted' || updateWarning(service, sinceMs) !== undefined) return [];
  return watch.warnings.map((one) => `${service.spec.name}: ${one}`);
}

/** Evidence is stored while it grows, because another deploy may cancel this one. That of a failure is stored as it is reported. */
function recordChangeOf(
  { state, evidence }: Watch,
  key: RecordChange,
  failed: FailedRelease | undefined,
  nowMs: number,
): RecordChange | undefined {
  if (state === 'accepted') return failed && key;
  if (evidence === undefined || (failed !== undefined && isSameEvidence(failed.evidence, evidence))) return undefined;
  if (state === 'waiting' && !outgrowsRecord(failed, evidence)) return undefined;
  return { ...key, failed: { release: key.release, atMs: failed?.atMs ?? Math.floor(nowMs), evidence } };
}
