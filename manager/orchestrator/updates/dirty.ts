import { isGlobal, isUpToDate, type Service, type Task } from '../../../proto/model/index.ts';
import { awaitsOtherPort } from '../../../proto/model/routes/routes.ts';
import { lackingPlacementOf } from '../../../proto/model/services/constraint.ts';
import { isAssigned, type FindNode } from '../slot.ts';

/** Whether an update has to replace a task, because the task differs from its service's spec or its node no longer meets the placement. */
export type IsDirty = (task: Task) => boolean;

/**
 * Creates the `IsDirty` check for a service. The spec comparison is cached by `specVersion`, because tasks of one version have the same
 * spec.
 */
export function dirtyCheck(service: Service, findNode: FindNode): IsDirty {
  const known = new Map<number, boolean>();
  const differs = (task: Task): boolean => {
    const answer = known.get(task.specVersion) ?? !isUpToDate(task, service);
    known.set(task.specVersion, answer);
    return answer;
  };
  const misplaced = (task: Task): boolean =>
    isAssigned(task) && lackingPlacementOf(findNode(task.nodeId), service) !== undefined;
  // A global service's task on a paused node never counts as outdated, because it could be stopped but not replaced.
  const mayBeReplaced = ({ nodeId }: Task): boolean =>
    !isGlobal(service.spec.mode) || findNode(nodeId)?.spec.availability !== 'PAUSE';
  return (task) => misplaced(task) || ((differs(task) || awaitsOtherPort(task, service)) && mayBeReplaced(task));
}
