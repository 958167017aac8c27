/** Finds the new tasks of an update that serve visitors worse than the release before them. */
import type { ReleaseBaseline } from '../../../proto/gen/tallship/v1/ReleaseBaseline.ts';
import { optionsOf, type Service, type Task } from '../../../proto/model/index.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import type { IngressNodeState } from '../../../proto/model/routes/ingress-nodes.ts';
import { monitorOf } from '../../../proto/model/services/monitor-period.ts';
import { extendedWatchMs } from '../../../proto/model/services/release-watch.ts';
import { domainPortLabel } from '../../../proto/model/routes/domain-labels.ts';
import { domainOf, portOfSpec } from '../../../proto/model/routes/routes.ts';
import {
  awaitsVerdict,
  hasReported,
  isAnswered,
  isOverdue,
  recoveryMs,
  regressionOf,
  serves,
  startMsOf,
  type RequestHistory,
} from '../../routes/index.ts';
import type { Plan } from '../action.ts';
import { baselineOf, outageRequests, requestsOfPrevious } from './baseline.ts';
import type { IsDirty } from '../updates/dirty.ts';
import { currentUpdate, type RegressionCheck } from '../updates/rollout.ts';
import { isGood, type Slot } from '../slot.ts';
import { failedReleaseOf, outgrowsRecord, recordOf, planAcceptance, planFailedRelease } from './failed-releases.ts';
import { earlierEvidence, watchRequests, type Watch } from './request-watch.ts';

export interface WatchOptions {
  /** See `releaseWatchMsOf`. */
  readonly watchMs: number;
  /** Whether the cluster's format version can store `UpdateStatus.awaitsRequests`, `UpdateStatus.doubt` and `Service.failedReleases`. */
  readonly isStored: boolean;
}

export interface RegressionContext {
  readonly service: Service;
  readonly isDirty: IsDirty;
  readonly proxies: (() => readonly IngressNodeState[]) | undefined;
  readonly requests: RequestHistory | undefined;
  readonly watch: WatchOptions | undefined;
  readonly isDeploying: boolean | undefined;
  readonly nowMs: number;
  readonly plan: Plan;
}

/**
 * How often a failing or unconfirmed task is checked again. A proxy's report triggers a plan at once, so this only notices what the passing
 * of time decides, such as a proxy that has gone silent.
 */
const pollMs = 1000;
/** How long a new leader waits for the first report of a proxy, before it starts an update and before it accepts a new task. */
const firstReportMs = { start: 10_000, accept: 30_000 };
/** How long a change of the routes takes to reach the proxies' configuration. Until then, their reports count as current although they are not. */
const rerouteMs = 2000;

/**
 * Records how the service's routes work before an update replaces any task. Returns whether the update has to wait for that. A service
 * keeps its baseline until an update or a rollback completes, so that a failed release never becomes the standard for the next one.
 */
export function planBaseline(slots: readonly Slot[], context: RegressionContext): boolean {
  const { service, isDirty, requests, nowMs, plan } = context;
  if (service.baseline !== undefined || domainOf(service) === undefined || requests === undefined) return false;
  const update = currentUpdate(service, slots, isDirty, nowMs);
  const proxies = update.state === 'UPDATING' && update !== service.update ? (context.proxies?.() ?? []) : [];
  if (proxies.length === 0) return false;
  const isKnown = proxies.some(({ status }) => status.tasks !== undefined);
  requests.load();
  if ((!isKnown || requests.isLoading) && nowMs < requests.startedAtMs + firstReportMs.start) {
    plan.wakeAt(nowMs + pollMs);
    return true;
  }
  const running = isKnown ? slots.flatMap(({ runners }) => runners) : [];
  const outdated = running.filter(isDirty);
  // If only labels have changed, the same tasks stand for the previous release, because the proxies have yet to probe them again.
  const [old, earlier] =
    outdated.length > 0 ? [outdated, service.spec] : [running, service.previousSpec ?? service.spec];
  const routes = domainOf(service)?.routes.map(formatRoute) ?? [];
  const known = optionsOf(earlier).domain?.routes.map(formatRoute) ?? [];
  const all = slots.flatMap(({ tasks }) => tasks);
  const workingRoutes = routes.filter(
    (route) => known.includes(route) && old.some((task) => serves(service, task, route, proxies)),
  );
  const outage = workingRoutes.length === 0 ? outageRequests(service.id, requests, nowMs) : undefined;
  const baseline: ReleaseBaseline = {
    workingRoutes,
    answeredRoutes: routes.filter((route) => isAnswered(route, proxies)),
    ...requestsOfPrevious(service, all, requests, nowMs),
    ...(outage && { outage }),
  };
  plan.add({ type: 'progress', update, baseline });
  return true;
}

export function regressionCheck(slots: readonly Slot[], context: RegressionContext): RegressionCheck {
  const { service, isDirty, proxies, requests, isDeploying, nowMs, plan } = context;
  if (proxies === undefined || domainOf(service) === undefined) return () => undefined;
  const update = currentUpdate(service, slots, isDirty, nowMs);
  const { state, startedAtMs } = update;
  if (state !== 'UPDATING') return () => undefined;
  const old = slots.flatMap(({ runners }) => runners.filter(isDirty));
  const standard = baselineOf(service, nowMs);
  // Once no old task is left to protect, a deployment judges the probes itself, for all services of its stack together.
  const baseline = old.length > 0 || !isDeploying ? standard : undefined;
  // While old tasks serve the visitors, a short start period does not shorten the time to start.
  const startMsMin = (task: Task): number => (old.length > 0 && !isOverdue(task, proxies()) ? recoveryMs : 0);
  // A task that the previous release already ran needs no time to start.
  const startEndOf = (task: Task): number =>
    task.specVersion < (standard?.specVersion ?? 0)
      ? 0
      : task.status.goodSinceMs +
        Math.max(startMsOf(task, proxies()), startMsMin(task), monitorOf(service.spec.update));
  const { watchMs, isStored } = context.watch ?? { watchMs: extendedWatchMs, isStored: false };
  const tasks = slots.flatMap((slot) => slot.tasks);
  const proxyIds = proxies().map(({ nodeId }) => nodeId);
  const watched = { service, update, tasks, isDirty, startEndOf, proxyIds, watchMs, isDeploying, nowMs };
  const judged =
    standard === undefined || requests === undefined || watchMs === 0
      ? undefined
      : watchRequests({
          ...watched,
          baseline: standard,
          requests,
          earlier: earlierEvidence(failedReleaseOf(service), startedAtMs, requests),
        });
  const watch: Watch = judged ?? { state: 'accepted', warnings: [] };
  // The evidence of a final failure is stored as it is reported, because a later try cites it.
  const isFinal =
    watch.state === 'failed' && tasks.some((task) => isGood(task) && !isDirty(task) && nowMs >= startEndOf(task));
  if (judged?.state === 'accepted') planAcceptance(service, plan);
  else if (isStored && watch.evidence !== undefined && (isFinal || outgrowsRecord(recordOf(service), watch.evidence)))
    planFailedRelease(service, watch.evidence, nowMs, plan);
  const verdictOn = (task: Task): ReturnType<RegressionCheck> => {
    if (watch.state === 'accepted') return undefined;
    if (watch.state === 'failed')
      return watch.isRepeated || nowMs >= startEndOf(task)
        ? { cause: withChangedPort(watch.cause, service, task), isFinal: true }
        : { isFinal: false };
    if (watch.reason === undefined) return { isFinal: false, awaitsRequests: isStored };
    return { isFinal: false, reason: watch.reason, doubt: isStored ? watch.doubt : undefined };
  };
  // The proxies' findings about a task that is older than the update may still be those for the previous labels.
  const isRerouting = (task: Task): boolean =>
    baseline !== undefined &&
    task.status.goodSinceMs < startedAtMs &&
    nowMs < startedAtMs + (proxies().every(hasReported) ? rerouteMs : firstReportMs.accept);
  const isUnheard = (): boolean =>
    baseline !== undefined &&
    nowMs < (requests?.startedAtMs ?? 0) + firstReportMs.accept &&
    proxies().length > 0 &&
    !proxies().some(hasReported);
  const check = (task: Task): ReturnType<RegressionCheck> => {
    // Any other service's change makes the proxies lag for a moment, which must not interrupt a wait for requests.
    if (isRerouting(task)) return watch.state === 'waiting' ? verdictOn(task) : { isFinal: false };
    const cause = regressionOf(service, task, { old, baseline }, proxies());
    if (cause !== undefined) return { cause, isOfProbe: true, isFinal: plan.isDue(startEndOf(task), nowMs) };
    const isProbing = (old.length > 0 || baseline !== undefined) && awaitsVerdict([task], proxies());
    return verdictOn(task) ?? (isProbing || isUnheard() ? { isFinal: false } : undefined);
  };
  const checkNew: RegressionCheck = (task) => {
    const found = isGood(task) && !isDirty(task) ? check(task) : undefined;
    if (found !== undefined) plan.wakeAt(nowMs + pollMs);
    return found;
  };
  if (watch.state === 'waiting' && plan.isDue(watch.untilMs, nowMs)) {
    requests?.flush(proxyIds, watch.untilMs);
    plan.wakeAt(nowMs + pollMs);
  }
  if (watch.state !== 'accepted') return checkNew;
  return Object.assign(checkNew, { warning: watch.warnings.join('; ') || undefined, doubt: watch.doubt });
}

/**
 * Names the port, if the update has changed it under a running task. A task keeps the label that it was created with, and became ready only
 * once it listened on that port. Its visitors' requests can fail the update before the proxies' probes have found the new port closed.
 */
function withChangedPort(cause: string, { spec, previousSpec }: Service, { labels }: Task): string {
  const [listening, port] = [labels[domainPortLabel], portOfSpec(spec)];
  const isChanged = previousSpec !== undefined && portOfSpec(previousSpec) !== port;
  if (!isChanged || listening === undefined || listening === String(port)) return cause;
  return `${cause}; the tasks listen on port ${listening}, but the label ${domainPortLabel} now says ${port}`;
}
