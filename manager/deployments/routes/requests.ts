/** Judges a deploy by the requests to its stack's domains, if it has changed other services than a domain's own. It has no side effects. */
import type { FailedRelease } from '../../../proto/gen/tallship/v1/FailedRelease.ts';
import type { Deployment, Service } from '../../../proto/model/index.ts';
import type { IngressNodeState } from '../../../proto/model/routes/ingress-nodes.ts';
import { updateWarning } from '../../../proto/model/services/convergence.ts';
import { releaseWatchMsOf } from '../../../proto/model/services/release-watch.ts';
import { isRelease, phaseOf } from '../../../proto/model/stacks/deployment.ts';
import {
  failedAtMsOf,
  findRecord,
  isSameEvidence,
  newStackBaselines,
  outgrowsRecord,
  stackChangeOf,
  watchStackRelease,
  workingTasksOf,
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
  readonly rivals: readonly { readonly name: string; readonly problem: string }[];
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
    const rivals = watch.state === 'failed' ? rivalCauses(view, deployment, service, change.changed) : [];
    // If a rival explains the errors, withdraw the evidence that this deploy has stored.
    const withdrawal = failed !== undefined && failed.atMs >= createdAtMs ? key : undefined;
    return {
      watch,
      rivals: rivals.map((name) => ({ name, problem: problemOf(all, name) })),
      summary: summaryOf(watch, service, change.changed),
      warnings: warningsOf(watch, service, createdAtMs),
      changed: change.changed,
      record: rivals.length > 0 ? withdrawal : recordChangeOf(watch, key, failed, nowMs),
    };
  });
}

/**
 * The unchanged services that worked when the baseline was taken, and are down. If the site or the release uses one, it is enough that one
 * of its tasks has failed during the deploy. One that uses a changed service does not count, because the release may have brought it down.
 */
function rivalCauses(view: View, deployment: Deployment, front: Service, changed: readonly Service[]): string[] {
  const graph = graphOf(view, deployment.status.stack);
  const isChanged = ({ id }: Service): boolean => changed.some((one) => one.id === id);
  const usedIds = new Set(
    [front, ...[front, ...changed].flatMap(({ spec }) => reachedBy(spec, graph))].map(({ id }) => id),
  );
  const hasFailed = (one: Service): boolean =>
    workingTasksOf(view, one).length === 0 || (usedIds.has(one.id) && failedAtMsOf(view, one) > deployment.createdAtMs);
  return (front.stackBaseline?.workingIds ?? [])
    .flatMap((id) => view.get('SERVICE', id) ?? [])
    .filter((one) => !isChanged(one) && !one.removing && hasFailed(one) && !reachedBy(one.spec, graph).some(isChanged))
    .map(({ spec }) => spec.name);
}

function problemOf(all: readonly Assessment[], name: string): string {
  const unwell = all.find(({ condition, state }) => condition.name === name && state !== 'done');
  return unwell?.problem ?? `${name} has not worked throughout the deploy`;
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
