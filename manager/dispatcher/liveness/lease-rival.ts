import { isFenced } from '../../../proto/model/cluster/outage.ts';
import { dataMountsOf, isWanted, type Task } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';

/**
 * The lease holder that must end before the task gets its first lease. The outage policy `fence` allows one task in each slot. A volume's
 * fence allows one copy in use, so tasks that are meant to run together on that copy may, as in a start-first update.
 */
export function findLeaseRival(task: Task, holders: readonly Task[], view: View): Task | undefined {
  const volumes = dataMountsOf(task)
    .map(({ source }) => source)
    .filter((source) => view.get('VOLUME_SETTINGS', source) !== undefined);
  const usesOtherCopy = (holder: Task): boolean =>
    holder.nodeId !== task.nodeId &&
    holder.storage?.isFenced === true &&
    dataMountsOf(holder).some(({ source }) => volumes.includes(source));
  const mayOverlap = (holder: Task): boolean =>
    !isFenced(task) && !isFenced(holder) && isWanted(holder) && !usesOtherCopy(holder);
  // Find the service's other lease holders by service name, so that removing and recreating a service does not bypass fencing.
  const others = holders.filter((holder) => holder.serviceName === task.serviceName && !mayOverlap(holder));
  const isFull = others.length >= (view.get('SERVICE', task.serviceId)?.spec.replicas ?? 0);
  return (
    others.find(({ slot }) => slot === task.slot) ??
    (isFull ? others[0] : undefined) ??
    // Unlike a promotion, a restore or an adoption gives the volume to another node without waiting for the leases on its owner.
    holders.find((holder) => !isWanted(holder) && usesOtherCopy(holder))
  );
}
