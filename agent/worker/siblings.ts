import { sleep, type Clock } from '../../proto/base/index.ts';
import { compareTaskStates, isFinal, type Task } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Container, ContainerConfig, MountSpec, Runtime } from '../runtime/index.ts';
import type { ContainerPhase } from './container-phase.ts';

/** The part of a task's runner that its siblings ask. */
export interface SiblingRunner {
  readonly task: Task;
  phaseOf(container: Container): ContainerPhase;
  stopWithOwner(ownerId: string): Promise<void>;
}

/** Resolves `service:<name>` modes and `volumes_from` to containers of other tasks on this node. */
export interface Siblings {
  /** Every task that this node knows. */
  readonly tasks: () => readonly Task[];
  readonly runnerOf: (taskId: string) => SiblingRunner | undefined;
  readonly runtime: Pick<Runtime, 'find'>;
  readonly onWaiting: (reason: string) => void;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

type Lookups = Pick<Siblings, 'runnerOf' | 'runtime'>;
type Need = 'namespace' | 'mounts';

const pollMs = 200;
/**
 * How long a task waits while the service that it shares with has no task on this node. It then fails, so that the scheduler chooses a node
 * again.
 */
const absenceMsMax = 30_000;

/** Waits for the containers that the task shares something with, and adds them to its configuration. */
export async function joinSiblings(config: ContainerConfig, task: Task, siblings: Siblings): Promise<ContainerConfig> {
  const { networkMode, pidMode, ipcMode, volumesFrom } = task.spec.container;
  let joined = config;
  // Add the `volumes_from` mounts in reverse order, because a later entry wins over an earlier one. The task's own mounts win over all.
  for (const entry of volumesFrom.toReversed()) {
    const [service = '', access] = entry.split(':');
    joined = withMountsOf(joined, await waitForSibling(task, service, 'mounts', siblings), access === 'ro');
  }
  for (const [kind, mode] of Object.entries({ network: networkMode, pid: pidMode, ipc: ipcMode })) {
    if (!mode.startsWith('service:')) continue;
    const { id } = await waitForSibling(task, mode.slice('service:'.length), 'namespace', siblings);
    joined =
      kind === 'network'
        ? { ...joined, network: { mode: 'container', joins: id } }
        : { ...joined, namespaces: { ...joined.namespaces, [kind]: `container:${id}` } };
  }
  return joined;
}

/** IDs of the containers whose namespaces this one has joined. */
export function namespaceOwners({ network, namespaces }: ContainerConfig): string[] {
  const others = [namespaces?.pid, namespaces?.ipc].map((mode) => mode?.split('container:')[1]);
  return [...new Set([network?.joins, ...others])].filter((id) => id !== undefined);
}

/** Whether the container may start in the namespaces that it joins. */
export function areOwnersReady({ config }: Container, task: Task, lookups: Lookups): boolean {
  return namespaceOwners(config).every((id) => isReadyOwner(id, task, lookups));
}

/** Waits until a stopped container may start again in the namespaces that it joins. Throws if the task of an owner ends. */
export async function waitForOwners({ config }: Container, task: Task, siblings: Siblings): Promise<void> {
  for (;;) {
    const id = namespaceOwners(config).find((owner) => !isReadyOwner(owner, task, siblings));
    if (id === undefined) return;
    const owner = siblings.runtime.find(id);
    const runner = siblings.runnerOf(owner?.config.taskId ?? '');
    if (owner === undefined || runner === undefined || runner.phaseOf(owner) === 'ended')
      throw new AppError('failedPrecondition', `${owner?.name ?? id}, whose namespace this task shares, has stopped`);
    siblings.onWaiting(describeWait(task, runner.task.serviceName));
    await sleep(siblings.clock, pollMs, siblings.signal);
  }
}

/** Whether a container runs, is to keep running, and meets the task's `depends_on` condition. One without a health check counts as healthy. */
function isReadyOwner(id: string, task: Task, { runtime, runnerOf }: Lookups): boolean {
  const owner = runtime.find(id);
  const runner = runnerOf(owner?.config.taskId ?? '');
  if (owner?.status !== 'running' || runner?.phaseOf(owner) !== 'running') return false;
  return !needsHealthy(task, runner.task.serviceName) || (owner.health?.status ?? 'healthy') === 'healthy';
}

function needsHealthy({ healthyOwners }: Task, service: string): boolean {
  return healthyOwners?.names.includes(service) === true;
}

function describeWait(task: Task, service: string): string {
  return `waiting for ${service} to ${needsHealthy(task, service) ? 'become healthy' : 'start'}`;
}

/** Adds the volumes and binds of another container. They replace anonymous volumes at the same target, but no other mount. */
export function withMountsOf(config: ContainerConfig, other: Container, isReadOnly: boolean): ContainerConfig {
  const mounts = new Map(config.mounts?.map((mount) => [mount.target, mount]));
  for (const { type, name, source, destination: target, readOnly } of other.mounts) {
    const own = mounts.get(target);
    if (own !== undefined && (own.type !== 'volume' || own.source !== '')) continue;
    // Start from the other container's mount request, which has options that its resolved mount does not show, such as a subpath.
    const request = other.config.mounts?.find((mount) => mount.target === target);
    const common = { ...request, target, readOnly: readOnly || isReadOnly };
    const volume: MountSpec = { ...common, type: 'volume', source: name, noCopy: true, taken: true };
    if (type === 'volume') mounts.set(target, volume);
    if (type === 'bind') mounts.set(target, { source, ...common, type });
  }
  return { ...config, mounts: [...mounts.values()] };
}

async function waitForSibling(task: Task, service: string, need: Need, siblings: Siblings): Promise<Container> {
  let absentMs = 0;
  for (let attempt = 0; absentMs < absenceMsMax; attempt += 1) {
    const local = siblings.tasks().filter(({ serviceName }) => serviceName === service);
    const active = local.filter(isActive);
    // For `volumes_from`, accept finished tasks too, because a data container has usually exited while its volumes remain.
    const candidates = active.length === 0 && need === 'mounts' ? local : active;
    const sameSlot = candidates.filter(({ slot }) => slot === task.slot);
    const [newest] = (sameSlot.length > 0 ? sameSlot : candidates).toSorted((a, b) => b.createdAtMs - a.createdAtMs);
    const container = newest?.status.containerId ? siblings.runtime.find(newest.status.containerId) : undefined;
    if (container !== undefined && (need === 'mounts' || isReadyOwner(container.id, task, siblings))) return container;
    if (attempt === 0) siblings.onWaiting(describeWait(task, service));
    absentMs = active.length === 0 ? absentMs + pollMs : 0;
    await sleep(siblings.clock, pollMs, siblings.signal);
  }
  throw new AppError('failedPrecondition', `cannot share the ${need} of ${service}: it has no task on this node`);
}

function isActive({ desiredState, status }: Task): boolean {
  return compareTaskStates(desiredState, 'RUNNING') <= 0 && !isFinal(status.state);
}
