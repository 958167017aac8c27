import { describeCrashLoop } from '../../../proto/model/services/crash-loop.ts';
import { isSick } from '../../../proto/model/health/conditions.ts';
import { awaitsPredecessor, slotFaults } from '../../../proto/model/health/slot-fault.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { isEncrypted } from '../../../proto/model/network/encryption.ts';
import { layoutOf, observedLayout } from '../../../proto/model/network/layout.ts';
import { isFinal, isGlobal, isJob, optionsOf } from '../../../proto/model/index.ts';
import type { Cluster, Endpoint, Network, Node, Service, Task } from '../../../proto/model/index.ts';
import { hidden, isVisibleLabel } from '../../../proto/model/stacks/hidden-values.ts';
import { formatRule } from '../../../proto/model/network/policy-labels.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { hasFailed, isActive, slotOf } from '../../../proto/model/services/task-status.ts';
import { formatPorts } from '../../../proto/model/network/port-range.ts';
import { pairLines, shortId } from '../../output/units.ts';
import { networkOwnerOf } from '../../topology/sidecars.ts';
import type * as api from '../api.ts';
import { jobOf } from './jobs.ts';
import { autoscaleOf, imageOf, progressOf, type RatedTask } from './progress.ts';

export interface StoredObjects {
  readonly cluster?: Cluster | undefined;
  readonly nodes: readonly Node[];
  readonly networks: readonly Network[];
  readonly services: readonly Service[];
  readonly tasks: readonly Task[];
  readonly endpoints: readonly Endpoint[];
  /** Set if the objects come from the topology history, which has neither finished tasks nor schedules. */
  readonly isRecorded?: boolean;
  readonly lacksQuorum?: boolean;
}

/** Selects the fields that the page shows, and puts each object's state into words. Faults of services and hosts are left to the leader. */
export function describeObjects(
  objects: StoredObjects,
  nowMs: number,
): Pick<api.Snapshot, 'hosts' | 'networks' | 'services' | 'tasks'> {
  const downIds = new Set(objects.nodes.filter(({ status }) => status.state === 'DOWN').map(({ id }) => id));
  const endpoints = Map.groupBy(objects.endpoints, ({ taskId }) => taskId);
  const stored = Map.groupBy(objects.tasks, ({ serviceId }) => serviceId);
  const byName = new Map(objects.services.map((service) => [service.spec.name, service]));
  const rows = objects.services
    .filter(({ removing }) => !removing)
    .map((service) => ({
      service,
      tasks: currentTasks(service, stored.get(service.id) ?? []).map(({ task, previous }) => ({
        task,
        ...taskStatus(task, previous, { downIds, nowMs, isOfJob: isJob(service.spec.mode) }),
      })),
    }));
  return {
    hosts: objects.nodes.map(describeNode),
    networks: objects.networks.map((network) => ({
      id: network.id,
      name: network.spec.name,
      driver: network.spec.driver,
      subnets: network.subnets.map(({ cidr }) => cidr),
      ...describeLayout(network),
      encrypted: isEncrypted(network, objects.cluster),
      ...(network.spec.internal && { isInternal: true as const }),
    })),
    services: rows.map(({ service, tasks }) => {
      const all = stored.get(service.id) ?? [];
      const job = isJob(service.spec.mode) && !objects.isRecorded ? jobOf(service, all, nowMs) : undefined;
      return { ...describeService(service, tasks, all), ...networksOf(service, byName, objects.networks), job };
    }),
    tasks: rows.flatMap(({ service, tasks }) =>
      tasks.map(({ task, ...status }) => ({
        id: task.id,
        name: `${service.spec.name}.${task.slot || shortId(task.nodeId)}`,
        serviceId: service.id,
        hostId: task.nodeId,
        addresses: (endpoints.get(task.id) ?? []).flatMap(({ ipv4, ipv6 }) => [ipv4, ipv6]).filter(Boolean),
        ...(task.spec.networks.length > 0 && { networkIds: task.spec.networks.map(({ network }) => network) }),
        ...status,
      })),
    ),
  };
}

/** Follows `network_mode: service:` to the service that owns the network namespace. */
function networksOf(
  service: Service,
  byName: ReadonlyMap<string, Service>,
  networks: readonly Network[],
): Pick<api.Service, 'networkIds' | 'networkOwner'> {
  const isSidecar = service.spec.task.container.networkMode.startsWith('service:');
  const owner = (isSidecar && byName.get(networkOwnerOf([...byName.values()], service.spec.name))) || service;
  const { name, task } = owner.spec;
  return {
    networkIds:
      task.container.networkMode === 'none'
        ? networks.filter(({ spec }) => spec.name === 'none').map(({ id }) => id)
        : task.networks.map(({ network }) => network),
    ...(owner !== service && { networkOwner: name }),
  };
}

function describeNode({ id, description, spec, status, manager }: Node): api.Host {
  const condition = (): Pick<api.Host, 'state' | 'health'> => {
    if (status.state === 'DOWN') return { state: 'down', health: 'failed' };
    if (status.state !== 'READY') return { state: 'unknown', health: 'unknown' };
    if (manager?.reachability === 'UNREACHABLE') return { state: 'unreachable', health: 'unknown' };
    if (isSick({ description })) return { state: 'sick', health: 'unknown' };
    if (description.diskPressure) return { state: 'low on disk', health: 'unknown' };
    return { state: spec.availability === 'ACTIVE' ? 'ready' : words(spec.availability), health: 'ok' };
  };
  const role = manager?.leader ? 'leader' : words(spec.role);
  return {
    id,
    name: description.hostname || id,
    address: status.address,
    role,
    availability: spec.availability === 'ACTIVE' ? undefined : spec.availability === 'DRAIN' ? 'drain' : 'pause',
    labels: pairLines(spec.labels),
    ...condition(),
  };
}

/**
 * The tasks that the page shows for a service: each slot's active tasks, or else its last task if that failed or completed. `previous` is
 * the slot's last finished task.
 */
function currentTasks({ spec }: Service, tasks: readonly Task[]): { task: Task; previous: Task | undefined }[] {
  const newestFirst = tasks
    .filter(({ desiredState }) => desiredState !== 'REMOVE')
    .sort((a, b) => b.createdAtMs - a.createdAtMs);
  const slots = [...Map.groupBy(newestFirst, slotOf).values()];
  const active = slots.flatMap((slot) => {
    const previous = slot.find(({ status }) => isFinal(status.state));
    return slot.filter(isActive).map((task) => ({ task, previous }));
  });
  const ended = slots
    .flatMap((slot) => (slot.some(isActive) ? [] : slot.slice(0, 1)))
    .filter((task) => hasFailed(task) || task.status.state === 'COMPLETE')
    .slice(0, isGlobal(spec.mode) ? undefined : Math.max(0, spec.replicas - active.length));
  return [...active, ...ended.map((task) => ({ task, previous: undefined }))];
}

function taskStatus(
  task: Task,
  previous: Task | undefined,
  { downIds, nowMs, isOfJob }: { downIds: ReadonlySet<string>; nowMs: number; isOfJob: boolean },
): Pick<api.Task, 'state' | 'health' | 'message'> {
  const { status } = task;
  const state = words(status.state);
  if (status.state === 'COMPLETE') return { state, health: 'ok', message: '' };
  if (hasFailed(task)) return { state, health: 'failed', message: factOf(task) };
  if (downIds.has(task.nodeId)) return { state: 'unreachable', health: 'failed', message: 'its host is down' };
  const loop = describeCrashLoop(task, nowMs);
  // A healthy task is rated `ok` but keeps its crash loop message, because it takes a while to tell whether the task has recovered.
  if (status.state === 'RUNNING' && status.healthy) return { state, health: 'ok', message: loop ?? '' };
  if (loop !== undefined)
    return {
      state: 'failing',
      health: 'failed',
      message: [loop, previous?.status.error].filter(Boolean).join('; '),
    };
  if (previous && hasFailed(previous)) return { state: 'restarting', health: 'failed', message: factOf(previous) };
  const isFaulty = slotFaults([task], { nodeOf: () => undefined, nowMs, isJob: isOfJob }).some(
    (fault) => !awaitsPredecessor(fault),
  );
  return { state, health: isFaulty ? 'degraded' : 'unknown', message: factOf(task) };
}

/** A task's message without its stored advice, which may offer more than the list of problems does. */
function factOf({ status }: Task): string {
  return status.fact ?? (status.error || status.message);
}

function describeService(
  service: Service,
  tasks: readonly (RatedTask & Pick<api.Task, 'state'>)[],
  stored: readonly Task[],
): Omit<api.Service, 'networkIds'> {
  const { spec, update } = service;
  const wanted = isGlobal(spec.mode) ? new Set(tasks.map(({ task }) => task.nodeId)).size : spec.replicas;
  const good = tasks.filter(({ health }) => health === 'ok');
  const goal =
    isJob(spec.mode) || (good.length > 0 && good.every(({ state }) => state === 'complete')) ? 'complete' : 'running';
  const isPaused = update.state === 'UPDATE_PAUSED' || update.state === 'ROLLBACK_PAUSED';
  const isRolling = isPaused || update.state === 'UPDATING' || update.state === 'ROLLING_BACK';
  const running = good.filter(({ state }) => state === goal).length;
  const isStopped = service.stopped === true || (spec.replicas === 0 && !isGlobal(spec.mode) && !isJob(spec.mode));
  return {
    id: service.id,
    name: spec.name,
    stack: stackOf(spec) ?? '',
    image: imageOf(spec.task),
    state:
      isStopped && running === 0 ? 'stopped' : `${running}/${wanted} ${isRolling ? `· ${words(update.state)}` : goal}`,
    health: !isStopped && good.length >= (isJob(spec.mode) ? wanted : Math.max(1, wanted)) ? 'ok' : 'unknown',
    rollout:
      update.state === 'UPDATE_NONE'
        ? 'none'
        : [...new Set([words(update.state), update.failure || update.message])].filter(Boolean).join(': '),
    ports: service.ports
      .map(
        (port) =>
          `${port.hostIp ? `${port.hostIp}:` : ''}${port.publishedPort === 0 ? 'any' : formatPorts(port, 'publishedPort')} → ${formatPorts(port, 'targetPort')}/${words(port.protocol)}`,
      )
      .join(', '),
    domains: domainOf(service)?.routes.map(formatRoute) ?? [],
    labels: Object.entries(spec.labels).map(([key, value]) => `${key}=${isVisibleLabel(key) ? value : hidden}`),
    replicas: isJob(spec.mode) ? undefined : { running, wanted, isGlobal: isGlobal(spec.mode) },
    autoscale: autoscaleOf(service),
    policy: policyOf(service),
    progress: isRolling ? { state: words(update.state), wanted, ...progressOf(service, tasks, stored) } : undefined,
  };
}

function policyOf(service: Service): api.Policy | undefined {
  const { policy } = optionsOf(service);
  if (policy === undefined) return undefined;
  const [allowFrom, allowTo] = [policy.allowFrom, policy.allowTo].map((list) =>
    list?.rules.map((rule) => formatRule(rule, stackOf(service.spec))),
  );
  return { isAudit: policy.audit, allowFrom, allowTo };
}

function words(constant: string): string {
  return constant
    .replace(/^TASK_/, '')
    .replaceAll('_', ' ')
    .toLowerCase();
}

function describeLayout(network: Network): Pick<api.Network, 'layout' | 'gateways'> {
  if (network.spec.driver !== 'overlay') return {};
  const { gateways } = observedLayout({ ...network, internal: network.spec.internal });
  return { layout: layoutOf(network), ...(gateways && { gateways }) };
}
