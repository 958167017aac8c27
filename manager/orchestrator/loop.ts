import { follow, type Clock, type Log, type Running } from '../../proto/base/index.ts';
import { Pace } from '../../proto/base/pace.ts';
import { isSick, mayHang } from '../../proto/model/health/conditions.ts';
import { isEqual, isFinal, isJob, type Node, type Service, type Task } from '../../proto/model/index.ts';
import { retriesUntilMsOf } from '../../proto/model/services/release-crashes.ts';
import { releaseWatchMsOf } from '../../proto/model/services/release-watch.ts';
import { groupKeyOf } from '../../proto/model/services/service-options.ts';
import { stackOf } from '../../proto/model/stacks/stack.ts';
import { awaitsHooks, hasPassedHooks, hasSharedHooks } from '../../proto/model/services/pre-start.ts';
import { liveProxies, type Proxies, type RequestHistory } from '../routes/index.ts';
import {
  claimedSlots,
  clusterVersion,
  jobBlockingStop,
  jobBlockingUpdate,
  memberServices,
  type Batch,
  type ChangeEvent,
  type Store,
  type View,
} from '../store/index.ts';
import type { Action } from './action.ts';
import { applyAction, type RestoreVolumes } from './apply.ts';
import { copiesAmong } from './data-copies.ts';
import type { IsDirty } from './updates/dirty.ts';
import { OutageFacts } from './outages/outage-facts.ts';
import { planService } from './plan.ts';
import { Room, type RoomRules } from './updates/room.ts';
import { preparationOf } from './updates/succession.ts';
import { planStackBaselines } from './verdicts/stack-baseline.ts';
import { Turns } from './member-turns.ts';
import { isAssigned, isGood } from './slot.ts';

export const taskHistoryDefault = 5;
/**
 * After a service is planned, it is throttled for 1 ms per this many tasks. This keeps thousands of status reports for a large service from
 * each causing a plan.
 */
const tasksPlannedPerMs = 100;
/** On a slow or busy leader, a service is also throttled for a multiple of the time that planning it took. */
const slowThrottle = { factor: 10, msMax: 2000 };
/** In a cluster with at least `tasksMin` tasks, the routine start of a task triggers a new plan only after `delayMs`. */
const routine = { tasksMin: 1000, delayMs: 10_000 };
/**
 * The most tasks that one pass plans; further services wait for the next pass. A longer pass would block the event loop and overflow the
 * store watch's queue.
 */
const passTasksMax = 5000;

export interface OrchestratorOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  /** The visitors' requests, by which canaries and updates are judged. */
  readonly requests: RequestHistory;
  readonly proxies?: Proxies | undefined;
  readonly restoreVolumes?: RestoreVolumes;
  readonly roomRules: RoomRules;
}

/** Creates and stops tasks so that services match their specs. Runs on the leader, for one term. */
export function startOrchestrator({
  store,
  clock,
  log,
  requests,
  proxies,
  restoreVolumes,
  roomRules,
}: OrchestratorOptions): Running {
  const watcher = store.watch();
  const services = new DirtyServices();
  services.addAll(watcher.view);
  const following = follow({
    source: watcher,
    clock,
    onError: (error) => log.warn({ err: error }, 'cannot store a service plan; retrying'),
    follower: {
      observe: (batch: Batch) => services.observe(batch, store.view()),
      async work() {
        const view = store.view();
        const nowMs = clock.now();
        const due = withGroups(services.takeDue(nowMs), view);
        try {
          await store.updateMany(
            planAll(due, view, services, { clock, requests, proxies, roomRules }),
            (tx, { service, action }) => applyAction(tx, service, action, clock.now(), restoreVolumes),
          );
        } catch (error) {
          for (const id of due) services.add(id);
          throw error;
        }
        return services.nextWake();
      },
    },
  });
  const onReport = (): void => {
    if (services.observeProxies(clock.now())) following.wake();
  };
  const subscriptions = [proxies?.changes, requests.changes].flatMap((input) => input?.subscribe(onReport) ?? []);
  return {
    stop() {
      for (const unsubscribe of subscriptions) unsubscribe();
      return following.stop();
    },
  };
}

/** Adds the other services of each service's member group, because any change to one member can end another member's wait for its turn. */
function withGroups(ids: readonly string[], view: View): string[] {
  const members = ids.flatMap((id) => memberServices(view, view.get('SERVICE', id)));
  return [...new Set([...ids, ...members.map(({ id }) => id)])];
}

interface Step {
  readonly service: Service;
  readonly action: Action;
}

function planAll(
  ids: readonly string[],
  view: View,
  services: DirtyServices,
  { clock, requests, proxies: allProxies, roomRules }: Omit<OrchestratorOptions, 'store' | 'log'>,
): Step[] {
  const historyMax = view.cluster()?.spec.taskHistory ?? taskHistoryDefault;
  const findNode = (id: string): Node | undefined => view.get('NODE', id);
  const nodes = (): Node[] => view.list('NODE');
  const outage = new OutageFacts(view);
  const room = new Room(view, outage, roomRules);
  const deploying = new Map(view.lookup('DEPLOYMENT', 'running').map((one) => [one.status.stack, one]));
  const allTurns = new Turns(view);
  let live: ReturnType<typeof liveProxies> | undefined;
  const storesBaseline = clusterVersion(view) >= 5;
  let planned = 0;
  return ids.flatMap((id) => {
    const nowMs = clock.now();
    if (planned >= passTasksMax) {
      services.wakeAt(id, nowMs);
      return [];
    }
    const service = view.get('SERVICE', id);
    if (service === undefined) return [];
    const tasks = view.tasksOfService(id);
    const claimed = claimedSlots(view, service);
    const deployment = deploying.get(stackOf(service.spec) ?? '');
    const isDeploying = deployment !== undefined;
    const watch = {
      watchMs: releaseWatchMsOf(view.cluster()?.spec, deployment?.options.rollbackOnFailure),
      isStored: clusterVersion(view) >= 6,
    };
    const turns = groupKeyOf(service) === undefined ? undefined : allTurns;
    const jobs = {
      blocking: (isOld: IsDirty) => jobBlockingUpdate(view, service, isOld),
      blockingStop: (own: readonly Task[]) => jobBlockingStop(view, own),
      isExplained: clusterVersion(view) >= 4,
    };
    const proxies = (): NonNullable<typeof live> => {
      services.followProxies(id);
      return (live ??= liveProxies(view, allProxies));
    };
    const plan = planService(
      {
        service,
        tasks,
        findNode,
        nodes,
        historyMax,
        claimed,
        outage,
        room,
        copiesOf: copiesAmong(view, tasks),
        isDeploying,
        retriesUntilMs: retriesUntilMsOf(deployment),
        requests,
        watch,
        turns,
        proxies,
        storesBaseline,
        jobs,
      },
      nowMs,
    );
    if (!isDeploying) planStackBaselines(view, service, requests, nowMs, plan);
    const throttleMs = Math.floor(tasks.length / tasksPlannedPerMs);
    const slowMs = Math.min(slowThrottle.factor * (clock.now() - nowMs), slowThrottle.msMax);
    if (throttleMs > 0) services.throttle(id, nowMs + Math.max(throttleMs, slowMs));
    planned += tasks.length + plan.actions.length;
    if (plan.wakeAtMs !== undefined) services.wakeAt(id, plan.wakeAtMs);
    return plan.actions.map((action) => ({ service, action }));
  });
}

/** Which services have to be planned, now or at a later time. */
class DirtyServices {
  readonly #now = new Set<string>();
  readonly #routine = new Set<string>();
  readonly #later = new Map<string, number>();
  readonly #throttled = new Map<string, number>();
  readonly #removed = new Set<string>();
  readonly #removals = new Pace();
  /** The services whose last plan has read the proxies' reports. */
  readonly #proxyReaders = new Set<string>();
  readonly #proxyReports = new Pace();
  #lastMs = 0;

  add(id: string): void {
    this.#now.add(id);
  }

  addAll(view: View): void {
    for (const service of view.list('SERVICE')) this.#now.add(service.id);
  }

  wakeAt(id: string, atMs: number): void {
    this.#later.set(id, atMs);
  }

  followProxies(id: string): void {
    this.#proxyReaders.add(id);
  }

  /** Schedules the services that a proxy's new report may concern, and returns whether there are any. */
  observeProxies(nowMs: number): boolean {
    if (this.#proxyReaders.size === 0) return false;
    const atMs = this.#proxyReports.next(nowMs);
    for (const id of this.#proxyReaders) this.wakeAt(id, atMs);
    this.#proxyReaders.clear();
    return true;
  }

  /** Prevents a service from being planned before `untilMs`, even if it changes. */
  throttle(id: string, untilMs: number): void {
    this.#throttled.set(id, untilMs);
  }

  nextWake(): number | undefined {
    let next: number | undefined;
    for (const atMs of this.#later.values()) if (next === undefined || atMs < next) next = atMs;
    return next;
  }

  takeDue(nowMs: number): string[] {
    if (nowMs < this.#lastMs) {
      // Plan all waiting services now, because the clock was set back and their stored wake times are wrong.
      for (const id of this.#later.keys()) this.#now.add(id);
      this.#throttled.clear();
    }
    this.#lastMs = nowMs;
    for (const id of this.#routine) this.wakeAt(id, Math.min(this.#later.get(id) ?? Infinity, nowMs + routine.delayMs));
    this.#routine.clear();
    if (this.#removed.size > 0) {
      const atMs = this.#removals.next(nowMs);
      for (const id of this.#removed) this.wakeAt(id, atMs);
      this.#removed.clear();
    }
    // Services whose wake time has come are planned first, so that busy services cannot starve those that an earlier pass left out.
    const woken = [...this.#later].filter(([, atMs]) => atMs <= nowMs).map(([id]) => id);
    const due: string[] = [];
    for (const id of new Set([...woken, ...this.#now])) {
      const untilMs = this.#throttled.get(id) ?? 0;
      if (untilMs > nowMs) {
        this.#later.set(id, untilMs);
      } else {
        this.#throttled.delete(id);
        this.#later.delete(id);
        due.push(id);
      }
    }
    this.#now.clear();
    return due;
  }

  observe(batch: Batch, view: View): void {
    if (batch.overflow) this.addAll(batch.view);
    else for (const event of batch.events) this.#observeOne(event, view);
  }

  #addNode(nodeId: string, view: View): void {
    for (const task of view.tasksOfNode(nodeId)) this.#now.add(task.serviceId);
  }

  #observeOne(event: ChangeEvent, view: View): void {
    if (event.kind === 'SERVICE') {
      const { id, removing } = event.object;
      // Pace the planning of removed services that have no tasks left. Only their records remain to be deleted, and several such deletions
      // can share one Raft entry.
      const isEmptied = removing && event.action !== 'removed' && view.tasksOfService(id).length === 0;
      (isEmptied ? this.#removed : this.#now).add(id);
      // Replan the service's previous group too, because the service may have left that group.
      for (const member of memberServices(view, event.previous)) this.#now.add(member.id);
    }
    if (event.kind === 'TASK' && matters(event.previous, event.object)) {
      const { serviceId } = event.object;
      if (event.action === 'removed' || !isRoutineStart(event.object, view)) this.#now.add(serviceId);
      else this.#routine.add(serviceId);
    }
    // When a volume changes, replan the tasks on down nodes that hold a copy. Such a task may be waiting for the volume to be given up.
    for (const { nodeId } of event.kind === 'VOLUME' ? (event.previous ?? event.object).copies : []) {
      if (view.get('NODE', nodeId)?.status.state !== 'READY') this.#addNode(nodeId, view);
    }
    // Replan updating services when a deployment fails, because their updates then stop waiting for slow-starting tasks.
    if (event.kind === 'DEPLOYMENT' && event.object.status.state === 'DEPLOYMENT_FAILED') {
      for (const { id, update } of view.list('SERVICE')) if (update.state === 'UPDATING') this.#now.add(id);
    }
    if (event.kind === 'CLUSTER') this.addAll(view);
    if (event.kind === 'NODE' && (event.action !== 'updated' || nodeChanged(event.previous, event.object))) {
      this.#addNode(event.object.id, view);
      for (const service of view.globalServices()) this.#now.add(service.id);
    }
  }
}

/** Whether a task change requires its service to be planned again. Most state changes of a starting task do not. */
function matters(previous: Task | undefined, task: Task): boolean {
  if (previous === undefined || previous === task) return true;
  return (
    isGood(previous) !== isGood(task) ||
    isFinal(previous.status.state) !== isFinal(task.status.state) ||
    previous.desiredState !== task.desiredState ||
    previous.nodeId !== task.nodeId ||
    (task.slot === 0 && isAssigned(previous) !== isAssigned(task)) ||
    previous.evictedAtMs !== task.evictedAtMs ||
    previous.status.error !== task.status.error ||
    (task.desiredState === 'TASK_READY' && preparationOf(previous) !== preparationOf(task)) ||
    (previous.status.blocked !== true && task.status.blocked === true) ||
    (awaitsHooks(previous) && (!awaitsHooks(task) || preparationOf(previous) !== preparationOf(task))) ||
    (hasSharedHooks(task) && hasPassedHooks(previous) !== hasPassedHooks(task)) ||
    previous.leaving !== task.leaving ||
    previous.restarts !== task.restarts ||
    previous.storage?.stopFirst !== task.storage?.stopFirst
  );
}

/**
 * Whether planning for a task change can be deferred: the cluster is large, the task is starting as the only task of its slot, and no
 * update, job, member group or other replica waits for it.
 */
function isRoutineStart(task: Task, view: View): boolean {
  const service = view.get('SERVICE', task.serviceId);
  if (service === undefined || view.count('TASK') < routine.tasksMin || isJob(service.spec.mode)) return false;
  if (
    groupKeyOf(service) !== undefined ||
    hasSharedHooks(task) ||
    service.update.state === 'UPDATING' ||
    service.update.state === 'ROLLING_BACK'
  )
    return false;
  const isStarting = task.desiredState === 'RUNNING' && !isFinal(task.status.state) && !task.leaving;
  return isStarting && task.specVersion === service.specVersion && view.tasksOfSlot(service.id, task).length === 1;
}

function nodeChanged(previous: Node | undefined, node: Node): boolean {
  const relevant = (one: Node | undefined): unknown => [
    one?.status.state,
    one?.status.shutdown,
    one?.spec,
    one?.description.labels,
    one?.description.platform,
    one?.description.hostname,
    one && isSick(one),
    mayHang(one),
  ];
  return !isEqual(relevant(previous), relevant(node));
}
