import { isAdoptable, holdsLease } from '../../../proto/model/cluster/outage.ts';
import { describeFault, knownFault, type Fault } from '../../../proto/model/health/faults/fault.ts';
import { isWanted, optionsOf, type Task } from '../../../proto/model/index.ts';
import { clusterVersion, type View } from '../../store/index.ts';
import { unavailabilityOf } from '../placement/data-faults.ts';
import { placementOf, usersIn } from '../placement/placement.ts';
import { Volumes } from '../volumes.ts';

/**
 * Why a task waits for its data or its node. Until a cluster is upgraded to format version 6, a task has only the sentence. Its fault
 * is then found again, and counts if it has that sentence.
 */
export function waitFaultOf(view: View, task: Task): Fault | undefined {
  const { state, blocked, fault, error, message } = task.status;
  const isPending = state === 'PENDING' && blocked === true && isWanted(task);
  if (!isPending && !isAdoptable(task)) return undefined;
  if (fault !== undefined || clusterVersion(view) >= 6) return knownFault(fault);
  const found = isPending ? ofPending(view, task) : ofEvicted(view, task);
  return found.find((one) => (error || message).includes(describeFault(one)));
}

function ofPending(view: View, task: Task): Fault[] {
  const service = view.get('SERVICE', task.serviceId);
  // This sentence is about the nodes, and is the only one that many tasks have at once.
  if (service === undefined || task.status.message.startsWith('no suitable node')) return [];
  const placement = placementOf({ volumes: new Volumes(view), users: usersIn(view) });
  if (!placement.constrains(task)) return [];
  const spec = { ...service.spec, task: { ...task.spec, placement: service.spec.task.placement } };
  const { fault } = placement.constraintOf(task, { ...service, spec });
  return fault === undefined ? [] : [fault];
}

function ofEvicted(view: View, task: Task): Fault[] {
  const { nodeId } = task;
  const [volumes, service] = [new Volumes(view), view.get('SERVICE', task.serviceId)];
  const ofData = view.lookup('VOLUME', 'node', nodeId).flatMap(({ id }) => unavailabilityOf(id, nodeId, volumes) ?? []);
  const isReplaced = view.tasksOfSlot(task.serviceId, task).some(isWanted);
  if (isReplaced || holdsLease(task) || optionsOf(service ?? task).outagePolicy === 'OUTAGE_REPLACE') return ofData;
  return [...ofData, { kind: 'node-awaited', params: { nodeId, hostname: volumes.hostnameOf(nodeId) } }];
}
