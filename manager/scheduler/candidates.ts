import { isUpToDate, isWanted, type Node, type Service, type Task } from '../../proto/model/index.ts';
import { isEncrypted, wireguardCapability } from '../../proto/model/network/encryption.ts';
import { isEnforced } from '../../proto/model/network/policy-problems.ts';
import { partsForTask, restartedTaskOf, type View } from '../store/index.ts';
import { permanentRejection, temporaryRejection, Reasons, type Requirements } from './filters.ts';
import { memberRule } from './members.ts';
import type { SchedulerModel } from './model.ts';
import type { NodeLoad } from './node-load.ts';
import type { NodeSource } from './node-queue.ts';
import { spreadOver } from './spread.ts';

/** After a service's tasks have failed this many times on a node in the last few minutes, that node is chosen only as a last resort. */
export const failuresMax = 5;
/**
 * The multiplier that combines several counts into one numeric rank. Each count stays below it, so a more significant count always wins.
 */
const countRange = 1e6;

export interface Candidates {
  readonly source: NodeSource;
  readonly loads: ReadonlySet<NodeLoad>;
  /** The penalty that is added to the rank of each node on which the service keeps failing. */
  readonly penalties: ReadonlyMap<NodeLoad, number>;
  readonly reasons: Reasons;
  readonly requirements: Requirements;
}

/** What a task currently requires of a node. */
export function requirementsOf(task: Task, service: Service | undefined, view: View): Requirements {
  const networks = task.spec.networks.flatMap((attachment) => view.get('NETWORK', attachment.network) ?? []);
  const capabilities = [...new Set(networks.flatMap(({ spec }) => capabilityOf[spec.driver] ?? []))];
  if (networks.some((network) => isEncrypted(network, view.cluster()))) capabilities.push(wireguardCapability);
  const placement = placementOf(task, service);
  const needsPolicies = isEnforced((service ?? task).options?.policy);
  const parts = partsForTask(task, view);
  return { task, placement, capabilities, parts, needsPolicies, memberRule: memberRule(task, service, view) };
}

/**
 * An up-to-date task follows the service's current placement, because a placement change alone creates no new tasks but must apply to pending
 * ones. A task that is restarted with an old spec keeps its own placement.
 */
export function placementOf(task: Task, service: Service | undefined): Requirements['placement'] {
  return service !== undefined && isUpToDate(task, service) ? service.spec.task.placement : task.spec.placement;
}

const capabilityOf: Readonly<Record<string, string[]>> = { overlay: ['vxlan'], macvlan: ['macvlan'] };

export function findCandidates(
  requirements: Requirements,
  model: SchedulerModel,
  nowMs: number,
  among?: readonly Node[],
): Candidates {
  const { serviceId, nodeId } = requirements.task;
  const reasons = new Reasons();
  const loads: NodeLoad[] = [];
  const penalties = new Map<NodeLoad, number>();
  const nodeIds = nodeId === '' ? among?.map(({ id }) => id) : [nodeId];
  for (const load of nodeIds?.map((id) => model.nodes.get(id)) ?? model.nodes.values()) {
    if (load?.node === undefined) continue;
    const reason = permanentRejection(load.node, requirements);
    if (reason !== undefined) {
      reasons.add(load.node, reason);
      continue;
    }
    loads.push(load);
    if (model.failuresOf(requirements.task, load.node.id, nowMs) >= failuresMax)
      penalties.set(load, countRange * countRange);
  }
  const source = spreadOver(loads, {
    serviceId,
    attributes: requirements.placement.spread,
    rankOf: (load) => (penalties.get(load) ?? 0) + load.countOf(serviceId) * countRange + load.taskCount,
    suits: (load) => fits(load, load.node, requirements, reasons),
  });
  return { source, loads: new Set(loads), penalties, reasons, requirements };
}

function fits(load: NodeLoad, node: Node | undefined, requirements: Requirements, reasons: Reasons): boolean {
  if (node === undefined) return true;
  const reason = temporaryRejection(load, node, requirements);
  if (reason !== undefined) reasons.add(node, reason);
  return reason === undefined;
}

/**
 * Picks a node for a task from the candidates. A task that restarts an earlier task returns to that task's node and files if it can. A task
 * that replaces a running task is placed as if the running task were gone, as it will be once the new task is healthy or prepared.
 */
export function takeFor(
  task: Task,
  service: Service | undefined,
  { source, loads, penalties, requirements }: Candidates,
  model: SchedulerModel,
  view: View,
): NodeLoad | undefined {
  const restarted = restartedTaskOf(view, task);
  const home = restarted?.leaving === false ? model.nodes.get(restarted.nodeId) : undefined;
  if (restarted && home?.node && loads.has(home) && !penalties.has(home)) {
    const sharesRoom = mayShareRoom(task) && needsRoomOf(model.heldTask(restarted.id), home, requirements);
    if (sharesRoom || temporaryRejection(home, home.node, requirements) === undefined) {
      source.adjust(home, 1);
      return home;
    }
  }
  const mayReplace =
    task.desiredState === 'TASK_READY' || (task.slot !== 0 && service?.spec.update.order === 'START_FIRST');
  const old = mayReplace ? view.tasksOfSlot(task.serviceId, task).find((other) => isReplaced(other, task)) : undefined;
  const load = old === undefined ? undefined : model.nodes.get(old.nodeId);
  if (old === undefined || load === undefined || !loads.has(load)) return source.take();
  if (!old.leaving && mayShareRoom(task) && needsRoomOf(model.heldTask(old.id), load, requirements)) return load;
  const count = load.countOf(task.serviceId);
  load.services.set(task.serviceId, count - 1);
  source.adjust(load, -1);
  const taken = source.take();
  load.services.set(task.serviceId, count);
  source.adjust(load, 1);
  return taken;
}

/**
 * Whether a task may be given the same ports and reservations as its predecessor in the slot. It may if its desired state is READY, because
 * such a task pulls its image and creates its container, but starts only after its predecessor has ended. Tasks with generic resources may
 * not, because each such resource is assigned to one task by name.
 */
export function mayShareRoom({ desiredState, spec }: Task): boolean {
  return desiredState === 'TASK_READY' && spec.reservations.generic.length === 0;
}

/** Whether the task does not fit on the node now, but will fit once `predecessor` has ended. */
function needsRoomOf(predecessor: Task | undefined, load: NodeLoad, requirements: Requirements): boolean {
  const { node } = load;
  if (predecessor === undefined || node === undefined || !temporaryRejection(load, node, requirements)) return false;
  load.remove(predecessor);
  const rejection = temporaryRejection(load, node, requirements);
  load.add(predecessor);
  return rejection === undefined;
}

function isReplaced(other: Task, task: Task): boolean {
  return other.id !== task.id && other.nodeId !== '' && other.status.state === 'RUNNING' && isWanted(other);
}
