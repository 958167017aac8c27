/** Gives failed services a new start on restored data, and ends their failure once they work. */
import type { UpdateStatus } from '../../../proto/gen/tallship/v1/UpdateStatus.ts';
import {
  isFinal,
  isJob,
  isUpToDate,
  isWanted,
  optionsOf,
  type Service,
  type Task,
} from '../../../proto/model/index.ts';
import { monitorOf } from '../../../proto/model/services/monitor-period.ts';
import { blocksSpec } from '../../../proto/model/services/pre-start.ts';
import { hasFailed, isFailingCheck } from '../../../proto/model/services/task-status.ts';
import { isPaused, isRecovering } from '../../../proto/model/services/update-state.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { Transaction, View } from '../../store/index.ts';
import type { Plan } from '../action.ts';
import type { IsDirty } from './dirty.ts';
import { groupSlots, isAssigned, isGood, type Slot } from '../slot.ts';

function slotsOf(view: View, { id }: Service): Slot[] {
  return groupSlots(view.tasksOfService(id), (nodeId) => view.get('NODE', nodeId));
}

/** Whether a slot's newest task has failed, fails its health check, or follows a crash, and no other task serves in its place. */
function isFailing({ tasks: [task], runners }: Slot): boolean {
  if (runners.some((one) => one !== task && isGood(one))) return false;
  return (
    task !== undefined && isWanted(task) && (hasFailed(task) || isFailingCheck(task) || task.crashes !== undefined)
  );
}

/** Whether a service is meant to exit. A migration that ran again could repeat the damage that a restore has repaired. */
function runsOnce(view: View, service: Service): boolean {
  const { id, spec } = service;
  if (isJob(spec.mode) || optionsOf(service).oneOff) return true;
  const isAwaited = view
    .lookup('DEPLOYMENT', 'stack', stackOf(spec) ?? '')
    .some(({ dependencies }) => dependencies.some(({ on }) => on.name === spec.name && on.until === 'UNTIL_COMPLETED'));
  const hasCompleted = view.tasksOfService(id).some((task) => isWanted(task) && task.status.state === 'COMPLETE');
  return isAwaited || (hasCompleted && spec.task.restart.condition !== 'RESTART_ANY');
}

/** Whether a service has a failure that other data may end. `mountsData` is false if it can reach the data only through another service. */
export function mayRecover(view: View, service: Service, mountsData: boolean): boolean {
  const { id, spec, update, baseline, removing } = service;
  if (removing || runsOnce(view, service)) return false;
  if (view.tasksOfService(id).some((task) => blocksSpec(task, service))) return false;
  if (update.state === 'ROLLBACK_PAUSED') return true;
  if (!mountsData && spec.task.restart.condition !== 'RESTART_ANY') return false;
  if (slotsOf(view, service).some(isFailing)) return true;
  const tasks = view.tasksOfService(id);
  if (tasks.some((task) => isGood(task) && !isUpToDate(task, service))) return false;
  // Running tasks say nothing about an update that has failed because visitors got errors.
  return isPaused(update.state) && (baseline === undefined || tasks.some(hasFailed));
}

/**
 * Restarts a service's failed slots without delay, whatever its restart policy says. A paused rollback continues if it has yet to reach
 * some slots, which would otherwise run the abandoned release on the restored data. A paused update never spreads.
 */
export function beginRecovery(tx: Transaction, service: Service): void {
  const { id, update } = service;
  const slots = slotsOf(tx.view, service);
  const isOutdated = (task: Task | undefined): boolean => task !== undefined && !isUpToDate(task, service);
  const resumes =
    update.state === 'ROLLBACK_PAUSED' &&
    slots.some(({ tasks, runners }) => [tasks[0], ...runners].some((task) => isOutdated(task)));
  const restoredAtMs = Math.floor(tx.nowMs);
  const resumed = { ...update, state: 'ROLLING_BACK', startedAtMs: restoredAtMs, message: '' } as const;
  tx.patch('SERVICE', id, { restoredAtMs, ...(resumes && { update: resumed }) });
  for (const { crashes: _, ...task } of slots.flatMap(({ tasks }) => tasks)) {
    const hasEnded = isFinal(task.status.state);
    if (!isAssigned(task) && !hasEnded) tx.remove('TASK', task.id);
    else if (task.desiredState !== 'REMOVE' && task.status.state !== 'COMPLETE') {
      const desiredState = isGood(task) ? task.desiredState : 'SHUTDOWN';
      tx.update('TASK', { ...task, desiredState, attemptsAtMs: [] });
    }
  }
}

/**
 * The completed update of a recovering service, once every slot has run the present spec for the monitor period. Earlier crashes only delay
 * this, because the service may have started before its database.
 */
export function recoveredUpdate(
  service: Service,
  slots: readonly Slot[],
  isDirty: IsDirty,
  nowMs: number,
  plan: Plan,
): UpdateStatus | undefined {
  const { spec, restoredAtMs = 0 } = service;
  const works = (task: Task): boolean =>
    isGood(task) &&
    !isDirty(task) &&
    task.crashes === undefined &&
    plan.isDue(Math.max(task.status.goodSinceMs, restoredAtMs) + monitorOf(spec.update), nowMs);
  const isWorking = ({ runners }: Slot): boolean => runners.length > 0 && runners.every(works);
  if (!isRecovering(service)) return undefined;
  const reachable = slots.filter(({ runners, lost }) => runners.length > 0 || lost.length === 0);
  if (reachable.length === 0 || !reachable.every(isWorking)) return undefined;
  const { failure: _failure, fault: _fault, ...update } = service.update;
  const times = { startedAtMs: update.startedAtMs || restoredAtMs, completedAtMs: nowMs };
  const completed = { ...update, ...times, specVersion: service.specVersion };
  return update.state.startsWith('ROLL')
    ? { ...completed, state: 'ROLLBACK_COMPLETED', message: 'rollback completed' }
    : { ...completed, state: 'UPDATE_COMPLETED', message: 'update completed', succeeded: true };
}
