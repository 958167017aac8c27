/**
 * Records how a stack's domains served visitors before a release. Any service of the stack counts as being behind each domain, because a
 * project's own proxy may name its upstream only in a file, and a worker or a migration can break a site through its database.
 */
import type { ReleaseBaseline } from '../../../proto/gen/tallship/v1/ReleaseBaseline.ts';
import type { StackBaseline } from '../../../proto/gen/tallship/v1/StackBaseline.ts';
import { isWanted, type Service, type Task } from '../../../proto/model/index.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { hasFailed } from '../../../proto/model/services/task-status.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { pastMs, recoveryMs, type RequestHistory } from '../../routes/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import type { Plan } from '../action.ts';
import { isGood } from '../slot.ts';
import { outageRequests, requestsOfPrevious, type KnownPast } from './baseline.ts';
import {
  findRecord,
  namedReleaseOf,
  newReleaseOf,
  recordOf,
  releasedServices,
  stackReleaseOf,
} from './failed-releases.ts';

/** By the ID of the service that has the domain. */
export type StackBaselines = ReadonlyMap<string, StackBaseline>;

/** How a stack differs from the one that a domain's baseline was taken of. */
export interface StackChange {
  readonly baseline: ReleaseBaseline;
  /** The services that have another release, or are new. The one with the domain may be among them. */
  readonly changed: readonly Service[];
  /** See `stackReleaseOf`. */
  readonly release: string;
}

/** What has changed behind a service's domain. Undefined if nothing has, or only that service, whose own update judges it. */
export function stackChangeOf(view: View, front: Service, nowMs: number): StackChange | undefined {
  const stored = storedBaseline(front, nowMs);
  if (stored === undefined || front.stopped || domainOf(front) === undefined) return undefined;
  const services = releasedServices(view, stackOf(front.spec) ?? '');
  const changed = services
    .filter(({ spec }) => !stored.serviceReleases.includes(namedReleaseOf(spec)))
    .toSorted((a, b) => a.spec.name.localeCompare(b.spec.name));
  if (changed.every(({ id }) => id === front.id)) return undefined;
  return { baseline: stored.baseline, changed, release: stackReleaseOf(services.map(({ spec }) => spec)) };
}

function storedBaseline({ stackBaseline }: Service, nowMs: number): StackBaseline | undefined {
  return stackBaseline && Math.abs(nowMs - stackBaseline.atMs) <= pastMs ? stackBaseline : undefined;
}

/** The tasks of a service that work. A task on a node that is down keeps its last state. */
export function workingTasksOf(view: View, { id }: Service): Task[] {
  const isLive = ({ nodeId }: Task): boolean => view.get('NODE', nodeId)?.status.state !== 'DOWN';
  return view.tasksOfService(id).filter((task) => isWanted(task) && isGood(task) && isLive(task));
}

/** When a task of the service last failed, or 0. */
export function failedAtMsOf(view: View, { id }: Service): number {
  return Math.max(0, ...view.tasksOfService(id).flatMap((task) => (hasFailed(task) ? task.status.atMs : [])));
}

/** A task that has only just replaced a failed one does not count, because it may be a crash loop's next attempt. */
function isWorking(view: View, service: Service, nowMs: number): boolean {
  const failedAtMs = failedAtMsOf(view, service);
  const isSettled = failedAtMs < nowMs - recoveryMs;
  return workingTasksOf(view, service).some(({ status }) => isSettled || status.goodSinceMs < failedAtMs);
}

export interface ReleaseStart {
  readonly stack: string;
  readonly requests: RequestHistory;
  readonly nowMs: number;
  /** Whether the stack is as a failed or cancelled deployment has left it. */
  readonly isUnfinished?: boolean;
  /** The service whose new spec is already stored. */
  readonly updatedId?: string;
}

/**
 * The baselines to store before a stack's release. A domain keeps its baseline if the stack has changed since, and that change was
 * rejected or never finished, so that a failed release never becomes the standard for the next one.
 */
export function newStackBaselines(view: View, start: ReleaseStart): StackBaselines {
  const { stack, requests, nowMs, isUnfinished = false, updatedId } = start;
  const services = releasedServices(view, stack).map((one) =>
    one.id === updatedId ? { ...one, spec: one.previousSpec ?? one.spec } : one,
  );
  const fronts = services.filter((one) => domainOf(one) !== undefined);
  if (services.length < 2 || fronts.length === 0) return new Map();
  const specs = services.map(({ spec }) => spec);
  const [serviceReleases, release] = [specs.map(namedReleaseOf), stackReleaseOf(specs)];
  const workingIds = services.filter((one) => isWorking(view, one, nowMs)).map(({ id }) => id);
  const keepsBaseline = (front: Service): boolean => {
    const stored = storedBaseline(front, nowMs);
    const hasChanged = stored !== undefined && serviceReleases.some((one) => !stored.serviceReleases.includes(one));
    return hasChanged && (isUnfinished || (findRecord(front, release) ?? recordOf(front)) !== undefined);
  };
  const measure = (front: Service): StackBaseline => {
    const tasks = view.tasksOfService(front.id);
    // While the service's own update is unfinished, its previous spec is the accepted one.
    const previousSpec = (front.baseline && front.previousSpec) ?? front.spec;
    const past = pastBeforeRejection(front, services, nowMs);
    const outage = tasks.some(isGood) ? undefined : outageRequests(front.id, requests, nowMs);
    const counts = requestsOfPrevious({ ...front, previousSpec }, tasks, requests, nowMs, past);
    const baseline = { workingRoutes: [], answeredRoutes: [], ...counts, ...(outage && { outage }) };
    return { baseline, serviceReleases, atMs: Math.floor(nowMs), workingIds };
  };
  return new Map(fronts.filter((one) => !keepsBaseline(one)).map((one) => [one.id, measure(one)]));
}

/**
 * A domain's past does not say which release of another service answered a request. After a rejection, the stored baseline therefore stands
 * for the time up to the stack's last update, which has undone or repaired the rejected release.
 */
function pastBeforeRejection(front: Service, services: readonly Service[], nowMs: number): KnownPast | undefined {
  const stored = storedBaseline(front, nowMs);
  const hasRejected = front.failedReleases?.releases.some(({ atMs }) => Math.abs(nowMs - atMs) <= pastMs) === true;
  if (stored === undefined || !hasRejected) return undefined;
  const untilMs = Math.max(stored.atMs, ...services.map(({ update }) => update.completedAtMs));
  return { untilMs, requests: stored.baseline.requests };
}

/** Adds the stack's baselines to a plan that starts the update of a service to a new release. */
export function planStackBaselines(
  view: View,
  service: Service,
  requests: RequestHistory,
  nowMs: number,
  plan: Plan,
): void {
  const stack = stackOf(service.spec);
  const starts = plan.actions.some(
    (one) =>
      one.type === 'progress' &&
      one.update.state === 'UPDATING' &&
      one.update.specVersion !== service.update.specVersion,
  );
  if (stack === undefined || !starts || newReleaseOf(service) === undefined) return;
  // A deployment that has failed or was cancelled may have stored the spec, after it took the baselines.
  const { version = 0 } = { ...view.lookup('DEPLOYMENT', 'stack', stack).at(-1) };
  if (service.specVersion <= version) return;
  const baselines = newStackBaselines(view, { stack, requests, nowMs, updatedId: service.id });
  if (baselines.size > 0) plan.add({ type: 'setStackBaselines', baselines });
}

export function storeStackBaselines(tx: Transaction, baselines: StackBaselines): void {
  for (const [id, stackBaseline] of baselines) if (tx.get('SERVICE', id)) tx.patch('SERVICE', id, { stackBaseline });
}
