import type { DeploymentError } from '../../../proto/gen/tallship/v1/DeploymentError.ts';
import type { Fault } from '../../../proto/gen/tallship/v1/Fault.ts';
import type { Lineage } from '../../../proto/gen/tallship/v1/Lineage.ts';
import type { RecordStackRevisionRequest } from '../../../proto/gen/tallship/v1/RecordStackRevisionRequest.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { StackHistory } from '../../../proto/gen/tallship/v1/StackHistory.ts';
import { describeFault, knownFault, withShortParams } from '../../../proto/model/health/faults/fault.ts';
import { hadRouteDown } from '../../../proto/model/legacy/error-kinds.ts';
import { isInCrashLoop } from '../../../proto/model/services/crash-loop.ts';
import { crashesSinceRelease } from '../../../proto/model/services/release-crashes.ts';
import { passwordSecretsOf } from '../../../proto/model/routes/domain-labels.ts';
import { isEqual, optionsOf, type Service, type Task } from '../../../proto/model/index.ts';
import { restoredSpec } from '../../../proto/model/stacks/kept-scale.ts';
import { isVerified } from '../../../proto/model/stacks/revisions.ts';
import { stackLabel, stackOf, withNames, withoutRegistryAuth } from '../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import {
  checkpointLossOf,
  checkpointSummaryOf,
  copyConflictOf,
  namesIn,
  revisionBeforeFailures,
  revisionsOfCheckpoints,
  sourcesReplacedSince,
  stoppedDependenciesOf,
  updateCheckpoints,
  updateStack,
  versionConflictOf,
  type RecordOptions,
} from '../../deployments/index.ts';
import { isScaledToZero } from '../../../proto/model/services/stop-rule.ts';
import { crashPeriodMsMax, hasWorked } from '../../orchestrator/index.ts';
import { awaitedJobsAmong, sinceVersion5, type Transaction, type View } from '../../store/index.ts';
import { lineageAfter } from '../../volumes/legacy/lineage.ts';
import { rejectionOf } from './rejected-revisions.ts';

const revisionsMax = 10;
/** How many healthy revisions are always kept. However many deploys fail, the running revision and the one before it can be restored. */
const healthyRevisionsMin = 2;
const textLengthMax = 1000;

export function servicesOfStack(view: View, stack: string): Service[] {
  return view.lookup('SERVICE', 'stack', stack).filter(({ removing }) => !removing);
}

/** The names of the stack's services that others wait for with `service_completed_successfully`. */
export function awaitedJobsOfStack(view: View, stack: string): string[] {
  return awaitedJobsAmong(
    view,
    stack,
    servicesOfStack(view, stack).map(({ spec }) => spec),
  );
}

/** The stored revisions of a stack, oldest first. */
export function revisionsOf(view: View, stack: string): Revision[] {
  return view.lookup('REVISION', 'stack', stack);
}

export function listRevisions(
  view: View,
  stack: string,
  records: readonly Revision[] = revisionsOf(view, stack),
): Pick<StackHistory, 'revisions'> {
  const live = liveSpecs(view, stack);
  const running = servicesOfStack(view, stack);
  const revisions = records.map((record) => {
    const { services } = record;
    const namesOf = (kind: 'secrets' | 'configs'): string[] =>
      services.flatMap(({ task }) => task.container[kind].map(({ source }) => source));
    const passwords = services.flatMap(({ labels }) => passwordSecretsOf(labels));
    const current = matches(record, live);
    const rejection = rejectionOf(view, record);
    return {
      ...(rejection === undefined ? record.summary : disproved(view, record, rejection)),
      ...(current && disproof(view, record, running)),
      ...(!current && matches(asScaled(record), live) && { isCurrentAsScaled: true }),
      current,
      images: Object.fromEntries(services.map(({ name, task }) => [name, task.container.image])),
      secrets: [...new Set([...namesOf('secrets'), ...passwords])],
      configs: [...new Set(namesOf('configs'))],
    };
  });
  return { revisions };
}

/** The history as clients see it. Unlike `listRevisions`, it says which revisions have a checkpoint that a rollback accepts. */
export function historyOf(view: View, stack: string): StackHistory {
  const records = revisionsOf(view, stack);
  const revisions = listRevisions(view, stack, records).revisions.map((summary, at) => {
    const record = records[at];
    const checkpoint = record && checkpointSummaryOf(view, record);
    if (record === undefined) return summary;
    if (checkpoint === undefined) {
      const checkpointLoss = checkpointLossOf(view, record);
      return checkpointLoss === undefined ? summary : { ...summary, checkpointLoss };
    }
    const conflict = versionConflictOf(view, record, true) ?? copyConflictOf(view, record, true);
    return conflict === undefined ? { ...summary, checkpoint } : summary;
  });
  return { revisions, awaitedJobs: awaitedJobsOfStack(view, stack) };
}

/**
 * Marks the current revision as unverified in the store if one of the `replaced` services is in a crash loop, or has been crashing since
 * its release. Only the tasks show that, and a deployment is about to replace them.
 */
export function recordCrashLoops(tx: Transaction, stack: string, replaced: readonly Service[]): void {
  const live = liveSpecs(tx.view, stack);
  const lastId = revisionsOf(tx.view, stack).at(-1)?.id;
  const crashing = replaced.filter((one) => crashesSinceRelease(one, tx.view.tasksOfService(one.id), tx.nowMs));
  for (const record of revisionsOf(tx.view, stack).flatMap(({ id }) => tx.get('REVISION', id) ?? [])) {
    const { status, optionalServices } = record.summary;
    // An earlier revision with the same specs has had its own time in service.
    const isSuspect =
      status === 'healthy' && record.id === lastId && stoppedDependenciesOf(tx.view, record).length === 0;
    const name = crashing.find(({ spec }) => isSuspect && !optionalServices.includes(spec.name))?.spec.name;
    const early = name === undefined ? undefined : crashOutcome(tx.view, name, 'early');
    const outcome = disproof(tx.view, record, replaced) ?? early;
    if (outcome && matches(record, live)) tx.patch('REVISION', record.id, { summary: withOutcome(record, outcome) });
  }
}

/**
 * Returns an `unverified` outcome for a healthy revision if one of `services` has been in a crash loop for most of the revision's life. A
 * revision that worked for a long time stays healthy, because the cause is then likely elsewhere and a rollback must not skip it.
 */
function disproof(view: View, record: Revision, services: readonly Service[]): Outcome | undefined {
  const { stack, summary, createdAtMs, updatedAtMs } = record;
  if (summary.status !== 'healthy') return undefined;
  // Crashes after a return to the revision say nothing about it, because the releases in between may have changed its data.
  if (revisionsOf(view, stack).some((one) => one.summary.revision > summary.revision && !matches(one, record)))
    return undefined;
  // Neither do crashes on the data that a rollback has put in place of the revision's own.
  if (sourcesReplacedSince(view, stack, summary.revision).length > 0) return undefined;
  // Count only tasks that were created after the revision was judged healthy, because an earlier task keeps its crash count for a while
  // after it recovers.
  const neverSettled = (task: Task): boolean =>
    isInCrashLoop(task) &&
    task.createdAtMs > updatedAtMs &&
    task.createdAtMs - createdAtMs <= (task.crashes ?? 0) * crashPeriodMsMax;
  const failing = services.find(
    ({ id, spec }) => !summary.optionalServices.includes(spec.name) && view.tasksOfService(id).some(neverSettled),
  );
  if (failing === undefined || stoppedDependenciesOf(view, record).length > 0) return undefined;
  return crashOutcome(view, failing.spec.name, 'loop');
}

function crashOutcome(view: View, service: string, pattern: 'loop' | 'early'): Outcome {
  return { status: 'unverified', ...faultFields(view, { kind: 'crashed-after-deploy', params: { service, pattern } }) };
}

/** The fields of a revision that record a fault, with the released one that follows from it. `error` defaults to the fault's sentence. */
function faultFields(view: View, fault: Fault | undefined, error = ''): Omit<Outcome, 'status'> {
  const known = knownFault(fault);
  if (known === undefined) return { error: oneLine(error) };
  return {
    error: oneLine(error || describeFault(known)),
    fault: withShortParams(known, oneLine),
    ...(known.kind === 'routes-unproven' && sinceVersion5(view, { hasRouteDown: true })),
  };
}

/**
 * Records the stack's current specs as a revision, and returns the new history. Idempotent, unless `isEarly` or `hasNewData` is set. A
 * stack without services has no history. Rollback targets are chosen from the result, so it also stores what requests have disproved.
 */
export function recordRevision(
  tx: Transaction,
  request: RecordStackRevisionRequest,
  actor: string,
  options: RecordOptions = {},
): Revision[] {
  return recordSpecs(tx, request, actor, options).map((record) => {
    const rejection = rejectionOf(tx.view, record);
    if (rejection === undefined) return record;
    disproveRevision(tx, record.id, rejection);
    return tx.get('REVISION', record.id) ?? record;
  });
}

function recordSpecs(
  tx: Transaction,
  request: RecordStackRevisionRequest,
  actor: string,
  {
    amends = 0,
    isEarly = false,
    hasNewData = false,
    awaitsUnchanged = false,
    fault,
    startedAtMs,
    ownSpecs,
  }: RecordOptions,
): Revision[] {
  const { stack, keep } = request;
  const records = revisionsOf(tx.view, stack);
  const last = records.at(-1);
  const summary = {
    ...summaryOf(tx, request, actor, last),
    ...(startedAtMs !== undefined && { createdAtMs: Math.max(startedAtMs, last?.summary.createdAtMs ?? 0) }),
    ...(awaitsUnchanged && { awaitsUnchanged }),
    ...faultFields(tx.view, fault, request.error),
  };
  const live = liveSpecs(tx.view, stack, ownSpecs);
  if (live.services.length === 0) return records;
  const remaining = (): Revision[] => records.flatMap(({ id }) => tx.get('REVISION', id) ?? []);
  const awaitedJobs = awaitedJobsAmong(tx.view, stack, live.services);
  const lineageAt = (number: number): Lineage => lineageAfter(tx.view, stack, number - 1, { ...live, awaitedJobs });
  if (last?.summary.status === 'unverified' && last.summary.revision === amends) {
    tx.patch('REVISION', last.id, { ...live, lineage: lineageAt(amends), summary: withOutcome(last, summary) });
    return remaining();
  }
  if (last !== undefined && !isEarly && !hasNewData && matches(last, live)) {
    if (summary.action === 'untracked' && !isEqual(live.scaledReplicas, last.scaledReplicas))
      tx.patch('REVISION', last.id, { scaledReplicas: live.scaledReplicas });
    if (!isNewOutcome(summary, last.summary)) {
      const isDisproved = summary.action === 'untracked' && hadRouteDown(last.summary);
      if (last.summary.status === 'unverified' && !isDisproved && (summary.status === 'healthy' || awaitsUnchanged))
        tx.patch('REVISION', last.id, { summary: withOutcome(last, summary) });
      return remaining();
    }
  }
  const { inputs } = { ...tx.get('STACK', stack) };
  const beforeFailures = revisionBeforeFailures(tx.view, stack, live.services, summary.restored);
  const added = tx.create('REVISION', {
    id: `${stack}/${summary.revision}`,
    stack,
    summary,
    ...live,
    ...(inputs && { inputs }),
    lineage: lineageAt(summary.revision),
    ...sinceVersion5(tx.view, {
      awaitedJobs,
      ...(beforeFailures !== undefined && { beforeFailures }),
    }),
  });
  const healthy = [...records, added].filter((one) => isVerified(one.summary)).slice(-healthyRevisionsMin);
  const needed = [keep, last?.summary.revision, ...revisionsOfCheckpoints(tx.view, stack, healthy.at(-1))];
  const expendable = records.filter((one) => !healthy.includes(one) && !needed.includes(one.summary.revision));
  for (const old of expendable.slice(0, Math.max(0, records.length + 1 - revisionsMax))) tx.remove('REVISION', old.id);
  return [...remaining(), added];
}

/**
 * Stores the final outcome of a deploy in a revision that was still waiting for the deploy's unchanged services. `error` is undefined after a
 * success.
 */
export function concludeRevision(
  tx: Transaction,
  stack: string,
  revision: number,
  error: DeploymentError | undefined,
): void {
  const record = tx.get('REVISION', `${stack}/${revision}`);
  if (record?.summary.awaitsUnchanged !== true) return;
  const outcome =
    error === undefined
      ? { status: 'healthy', error: '' }
      : { ...record.summary, ...faultFields(tx.view, error.fault, error.message) };
  tx.patch('REVISION', record.id, { summary: withOutcome(record, outcome) });
}

export function verifyRevision(tx: Transaction, record: Revision): void {
  tx.patch('REVISION', record.id, { summary: withOutcome(record, { status: 'healthy', error: '' }) });
}

export function disproveRevision(tx: Transaction, id: string, fault: Fault): void {
  const record = tx.get('REVISION', id);
  if (record !== undefined) tx.patch('REVISION', id, { summary: disproved(tx.view, record, fault) });
}

function disproved(view: View, record: Revision, fault: Fault): Revision['summary'] {
  return withOutcome(record, { status: 'unverified', ...faultFields(view, fault) });
}

export function isCurrent(view: View, record: Revision): boolean {
  return matches(record, liveSpecs(view, record.stack));
}

function withOutcome({ summary }: Revision, outcome: Outcome): Revision['summary'] {
  const { status, error, fault, awaitsUnchanged, hasRouteDown } = outcome;
  const { fault: _fault, awaitsUnchanged: _awaitsUnchanged, hasRouteDown: _hasRouteDown, ...rest } = summary;
  const flags = { ...(awaitsUnchanged && { awaitsUnchanged }), ...(hasRouteDown && { hasRouteDown }) };
  return { ...rest, status, error, ...(fault && { fault }), ...flags };
}

export function isAtRest({ update }: Service): boolean {
  return ['UPDATE_NONE', 'UPDATE_COMPLETED', 'ROLLBACK_COMPLETED'].includes(update.state);
}

/** The services whose present spec was neither part of a healthy revision nor has been seen to work since. */
export function unverifiedServices(view: View, stack: string, nowMs: number): string[] {
  const healthy = revisionsOf(view, stack).findLast(({ summary }) => isVerified(summary));
  const isKnownToWork = (service: Service): boolean => {
    const { spec, specVersion } = service;
    if (specVersion <= (healthy?.version ?? 0) && healthy?.summary.optionalServices.includes(spec.name) === false)
      return true;
    // A scheduled job always counts as working, because each scheduled run gives it a new spec version.
    if (optionsOf(spec).schedule !== undefined) return true;
    return isAtRest(service) && hasWorked(view, service, nowMs);
  };
  return servicesOfStack(view, stack).flatMap((service) => (isKnownToWork(service) ? [] : [service.spec.name]));
}

/** Deletes the history and the checkpoints of each stack that loses its last service. `changed` are the transaction's services, as it leaves them. */
export function dropHistoryOfEmptyStacks(tx: Transaction, changed: readonly Service[]): void {
  for (const [stack, own] of Map.groupBy(changed, ({ spec }) => stackOf(spec))) {
    if (stack === undefined || own.some(({ removing }) => !removing)) continue;
    if (servicesOfStack(tx.view, stack).some(({ id }) => tx.get('SERVICE', id)?.removing === false)) continue;
    for (const record of revisionsOf(tx.view, stack)) tx.remove('REVISION', record.id);
    updateCheckpoints(tx, stack, () => []);
    updateStack(tx, stack, () => ({ oneOffRuns: [] }));
  }
}

type Summary = Omit<Revision['summary'], 'current' | 'images' | 'secrets' | 'configs'>;
type Outcome = Pick<Summary, 'status' | 'error' | 'fault' | 'awaitsUnchanged' | 'hasRouteDown'>;
type RevisionSpecs = Pick<Revision, 'services' | 'networks' | 'scaledReplicas'>;

function summaryOf(
  { view, nowMs }: Transaction,
  request: RecordStackRevisionRequest,
  actor: string,
  last: Revision | undefined,
): Summary {
  const { stack, action, status, restored } = request;
  const common = {
    revision: (last?.summary.revision ?? 0) + 1,
    createdAtMs: nowMs,
    action,
    restored,
    message: oneLine(request.message),
    error: oneLine(request.error),
  };
  if (action === 'untracked') {
    const optionalServices = last?.summary.optionalServices ?? [];
    const works = servicesOfStack(view, stack).every(
      (service) =>
        optionalServices.includes(service.spec.name) || isScaledToZero(service.spec) || hasWorked(view, service, nowMs),
    );
    return { ...common, actor: '', status: works ? 'healthy' : 'unverified', optionalServices };
  }
  if (!['deploy', 'rollback'].includes(action)) throw new AppError('invalid', `unknown revision action '${action}'`);
  if (!['healthy', 'failed', 'unverified'].includes(status))
    throw new AppError('invalid', `unknown revision status '${status}'`);
  return { ...common, actor, status, optionalServices: request.optionalServices };
}

/** Whether a revision is worth recording although its specs are the same as those of the last revision. */
function isNewOutcome(next: Summary, last: Summary): boolean {
  if (next.action === 'untracked') return false;
  if (next.action === 'rollback' && next.restored !== last.restored) return true;
  if (next.status === 'failed') return last.status !== 'failed' || last.error !== next.error;
  return last.status === 'failed';
}

function oneLine(text: string): string {
  return text.slice(0, textLengthMax).replaceAll(/\p{Cc}+/gu, ' ');
}

/**
 * The stack's current specs, in the form that a revision stores. Scaled replica counts are kept apart from the specs, so that scaling
 * creates no revision. Each of `ownSpecs` takes the place of a service that differs from it or is gone.
 */
function liveSpecs(view: View, stack: string, ownSpecs: readonly ServiceSpec[] = []): RevisionSpecs {
  const services = servicesOfStack(view, stack);
  const specs = services.map(({ spec, declaredReplicas }) => {
    const own = ownSpecs.find(({ name }) => name === spec.name);
    const recorded = own === undefined || isEqual(own, withoutRegistryAuth(spec)) ? spec : own;
    return { ...recorded, replicas: declaredReplicas ?? recorded.replicas };
  });
  specs.push(...ownSpecs.filter(({ name }) => !services.some(({ spec }) => spec.name === name)));
  const scaled = services.filter(({ spec, declaredReplicas }) => declaredReplicas !== undefined && spec.replicas > 0);
  const networkIds = new Set(specs.flatMap(({ task }) => task.networks.map(({ network }) => network)));
  const networks = [...networkIds].flatMap((id) => view.get('NETWORK', id)?.spec ?? []);
  return {
    services: specs.map((spec) => withNames(spec, namesIn(view))).toSorted(byName),
    networks: networks.filter(({ labels }) => labels[stackLabel] === stack).toSorted(byName),
    scaledReplicas: Object.fromEntries(scaled.map(({ spec }) => [spec.name, spec.replicas])),
  };
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : 1;
}

/** A revision with the replica counts that a rollback restores. */
function asScaled(record: Revision): Revision {
  return { ...record, services: record.services.map((spec) => restoredSpec(spec, record, undefined)) };
}

/** Whether a revision has the current service specs. Registry credentials are ignored, so that renewing them creates no revision. */
function matches(record: Revision, live: RevisionSpecs): boolean {
  return isEqual(record.services.map(withoutRegistryAuth), live.services.map(withoutRegistryAuth));
}
