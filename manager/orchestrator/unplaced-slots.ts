import type { UpdateStatus } from '../../proto/gen/tallship/v1/UpdateStatus.ts';
import { acceptsTasks } from '../../proto/model/cluster/shutdown.ts';
import { isFinal } from '../../proto/model/index.ts';
import { holderOf, outgrows } from '../store/index.ts';
import { isAssigned, type FindNode, type Slot } from './slot.ts';

/**
 * Whether a slot can get no address or no node, and the update is not the cause. An update goes on without such a slot. It must wait for a
 * slot that it has emptied itself, or it would stop one replica after another for a spec that fits nowhere.
 */
export function lacksRoom({ tasks, runners }: Slot, update: UpdateStatus, findNode: FindNode): boolean {
  const [waiting] = runners;
  if (waiting?.status.blocked !== true || runners.some(isAssigned)) return false;
  const holder = holderOf(tasks, findNode);
  if (holder === undefined || !acceptsTasks(findNode(holder.nodeId))) return true;
  return isFinal(holder.status.state) && holder.status.atMs < update.startedAtMs && !outgrows(holder, waiting);
}
