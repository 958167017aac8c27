/**
 * Decides when the old task of a stop-first update must stop. The old task keeps running while its replacement pulls the image and creates
 * its container.
 */
import { missingFeature } from '../../proto/gate/feature-gate.ts';
import { appliesPolicies, isEnforced } from '../../proto/model/network/policy-problems.ts';
import { isUpToDate, lackingPlacement, type Node, type Service, type Task } from '../../proto/model/index.ts';
import { acceptsTasks } from '../../proto/model/cluster/shutdown.ts';
import type { Plan } from './action.ts';
import type { IsDirty } from './dirty.ts';
import type { OutageFacts } from './outage-facts.ts';
import { isDrained, isGood, isUp, type FindNode, type Slot } from './slot.ts';

/**
 * How long a replacement may stay unschedulable before the old task is stopped to make room. The scheduler may only be waiting for a node's
 * report, or for another service to free resources.
 */
const blockedMsMax = 5000;

export interface SuccessionContext {
  readonly service: Service;
  readonly findNode: FindNode;
  readonly nodes: () => readonly Node[];
  readonly outage: OutageFacts;
  readonly nowMs: number;
  readonly plan: Plan;
}

/**
 * Returns the progress of a task that is waiting to start. `needsAddress` and `needsNode` mean that the allocator or the scheduler,
 * respectively, has marked the task as blocked.
 */
export function preparationOf({ status }: Task): 'preparing' | 'prepared' | 'needsAddress' | 'needsNode' {
  if (status.state === 'TASK_READY') return 'prepared';
  if (status.blocked !== true) return 'preparing';
  return status.state === 'NEW' ? 'needsAddress' : 'needsNode';
}

/**
 * Returns the incumbent: the running, outdated task that keeps serving until its replacement is prepared. A task that must leave its node
 * does not qualify; see `movingTaskOf`.
 */
export function incumbentOf(tasks: readonly Task[], { service, findNode }: SuccessionContext): Task | undefined {
  const old = tasks.filter((task) => isUp(task) && !isUpToDate(task, service) && !isDrained(task, findNode));
  return old.find(isGood) ?? old[0];
}

/** Whether the slot's old task must stop now, because its replacement is prepared or cannot be prepared while the old task runs. */
export function mustGiveWay(incumbent: Task, successor: Task, context: SuccessionContext): boolean {
  const preparation = preparationOf(successor);
  if (preparation === 'preparing') return false;
  if (preparation === 'prepared' || successor.storage?.stopFirst === true) return true;
  if (preparation === 'needsAddress') return incumbent.endpointIds.length > 0;
  return (
    couldBePlaced(successor, incumbent, context) &&
    context.plan.isDue(successor.createdAtMs + blockedMsMax, context.nowMs)
  );
}

/** Whether some node could run the replacement if that node were empty. If none could, stopping the old task would not help. */
function couldBePlaced(
  successor: Task,
  { nodeId }: Task,
  { service, findNode, nodes, outage }: SuccessionContext,
): boolean {
  const isBound = successor.slot === 0 || outage.pinOf({ ...successor, nodeId }) !== undefined;
  const { memoryBytes, nanoCpus } = successor.spec.reservations;
  return (isBound ? [findNode(nodeId)] : nodes()).some(
    (node) =>
      node !== undefined &&
      acceptsTasks(node) &&
      node.description.diskPressure === undefined &&
      lackingPlacement(node, service.spec.task) === undefined &&
      missingFeature(node, successor) === undefined &&
      (appliesPolicies(node) || !isEnforced(service.options?.policy)) &&
      memoryBytes <= node.description.resources.memoryBytes &&
      nanoCpus <= node.description.resources.nanoCpus,
  );
}

/**
 * Returns the slot without the new tasks that ended while the old task still ran. While an update is paused, the slot is planned from its
 * old task. Once that task is lost or gone, a new one that has run on another node counts, because it may have taken over and migrated the
 * data.
 */
export function withoutFailedSuccessors(slot: Slot, isDirty: IsDirty, outage: Pick<OutageFacts, 'mayWriteData'>): Slot {
  const old = slot.tasks.find(isDirty);
  if (old === undefined) return slot;
  const untilMs = slot.ended.includes(old) ? old.status.atMs : Infinity;
  const hasTakenOver = (task: Task): boolean =>
    !slot.runners.includes(old) &&
    task.nodeId !== old.nodeId &&
    task.status.state !== 'REJECTED' &&
    outage.mayWriteData(task);
  const failed = slot.tasks
    .slice(0, slot.tasks.indexOf(old))
    .filter((task) => slot.ended.includes(task) && task.status.atMs < untilMs && !hasTakenOver(task));
  const isKept = (task: Task): boolean => !failed.includes(task);
  return { ...slot, tasks: slot.tasks.filter(isKept), ended: slot.ended.filter(isKept) };
}
