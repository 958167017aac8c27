import { isUpToDate, isWanted, optionsOf, type Service, type Task } from '../../../proto/model/index.ts';
import { awaitsHooks, hasHookRole } from '../../../proto/model/services/pre-start.ts';
import { hasCrashed } from '../../../proto/model/services/release-crashes.ts';
import { isFailingCheck } from '../../../proto/model/services/task-status.ts';
import type { OutageFacts } from './outage-facts.ts';
import { failedEarly } from '../updates/rollout.ts';
import { isGood, type Slot } from '../slot.ts';

interface Context {
  readonly service: Service;
  readonly outage: OutageFacts;
}

/**
 * Returns the old task to restore in a slot where the update of a Compose service has failed. That task is either still running or must be
 * started again. A task with data is never started again, because the new version may have migrated the data or may be migrating it now.
 */
export function restorableTask(slot: Slot, { service, outage }: Context): Task | undefined {
  const { spec, update } = service;
  const isPaused = update.state === 'UPDATE_PAUSED' && update.specVersion === service.specVersion;
  const [newest] = slot.tasks;
  if (!isPaused || !optionsOf(service).compose || newest === undefined || !isUpToDate(newest, service))
    return undefined;
  const isUnhealthy = slot.runners.includes(newest) && isFailingCheck(newest);
  const isOld = (task: Task): boolean => !isUpToDate(task, service);
  if (slot.runners.some(isOld))
    return isUnhealthy ? slot.runners.find((task) => isOld(task) && isGood(task)) : undefined;
  // Look past a waiting task to its predecessor, because a crashed task may already have a replacement that waits for the restart delay.
  const last = newest.desiredState === 'TASK_READY' && slot.runners.includes(newest) ? slot.tasks[1] : newest;
  const hasFailed = last !== undefined && !isOld(last) && (failedEarly(last, spec.update) || hasCrashed(last));
  // The slot's first new task may be waiting for a migration that has failed in another slot.
  const isStranded = hasHookRole(spec, 'once') && awaitsHooks(newest) && slot.tasks.slice(1, 2).some(isOld);
  if (!(isUnhealthy || hasFailed || isStranded) || slot.lost.length > 0) return undefined;
  const old = slot.tasks.find((task) => isOld(task) && task.status.goodSinceMs !== 0);
  // Do not restore a task that ended by itself, such as a migration, because the update did not stop it.
  if (old === undefined || isWanted(old) || !['RUNNING', 'SHUTDOWN'].includes(old.status.state)) return undefined;
  return outage.mayWriteData(old) || outage.mayWriteData(newest) ? undefined : old;
}
