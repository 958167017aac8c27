import type { Clock, Log } from '../../../proto/base/index.ts';
import type { IngressConfig } from '../../../proto/gen/tallship/v1/IngressConfig.ts';
import type { IngressServer } from '../../../proto/gen/tallship/v1/IngressServer.ts';
import type { RouteFaultKind } from '../../../proto/gen/tallship/v1/RouteFaultKind.ts';
import type { TaskFault } from '../../../proto/gen/tallship/v1/TaskFault.ts';
import type { TaskFindings } from '../../../proto/gen/tallship/v1/TaskFindings.ts';
import { addCounts, noRequests } from '../../../proto/model/health/request-health.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { attemptsBetween, type Reading } from './counters.ts';
import type { Site } from './route-visit.ts';
import { failingRequests, TaskHealth } from './task-health.ts';
import { probeTask, type Failure, type ProbeResult, type ProbeTarget } from './task-probe.ts';
import { TaskRotation, type Member } from './task-rotation.ts';

export interface TaskMonitorOptions {
  readonly namespacePath: string;
  readonly clock: Clock;
  readonly log: Pick<Log, 'debug'>;
  readonly onChange: () => void;
  /** Called when the result of `select` has changed. */
  readonly onSelection?: () => void;
  /** How a task is probed. Default: with requests from the proxy's network namespace. */
  readonly probe?: typeof probeTask;
}

interface Watched {
  readonly taskId: string;
  readonly backendId: string;
  readonly routes: string[];
  readonly target: ProbeTarget & { isInMaintenance: boolean; site: Site };
  /** A key that changes when different clients begin to reach the task, for example after maintenance or a rename. */
  readonly role: string;
  readonly probeRequestId: string | undefined;
  readonly health: TaskHealth;
}

const dropping: Failure = { kind: 'closed', reason: 'some requests get no response from the task' };
const ejected: Failure = {
  kind: 'errors',
  reason: 'the task fails far more requests than its peers, so the proxy avoids it',
};

/** Keeps a `TaskHealth` for each server of this node's proxy, and a `TaskRotation` for each backend. */
export class TaskMonitor {
  readonly #options: TaskMonitorOptions;
  /** The monitored tasks, by `<backend>/<task>`. */
  #watched = new Map<string, Watched>();
  #rotations = new Map<string, { readonly rotation: TaskRotation; readonly isCompared: boolean }>();
  /** For each backend, the longest time that a task needed to pass its first probe. */
  readonly #startsMs = new Map<string, number>();
  #probeRequestIds: string[] = [];

  constructor(options: TaskMonitorOptions) {
    this.#options = options;
  }

  update({ services, servers, settings }: Pick<IngressConfig, 'services' | 'servers'> & Partial<IngressConfig>): void {
    const allRoutes = services.flatMap(({ routes }) => routes);
    const withoutTls = settings?.trustedBalancers.length ? 'balancer' : 'off';
    const backends = new Map(services.map((service) => [service.id, service]));
    const before = new Map(this.#watched.values().map((one) => [identityOf(one.taskId, one.target), one]));
    const unused = new Set(this.#watched.values().map(({ health }) => health));
    const knownIds = new Set(this.#watched.values().map(({ taskId }) => taskId));
    this.#watched = new Map();
    this.#probeRequestIds = [...new Set(services.flatMap(({ probeRequestId }) => probeRequestId ?? []))];
    for (const { id: taskId, serviceId, address, port } of servers) {
      const {
        routes = [],
        stripPrefix = false,
        https,
        redirect,
        protocol = 'TASK_PROTOCOL_HTTP',
        rules,
        standby,
        probeRequestId,
      } = backends.get(serviceId) ?? {};
      if (routes.length === 0) continue;
      const withTls = redirect ? 'redirect' : 'optional';
      const site: Site = { routes, allRoutes, stripPrefix, https: https ? withTls : withoutTls };
      const isInMaintenance = rules?.maintenancePage !== undefined;
      const target = { namespace: this.#options.namespacePath, address, port, protocol, site, isInMaintenance };
      const role = `${serviceId} ${isInMaintenance} ${standby !== undefined} ${site.https} ${routes.map(formatRoute).join()}`;
      const found = before.get(identityOf(taskId, target));
      const known = found !== undefined && unused.delete(found.health) ? found : undefined;
      if (known !== undefined) Object.assign(known.target, { isInMaintenance, site });
      const isRequested = probeRequestId !== undefined && probeRequestId !== known?.probeRequestId;
      if (known?.role !== role || isRequested) known?.health.renew();
      // A task of a backend that is new to this proxy may have been running for long, so its first probe says nothing about its start.
      const isStarting = this.#rotations.has(serviceId) && !knownIds.has(taskId);
      const probed = known ?? { target, health: this.#watch(target, serviceId, isStarting) };
      this.#watched.set(`${serviceId}/${taskId}`, {
        ...probed,
        taskId,
        backendId: serviceId,
        role,
        probeRequestId,
        routes: routes.map(formatRoute),
      });
    }
    for (const health of unused) health.stop();
    for (const id of this.#startsMs.keys()) if (!backends.has(id)) this.#startsMs.delete(id);
    const rotationOf = (id: string): TaskRotation => this.#rotations.get(id)?.rotation ?? new TaskRotation();
    this.#rotations = new Map(services.map(({ id, canary }) => [id, { rotation: rotationOf(id), isCompared: canary }]));
  }

  /** The servers that the proxy is to use, which are all but those that fail while their peers succeed. */
  select(servers: readonly IngressServer[]): IngressServer[] {
    return [...Map.groupBy(servers, ({ serviceId }) => serviceId)].flatMap(
      ([id, own]) => this.#rotations.get(id)?.rotation.select(own) ?? own,
    );
  }

  /** Whether a task still needs a baseline reading. A task's requests count only from the first reading after it was added. */
  get needsReading(): boolean {
    return this.#watched.values().some(({ health }) => !health.hasBaseline);
  }

  /**
   * Passes each task its traffic between two successive readings of the current worker. `before` is undefined for a worker that has just
   * started.
   */
  observe(before: Reading | undefined, after: Reading): void {
    const traffic = new Map<string, Pick<Member, 'counts' | 'isDown'>>();
    for (const [slot, server] of after.servers) {
      const earlier = before?.servers.get(slot);
      const key = `${server.backend}/${server.taskId}`;
      const health = this.#watched.get(key)?.health;
      // Skip a slot whose task has changed between the readings, because some of the requests may belong to the previous task.
      if (earlier !== undefined && earlier.taskId !== server.taskId && health?.hasBaseline) continue;
      const attempts = attemptsBetween(earlier, server);
      // Add up the slots, because a task that returns to the rotation may get another one.
      const { counts = noRequests, isDown = false } = traffic.get(key) ?? {};
      if (health?.hasBaseline)
        traffic.set(key, { counts: addCounts(counts, attempts), isDown: isDown || server.state === 'down' });
      health?.observe({
        ...attempts,
        dropped: attempts.requests - (server.answered - (earlier?.answered ?? 0)),
        rejected: server.answered4xx - (earlier?.answered4xx ?? 0),
        started: server.started - (earlier?.started ?? 0),
        isDown: server.state === 'down',
      });
    }
    this.#rotate(traffic);
  }

  #rotate(traffic: ReadonlyMap<string, Pick<Member, 'counts' | 'isDown'>>): void {
    const { clock, onChange, onSelection } = this.#options;
    const changed = [...Map.groupBy(this.#watched, ([, { backendId }]) => backendId)].filter(([id, tasks]) => {
      const { rotation, isCompared = false } = this.#rotations.get(id) ?? {};
      const members = tasks.map(([key, { taskId, health }]) => {
        return { taskId, probe: health.standing, counts: noRequests, isDown: false, ...traffic.get(key) };
      });
      return rotation?.observe(members, { isCompared, nowMs: clock.now() });
    });
    if (changed.length === 0) return;
    onSelection?.();
    onChange();
  }

  findings(): TaskFindings {
    const all = [...this.#watched.values()];
    const faults = all.flatMap((one) => (one.health.failure ? faultOf(one, one.health.failure) : []));
    const suspects = all
      .filter(({ health }) => health.failure === undefined && health.visitors.failedRequests > 0)
      .map((one) => faultOf(one, failingRequests));
    const served = new Set(all.flatMap(({ routes, health }) => (health.visitors.isServing ? routes : [])));
    const flaws = all.flatMap((one) => {
      const isEjected = this.#rotations.get(one.backendId)?.rotation.isFailing(one.taskId);
      const flaw = one.health.flaw ?? (isEjected ? ejected : undefined);
      return flaw ? faultOf(one, flaw) : [];
    });
    const drops = all
      .filter(({ health }) => health.visitors.droppedRequests > 0)
      .map((one) => ({ ...faultOf(one, dropping), failedRequests: one.health.visitors.droppedRequests }));
    const newTaskIds = all.flatMap(({ taskId, health }) => (health.isNew ? taskId : []));
    const answers = all.flatMap(({ taskId, health }) => health.answers.map((answer) => ({ taskId, ...answer })));
    const goodRoutes = [...new Set(answers.flatMap(({ route, reason }) => (reason === undefined ? route : [])))];
    const bad = answers.flatMap(({ reason, ...answer }) => (reason === undefined ? [] : { ...answer, reason }));
    return {
      faults,
      suspects,
      flaws,
      drops,
      servedRoutes: [...served],
      newTaskIds,
      answers: { goodRoutes, bad },
      probeRequestIds: this.#probeRequestIds,
    };
  }

  #watch(target: ProbeTarget, backendId: string, isStarting: boolean): TaskHealth {
    const { clock, log, onChange, probe = probeTask } = this.#options;
    // Ignore a probe that throws, because a fault of this node, such as a lack of file descriptors, says nothing about the task.
    const ignore = (err: unknown): ProbeResult => {
      log.debug({ err }, 'cannot probe a task');
      return {};
    };
    return new TaskHealth({
      clock,
      onChange,
      usualStartMs: () => this.#startsMs.get(backendId),
      onStarted: (durationMs) => {
        if (isStarting) this.#startsMs.set(backendId, Math.max(durationMs, this.#startsMs.get(backendId) ?? 0));
      },
      probe: (options) => probe(target, { ...options, clock }).catch(ignore),
    });
  }
}

/**
 * The key under which a task's health is kept. It changes with the probe's target, so that the results of one probe are not applied to a
 * different probe.
 */
function identityOf(taskId: string, { address, port, protocol, site }: ProbeTarget): string {
  const { host, path, prefix = path } = site.routes[0] ?? {};
  return [taskId, address, port, protocol, host, path, site.stripPrefix ? prefix : ''].join(' ');
}

function faultOf({ taskId, routes, health }: Watched, failure: Failure): TaskFault {
  const isUnreachable = failure.kind === 'unreachable';
  const failedRequests = isUnreachable ? 0 : health.visitors.failedRequests;
  const fault = { taskId, routes, reason: failure.reason, kind: kindOf(failure), isUnreachable, failedRequests };
  return health.isOverdue ? { ...fault, isOverdue: true } : fault;
}

function kindOf({ kind, connection }: Failure): RouteFaultKind {
  if (kind === 'protocol') return 'ROUTE_FAULT_LABELS';
  if (kind === 'stalled') return 'ROUTE_FAULT_STALLED';
  if (connection === 'timeout') return 'ROUTE_FAULT_TIMEOUT';
  return connection === 'refused' ? 'ROUTE_FAULT_REFUSED' : 'ROUTE_FAULT_OTHER';
}
