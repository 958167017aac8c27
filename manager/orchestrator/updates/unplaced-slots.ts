import type { UpdateStatus } from '../../../proto/gen/tallship/v1/UpdateStatus.ts';
import { acceptsTasks, isStaying } from '../../../proto/model/cluster/shutdown.ts';
import { isEqual, isFinal, isWanted, type Task } from '../../../proto/model/index.ts';
import { holderOf, outgrows } from '../../store/index.ts';
import { isAssigned, isDrained, type FindNode, type Slot } from '../slot.ts';

/**
 * Whether a slot can get no address or no node, and no update is the cause. An update goes on without such a slot. It must wait for a slot
 * that it or an earlier attempt has emptied, or one replica after another would stop for a spec that fits nowhere.
 */
export function lacksRoom({ tasks, runners }: Slot, update: UpdateStatus, findNode: FindNode): boolean {
  const [waiting] = runners;
  if (waiting?.status.blocked !== true || runners.some(isAssigned)) return false;
  const holder = holderOf(tasks, findNode);
  if (holder === undefined) return true;
  const node = findNode(holder.nodeId);
  if (!isStaying(node) || isDrained(holder, findNode)) return true;
  if (!isFinal(holder.status.state) || holder.status.atMs >= update.startedAtMs) return false;
  // A paused node stops no task, so one that was told to stop there may have made way for an earlier attempt.
  return !asksForMore(holder, waiting) && (acceptsTasks(node) || isWanted(holder));
}

/** Whether the successor might not fit even in the place and with the addresses that the holder had. */
function asksForMore(holder: Task, successor: Task): boolean {
  const demandsOf = ({ spec }: Task): unknown => [
    spec.placement,
    spec.container.mounts,
    spec.networks.map(({ network, ipv4, ipv6 }) => [network, ipv4, ipv6]),
  ];
  return outgrows(holder, successor) || !isEqual(demandsOf(holder), demandsOf(successor));
}
