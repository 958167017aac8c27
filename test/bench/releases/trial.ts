/** Runs one update of a site through the orchestrator's planning, in simulated time. A new task is ready after a second. */
import type { Action } from '../../../manager/orchestrator/action.ts';
import { OutageFacts } from '../../../manager/orchestrator/outages/outage-facts.ts';
import type { ServiceSnapshot } from '../../../manager/orchestrator/plan.ts';
import { Room } from '../../../manager/orchestrator/updates/room.ts';
import { requestsOfPrevious } from '../../../manager/orchestrator/verdicts/baseline.ts';
import { watchStackRelease } from '../../../manager/orchestrator/verdicts/stack-watch.ts';
import type { RequestHistory } from '../../../manager/routes/index.ts';
import type { ReleaseBaseline } from '../../../proto/gen/tallship/v1/ReleaseBaseline.ts';
import { withFailedRelease } from '../../../manager/orchestrator/verdicts/failed-releases.ts';
import { getsAddressesWithout } from '../../../manager/allocator/index.ts';
import { fitsBeside } from '../../../manager/scheduler/index.ts';
import { createMemoryStore } from '../../../manager/store/index.ts';
import { createRandom, systemClock } from '../../../proto/base/index.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { reportPeriodMs, type NodeReport } from '../../../proto/model/health/telemetry.ts';
import { optionsOf, type Node, type Service, type Task } from '../../../proto/model/index.ts';
import { serverWeights } from '../../../proto/model/services/canary.ts';
import { monitorMsDefault } from '../../../proto/model/services/monitor-period.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { defaults, type Case } from './cases.ts';
import type { Planner } from './planner.ts';
import { serviceId, Traffic, type Server } from './traffic.ts';

export interface Result {
  readonly hasFailed: boolean;
  readonly tookMs: number;
  /** The update's warning, or else its message. */
  readonly text: string;
}

const route = 'shop.test';
const deployMs = 3600_000;
const stepMs = 1000;
const tookMsMax = 900_000;
/** Requests before this last period are reported for `coarseMs` at a time, which keeps a long past cheap. */
const past = { detailMs: 60_000, coarseMs: 30_000 };

const node = decode('Node', encode('Node', { id: 'n', status: { state: 'READY' } })) as Node;
const view = createMemoryStore().view();
const outage = new OutageFacts(view);
const room = new Room(view, outage, { fitsBeside, getsAddressesWithout });
const report = decode('NodeReport', encode('NodeReport', { nodeId: node.id }));
const probes = { serving: true, tasks: { answers: { goodRoutes: [route] } } };
const proxies = [
  { nodeId: node.id, connected: true, current: true, status: decode('ProxyStatus', encode('ProxyStatus', probes)) },
];
const blankTask = decode(
  'Task',
  encode('Task', { serviceId, nodeId: node.id, desiredState: 'RUNNING', status: {} }),
) as Task;

function serviceOf(replicas: number, { hasCanary, isBehind }: Pick<Case, 'hasCanary' | 'isBehind'>): Service {
  const canary = { 'tallship.domain.canary': '30%', 'tallship.domain.canary.duration': '1m' };
  const labels = isBehind ? {} : { 'tallship.domain': route, 'tallship.domain.port': '80', ...(hasCanary && canary) };
  const update = { parallelism: 1, order: 'START_FIRST' } as const;
  const specOf = (image: string): ServiceSpecInput => {
    return { name: serviceId, labels, replicas, update, task: { container: { image } } };
  };
  const input = { id: serviceId, specVersion: 2, spec: specOf('next'), previousSpec: specOf('old') };
  const service = decode('Service', encode('Service', input)) as Service;
  // The parsed options are cached only for labels that are frozen, as the store's are.
  for (const one of [service.spec, service.previousSpec]) Object.freeze(one?.labels);
  return { ...service, options: optionsOf(service) };
}

/** The project's own proxy, whose one task stays. */
const front = serviceOf(1, {});
const frontTask: Task = {
  ...blankTask,
  id: 'front',
  spec: front.spec.task,
  specVersion: front.specVersion,
  status: { ...blankTask.status, state: 'RUNNING', healthy: true, goodSinceMs: 1 },
};

/** What is added to each snapshot that is planned. */
export interface Settings {
  readonly watch?: { readonly watchMs: number };
}

export function runTrial(planner: Planner, one: Case, seed: number, settings: Settings = {}): Result {
  const random = createRandom(seed);
  const pick = (key: keyof typeof defaults): number => {
    const values = one[key] ?? defaults[key];
    return values[Math.floor(random() * values.length)] ?? 0;
  };
  const [perMinute, replicas, ageMs] = [pick('perMinute'), pick('replicas'), pick('ageMs')];
  const phaseMs = stepMs * Math.floor((random() * reportPeriodMs) / stepMs);
  const traffic = new Traffic(one, random, { perMinute, deployMs });
  let nowMs = ageMs === 0 ? deployMs : deployMs - phaseMs - ageMs;
  const site = new Site(serviceOf(replicas, one), nowMs);
  const listeners: ((report: NodeReport) => void)[] = [];
  let isFlushing = false;
  const requests = new planner.History(
    { ...systemClock, now: () => nowMs },
    { subscribe: (listener) => (listeners.push(listener), () => undefined), flush: () => void (isFlushing = true) },
    { view: () => ({ get: (kind, id) => (kind === 'TASK' ? (site.tasks.get(id) ?? frontTask) : site.service) }) },
  );
  const agent = planner.UnansweredRequests && new planner.UnansweredRequests();
  let reportedAtMs = nowMs;
  const advance = (ms: number): void => {
    traffic.run(site.servers(one), nowMs, nowMs + ms);
    nowMs += ms;
    if (nowMs - reportedAtMs >= reportPeriodMs) sendReport();
  };
  const sendReport = (): void => {
    [reportedAtMs, isFlushing] = [nowMs, false];
    const { stats, waiting } = traffic.take(nowMs);
    const counted = agent?.count([stats], waiting, nowMs) ?? [stats];
    for (const listener of listeners) listener({ ...report, requests: counted });
  };
  // The agent has to see a long request in successive reports.
  const mayBeCoarse = one.old?.long === undefined && one.pollers === undefined;
  while (mayBeCoarse && nowMs + past.coarseMs <= deployMs - past.detailMs) advance(past.coarseMs);
  while (nowMs < deployMs) advance(Math.min(reportPeriodMs, deployMs - nowMs));
  const common = { findNode: () => node, nodes: () => [node], historyMax: 5, outage, proxies: () => proxies };
  const plan = (): readonly Action[] => {
    const state = { service: site.service, tasks: [...site.tasks.values()], requests, storesBaseline: true };
    const snapshot: ServiceSnapshot = { ...common, room, copiesOf: () => [], ...state, ...(settings as object) };
    return planner.planService(snapshot, nowMs).actions;
  };
  const counts =
    one.isBehind &&
    requests &&
    requestsOfPrevious({ ...front, previousSpec: front.spec }, [frontTask], requests, nowMs);
  /** Does what a deploy does after its updates. */
  const watchStack = (baseline: ReleaseBaseline, history: RequestHistory): Result => {
    const [doneAtMs, routesUpAtMs] = [nowMs, site.probesPassAtMs(one)];
    const behind = [{ service: site.service, tasks: [...site.tasks.values()] }];
    const times = { startedAtMs: deployMs, doneAtMs, routesUpAtMs, watchMs: settings.watch?.watchMs ?? 0 };
    const watched = { service: front, tasks: [frontTask], baseline, behind, requests: history, proxyIds: [node.id] };
    for (;;) {
      const watch =
        nowMs < routesUpAtMs
          ? ({ state: 'waiting', untilMs: routesUpAtMs } as const)
          : watchStackRelease({ ...watched, ...times, failed: undefined, nowMs });
      if (watch?.state !== 'waiting')
        return { hasFailed: watch?.state === 'failed', tookMs: nowMs - deployMs, text: '' };
      if (nowMs >= watch.untilMs) sendReport();
      else advance(Math.min(watch.untilMs, reportedAtMs + reportPeriodMs) - nowMs);
    }
  };
  // Plan after each report, task change and monitor period. The leader also polls each second, which would only cost time here.
  const nextMs = (): number => {
    const times = [reportedAtMs + reportPeriodMs, site.changedAtMs + monitorMsDefault];
    return site.isChanging() ? nowMs + stepMs : Math.min(...times.filter((atMs) => atMs > nowMs));
  };
  for (; nowMs < deployMs + tookMsMax; advance(nextMs() - nowMs)) {
    site.run(nowMs);
    for (let isDue = true; isDue;) {
      const actions = plan();
      for (const action of actions) site.apply(action, nowMs);
      const { state, message, warning } = site.service.update;
      if (state === 'UPDATE_COMPLETED' && counts)
        return watchStack({ workingRoutes: [], answeredRoutes: [], ...counts }, requests);
      if (state !== 'UPDATING')
        return { hasFailed: state !== 'UPDATE_COMPLETED', tookMs: nowMs - deployMs, text: warning ?? message };
      isDue = actions.length > 0 || isFlushing;
      if (isFlushing) sendReport();
    }
  }
  throw new Error(`${one.name}: the update with the seed ${seed} has not ended`);
}

/** Simulates the store and the agents. */
class Site {
  service: Service;
  readonly tasks = new Map<string, Task>();
  changedAtMs = deployMs;

  constructor(service: Service, nowMs: number) {
    this.service = service;
    const spec = (service.previousSpec ?? service.spec).task;
    const startMs = nowMs - 2 * reportPeriodMs;
    for (let slot = 1; slot <= service.spec.replicas; slot++) this.#start({ slot, spec, specVersion: 1 }, startMs);
    this.run(startMs + stepMs);
    this.changedAtMs = deployMs;
  }

  servers({ old = {}, next = {}, isBehind }: Case): Server[] {
    const serving = [...this.tasks.values()].filter((task) => task.status.healthy && task.desiredState === 'RUNNING');
    const weights = serverWeights(serving);
    const sum = weights.values().reduce((total, weight) => total + weight, 0);
    return serving.map(({ id, specVersion, status }) => {
      const behaviour = specVersion === 1 ? old : next;
      return {
        id: isBehind ? frontTask.id : id,
        behaviour,
        sinceMs: status.goodSinceMs,
        weight: (weights.get(id) ?? 0) / sum,
      };
    });
  }

  /** The probes fail only while no task answers at all. */
  probesPassAtMs({ next }: Case): number {
    const startsMs = this.tasks
      .values()
      .map(({ specVersion, status }) => (specVersion === 1 ? Infinity : status.goodSinceMs));
    return next?.start?.errors === 1 ? Math.min(...startsMs) + next.start.forMs : 0;
  }

  isChanging(): boolean {
    return this.tasks.values().some(({ desiredState, status }) => status.state !== desiredState);
  }

  /** Starts and stops the tasks whose states differ from the desired ones. */
  run(nowMs: number): void {
    for (const task of this.tasks.values()) {
      const state = task.desiredState === 'RUNNING' ? 'RUNNING' : 'SHUTDOWN';
      if (task.status.state === state) continue;
      const { goodSinceMs } = task.status;
      const status = { state, healthy: state === 'RUNNING', atMs: nowMs, goodSinceMs: goodSinceMs || nowMs } as const;
      this.tasks.set(task.id, { ...task, status: { ...task.status, ...status } });
      this.changedAtMs = nowMs;
    }
  }

  apply(action: Action, nowMs: number): void {
    if (action.type === 'progress' || action.type === 'rollBack') {
      const { type: _, ...changes } = action;
      this.service = { ...this.service, ...changes };
    } else if (action.type === 'setFailedRelease') {
      this.service = withFailedRelease(this.service, action.release, action.failed);
    } else if (action.type === 'start') {
      const { slot, canaryPercent } = action;
      const own = { slot, spec: this.service.spec.task, specVersion: 2 };
      this.#start({ ...own, ...(canaryPercent !== undefined && { canaryPercent }) }, nowMs);
    } else if (action.type === 'stop') {
      this.tasks.set(action.taskId, { ...this.#get(action.taskId), desiredState: action.desiredState });
    } else if (action.type === 'setCanary' && action.percent === undefined) {
      const { canaryPercent: _, ...promoted } = this.#get(action.taskId);
      this.tasks.set(action.taskId, promoted);
    } else throw new Error(`the benchmark cannot apply the action ${action.type}`);
  }

  #get(id: string): Task {
    return this.tasks.get(id) ?? blankTask;
  }

  #start(own: Partial<Task>, createdAtMs: number): void {
    const id = `task${this.tasks.size}`;
    const { labels } = this.service.spec;
    this.tasks.set(id, { ...blankTask, ...own, id, createdAtMs, labels });
  }
}
