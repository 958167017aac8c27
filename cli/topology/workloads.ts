import { hasBandwidthLimit } from '../../proto/model/network/bandwidth.ts';
import { isFinal, isJob, type Cluster, type Network, type Service, type Task } from '../../proto/model/index.ts';
import { completedTasks, hasStoppedByFailure } from '../../proto/model/services/convergence.ts';
import { hasFailed, isActive, isServing } from '../../proto/model/services/task-status.ts';
import { isEncrypted as isRecordedAsEncrypted } from '../../proto/model/network/encryption.ts';
import { whyPortsAreUnreachable } from '../../proto/model/network/unreachable-ports.ts';
import { isEncrypted, observationOf, type Topology } from './model.ts';

/**
 * The managers' services, tasks and networks, which the pure functions in this file use to tell a fault from a rollout. All lists are empty
 * outside of a cluster.
 */
export interface Workloads {
  readonly services: readonly Service[];
  readonly tasks: readonly Task[];
  readonly networks: readonly Network[];
  readonly cluster?: Cluster | undefined;
}

export const noWorkloads: Workloads = { services: [], tasks: [], networks: [] };

const taskId = /\.([0-9a-z]{25})$/;
/** How long a new task counts as still starting. A task without a health check gets traffic before its program listens. */
const startupMs = 15_000;
/** The time allowed for pulling an image and starting its container. */
const launchMs = 120_000;
const healthDefaults = { intervalMs: 30_000, retries: 3 };

/** Whether a task has ended or was told to stop. */
export function isRetired({ desiredState, status }: Task): boolean {
  return ['SHUTDOWN', 'REMOVE'].includes(desiredState) || isFinal(status.state);
}

/** Returns a function that tells whether the container with a given name belongs to a task that is stopping or gone. */
export function retirementTest({ tasks }: Workloads): (container: string) => boolean {
  const active = new Set(tasks.filter((task) => !isRetired(task)).map(({ id }) => id));
  return (container) => {
    const id = taskId.exec(container)?.[1];
    return id !== undefined && tasks.length > 0 && !active.has(id);
  };
}

export function taskOfContainer({ tasks }: Workloads, container: string): Task | undefined {
  const wanted = taskId.exec(container)?.[1];
  return tasks.find(({ id }) => id === wanted);
}

/** Returns a function that finds the service of the container with a given name. */
export function serviceLookup({ services, tasks }: Workloads): (container: string) => Service | undefined {
  const byId = new Map(services.map((service) => [service.id, service]));
  const byTask = new Map(tasks.map(({ id, serviceId }) => [id, byId.get(serviceId)]));
  return (container) => byTask.get(taskId.exec(container)?.[1] ?? '');
}

/** Returns a function that tells whether the container with a given name belongs to a service with a bandwidth limit. */
export function bandwidthLimitTest(workloads: Workloads): (container: string) => boolean {
  const serviceOf = serviceLookup(workloads);
  return (container) => hasBandwidthLimit(serviceOf(container)?.spec.task.limits);
}

/** The IDs of new tasks whose network may not be set up yet. */
export function startingTaskIds({ tasks }: Workloads, nowMs: number): string[] {
  return tasks
    .filter(({ status }) => status.state !== 'RUNNING' && nowMs - status.atMs < startupMs)
    .map(({ id }) => id);
}

export const isRollingOut = ({ update }: Service): boolean => ['UPDATING', 'ROLLING_BACK'].includes(update.state);

/**
 * Whether the service's tasks are being started, replaced or removed, so that a refused connection is expected. False once the change has
 * stalled.
 */
export function isChanging({ tasks }: Workloads, service: Service, nowMs: number): boolean {
  if (service.removing) return true;
  const own = tasks.filter(({ serviceId }) => serviceId === service.id);
  const isInTime = (sinceMs: number): boolean => nowMs - sinceMs < replacementMsMax(service);
  const delayMs = Math.max(service.spec.update.delayMs, service.spec.rollback?.delayMs ?? 0);
  const isProgress = (task: Task): boolean => isServing(task) && isInTime(task.status.goodSinceMs + delayMs);
  if (isRollingOut(service) && (isInTime(service.update.startedAtMs) || own.some(isProgress))) return true;
  const isRecent = ({ status, createdAtMs }: Task): boolean => nowMs - (status.goodSinceMs || createdAtMs) < startupMs;
  const isStarting = (task: Task): boolean =>
    task.desiredState === 'RUNNING' && task.nodeId !== '' && !isFinal(task.status.state) && !isServing(task);
  return (
    lastFailure(own) === undefined &&
    own.some((task) => (isStarting(task) && isInTime(task.createdAtMs)) || isRecent(task))
  );
}

/** How long it may take to stop a task and get a healthy one in its place. */
function replacementMsMax({ spec }: Service): number {
  const { stopGraceMs = 0, healthCheck } = spec.task.container;
  if (healthCheck === undefined) return launchMs + stopGraceMs;
  const { startPeriodMs, intervalMs, retries } = healthCheck;
  const checksMs = (intervalMs || healthDefaults.intervalMs) * (retries || healthDefaults.retries);
  return launchMs + stopGraceMs + startPeriodMs + checksMs;
}

/** The task that ended last, if it failed. */
function lastFailure(tasks: readonly Task[]): Task | undefined {
  const [last] = tasks.filter(({ status }) => isFinal(status.state)).toSorted((a, b) => b.createdAtMs - a.createdAtMs);
  return last !== undefined && hasFailed(last) ? last : undefined;
}

/**
 * Whether the service is expected to have a healthy task. False for a job, and for a service that was stopped, scaled to 0 or has run to
 * completion, as a migration does.
 */
export function shouldServe({ tasks }: Workloads, service: Service): boolean {
  const { id, spec, removing, stopped, ports } = service;
  if (removing || stopped || isJob(spec.mode) || (spec.mode === 'REPLICATED' && spec.replicas === 0)) return false;
  const own = tasks.filter(({ serviceId }) => serviceId === id);
  const hasCompleted = !own.some(isActive) && completedTasks(service, own).length > 0 && !hasStoppedByFailure(own);
  return !hasCompleted || ports.length > 0;
}

/** Explains why the service has no healthy task. Undefined if it has one. */
export function noHealthyTask({ tasks }: Workloads, { id, spec }: Service): string | undefined {
  const own = tasks.filter(({ serviceId }) => serviceId === id);
  if (own.some(isServing)) return undefined;
  const start = `service ${spec.name} has no healthy task`;
  if (spec.mode === 'REPLICATED' && spec.replicas === 0) return `${start}: it is scaled to 0`;
  const task = lastFailure(own) ?? own.toSorted((a, b) => b.createdAtMs - a.createdAtMs)[0];
  if (task === undefined) return start;
  const { state, error, message } = task.status;
  const detail = (error || message).replaceAll(/\p{Cc}+/gu, ' ').trim();
  return `${start}: the last one is in state ${state.toLowerCase()}${detail === '' ? '' : ` (${detail})`}; see \`tsctl service ps ${spec.name}\``;
}

/** Explains why nothing reaches the service's published ports, if its networks rule that out. */
export function unreachablePorts({ networks }: Workloads, service: Service): string | undefined {
  const why = whyPortsAreUnreachable(service, (id) => networks.find((one) => one.id === id));
  return why && `service ${service.spec.name}: ${why}`;
}

/** Whether a network is encrypted. The hosts that have the network decide. For a past time or an unused network, the managers' records do. */
export function encryptsNetwork(topology: Topology, { networks, cluster }: Workloads, id: string): boolean {
  const isObserved = topology.hosts.some((host) => observationOf(host)?.networks.some((one) => one.id === id));
  if (isObserved && topology.atMs === undefined) return isEncrypted(topology, id);
  return networks.some((network) => network.id === id && isRecordedAsEncrypted(network, cluster));
}
