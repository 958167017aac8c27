import type { AssignmentsInput } from '../../proto/gen/tallship/v1/Assignments.ts';
import {
  compareTaskStates,
  isEqual,
  isFinal,
  type Config,
  type Endpoint,
  type Network,
  type Secret,
  type Task,
} from '../../proto/model/index.ts';
import { proxyEndpointPrefix } from '../../proto/model/routes/ingress-nodes.ts';
import { isAdoptable } from '../../proto/model/cluster/outage.ts';
import { hasStack } from '../../proto/model/rights/rights.ts';
import { awaitsHooks, withoutSkippedHooks } from '../../proto/model/services/pre-start.ts';
import { healthyOwnersOf, type View } from '../store/index.ts';

/** The objects that one node needs to run its tasks. Nothing else is included, so secrets never reach a node that does not need them. */
export interface AssignmentSet {
  /** The node's tasks, including finished ones, because a finished task's container is kept for as long as the task is stored. */
  readonly tasks: ReadonlyMap<string, Task>;
  readonly secrets: ReadonlyMap<string, Secret>;
  readonly configs: ReadonlyMap<string, Config>;
  readonly networks: ReadonlyMap<string, Network>;
  readonly endpoints: ReadonlyMap<string, Endpoint>;
}

export const emptyAssignmentSet: AssignmentSet = {
  tasks: new Map(),
  secrets: new Map(),
  configs: new Map(),
  networks: new Map(),
  endpoints: new Map(),
};

/**
 * Computes a node's assignments. `isHeld` selects the tasks that the agent must not stop yet, or must not start yet. A task is also held
 * back while the previous task of its slot is still stopping on the node. Otherwise a host that returns after an outage would get both
 * changes at once, and both containers would write to one volume.
 */
export function assignmentSetOf(
  view: View,
  nodeId: string,
  isHeld: (task: Task) => boolean,
  before: AssignmentSet = emptyAssignmentSet,
): AssignmentSet {
  const tasks = view.tasksOfNode(nodeId).filter(({ status }) => {
    return compareTaskStates(status.state, 'ASSIGNED') >= 0 && status.state !== 'ORPHANED';
  });
  const live = tasks.filter((task) => !isFinal(task.status.state));
  const files = (kind: 'secrets' | 'configs'): string[] =>
    live.flatMap((task) => task.spec.container[kind].map((file) => file.source));
  const networks = [
    ...live.flatMap((task) => task.spec.networks.map((attachment) => attachment.network)),
    ...[...view.attachmentsOfNode(nodeId), ...view.withIdPrefix('ENDPOINT', proxyEndpointPrefix(nodeId))].flatMap(
      ({ released, networkId }) => (released ? [] : networkId),
    ),
  ];
  const endpoints = live.flatMap((task) => task.endpointIds);
  const occupied = new Set(live.filter((task) => compareTaskStates(task.desiredState, 'RUNNING') > 0).map(slotOf));
  const assignmentOf = (task: Task): Task => {
    if (!isToStart(task)) return isAdoptable(task) || isHeld(task) ? { ...task, desiredState: 'RUNNING' } : task;
    return (occupied.size > 0 && occupied.has(slotOf(task))) || isHeld(task)
      ? { ...task, desiredState: 'TASK_READY' }
      : task;
  };
  return {
    tasks: new Map(
      tasks.map((task) => [
        task.id,
        withOwnerConditions(view, withFileTrust(view, withHookDecision(assignmentOf(task)))),
      ]),
    ),
    secrets: found(files('secrets'), (id) => view.get('SECRET', id)),
    configs: found(files('configs'), (id) => view.get('CONFIG', id)),
    networks: found(networks, (id) => view.get('NETWORK', id)),
    // Reuse the endpoint from the previous set, because an endpoint does not change between its task's assignment and the task's end.
    endpoints: found(endpoints, (id) => before.endpoints.get(id) ?? view.get('ENDPOINT', id)),
  };
}

/** Holds a task back until the orchestrator has decided which `pre_start` hooks it runs, and then leaves the others out. */
function withHookDecision(task: Task): Task {
  return awaitsHooks(task) && isToStart(task) ? { ...task, desiredState: 'TASK_READY' } : withoutSkippedHooks(task);
}

/**
 * Sets `hasUntrustedFiles` on a task that mounts project files of a stack that has had a deployer credential. The stack's name is the first
 * part of `ProjectSource.key`.
 */
function withFileTrust(view: View, task: Task): Task {
  const delegated = view.cluster()?.delegated;
  if (delegated === undefined) return task;
  const { mounts } = task.spec.container;
  const isUntrusted = mounts.some(({ project }) => hasStack(delegated, project?.key.split('/', 1)[0]));
  return isUntrusted ? { ...task, hasUntrustedFiles: true } : task;
}

function withOwnerConditions(view: View, task: Task): Task {
  const names = healthyOwnersOf(view, task);
  return names.length > 0 ? { ...task, healthyOwners: { names } } : task;
}

function slotOf({ serviceId, slot }: Task): string {
  return `${serviceId} ${slot}`;
}

export function isToStart({ desiredState, status }: Task): boolean {
  return desiredState === 'RUNNING' && compareTaskStates(status.state, 'STARTING') < 0;
}

function found<T>(ids: readonly string[], get: (id: string) => T | undefined): Map<string, T> {
  const objects = new Map<string, T>();
  for (const id of new Set(ids)) {
    const object = get(id);
    if (object !== undefined) objects.set(id, object);
  }
  return objects;
}

/** The changes to send to an agent that has `before`; undefined when there are none. */
export function diffAssignmentSets(before: AssignmentSet, now: AssignmentSet): AssignmentsInput | undefined {
  const changes: AssignmentsInput = {
    tasks: changed(before.tasks, now.tasks, isSameAssignment),
    removedTaskIds: missing(before.tasks, now.tasks),
    secrets: changed(before.secrets, now.secrets),
    configs: changed(before.configs, now.configs),
    networks: changed(before.networks, now.networks),
    removedNetworkIds: missing(before.networks, now.networks),
    endpoints: changed(before.endpoints, now.endpoints),
  };
  return Object.values(changes).some((list: readonly unknown[]) => list.length > 0) ? changes : undefined;
}

/** Whether two versions of a task give its agent the same instructions. The status is ignored, because it comes from the agent itself. */
function isSameAssignment(a: Task, b: Task): boolean {
  if (a === b) return true;
  if (a.reload?.sequence !== b.reload?.sequence || a.hasUntrustedFiles !== b.hasUntrustedFiles) return false;
  if (!isEqual(a.healthyOwners, b.healthyOwners)) return false;
  return a.desiredState === b.desiredState && isEqual(a.endpointIds, b.endpointIds) && isEqual(a.spec, b.spec);
}

function changed<T extends { readonly version: number }>(
  before: ReadonlyMap<string, T>,
  now: ReadonlyMap<string, T>,
  isSame: (a: T, b: T) => boolean = (a, b) => a.version === b.version,
): T[] {
  return [...now].flatMap(([id, object]) => {
    const known = before.get(id);
    return known !== undefined && isSame(known, object) ? [] : [object];
  });
}

function missing(before: ReadonlyMap<string, unknown>, now: ReadonlyMap<string, unknown>): string[] {
  return [...before.keys()].filter((id) => !now.has(id));
}
