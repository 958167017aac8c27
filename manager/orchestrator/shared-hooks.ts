/**
 * Decides which task runs the `pre_start` hooks that a service's replicas share. A task runs them unless replicas of its version have got
 * past them with every copy of the data that it mounts. They run within that task, so they have its volumes, addresses and network policy.
 */
import { isJob, isWanted, type Service, type Task } from '../../proto/model/index.ts';
import {
  awaitsHooks,
  blocksSpec,
  declaresManyTasks,
  hasHookRole,
  hasPassedHooks,
  hasSharedHooks,
  labelsWithHookScopes,
  preStartLabel,
  skipsHooks,
  withSharedHooks,
  type HookRole,
} from '../../proto/model/services/pre-start.ts';
import { hasFailed } from '../../proto/model/services/task-status.ts';
import { hasSameRuntime, isUpToDate } from '../../proto/model/services/up-to-date.ts';
import type { Plan } from './action.ts';
import type { CopiesOf } from './data-copies.ts';
import type { Rollout } from './updates/rollout.ts';
import { isAssigned, type Slot } from './slot.ts';

/** The label that leaves a new task's shared hooks undecided. `model` is the task whose spec the new task reuses. */
export function pendingHooksLabel({ spec }: Service, model: Task | undefined): Task['labels'] {
  const task = model?.spec ?? spec.task;
  if (task.container.preStart.length === 0) return {};
  const labels = model === undefined || hasSameRuntime(task, spec.task) ? spec.labels : model.labels;
  const scoped = labelsWithHookScopes({ ...spec, labels, task });
  return withSharedHooks({ [preStartLabel]: scoped[preStartLabel] ?? '' }, 'pending');
}

/**
 * Lets the tasks of `slots` that are due to start run or skip the shared hooks. The dispatcher holds each task back until then. `all` also
 * has the slots that the service no longer fills, such as a global service's slot on a drained or lost node.
 */
export function planSharedHooks(
  slots: readonly Slot[],
  all: readonly Slot[],
  service: Service,
  copiesOf: CopiesOf,
  plan: Plan,
): void {
  const isDue = (task: Task): boolean => task.desiredState === 'RUNNING' && awaitsHooks(task);
  let due = slots.flatMap(({ runners }) => runners.filter(isDue));
  if (due.length === 0) return;
  const busy = all.flatMap(({ runners, stopping }) => [...runners, ...stopping].filter(runsHooks));
  let chosen: Task | undefined;
  for (let [first] = due; first !== undefined; [first] = due) {
    const isSameVersion = versionCheck(first, service);
    const own = due.filter(isSameVersion);
    due = due.filter((task) => !isSameVersion(task));
    const outcomes = slots.map((slot) => ({ slot, ...outcomeOf(slot, isSameVersion) }));
    // The only replica of a service runs the hooks in each new task, so its own slot does not count.
    const isSingle = !declaresManyTasks(service.spec);
    const passed = outcomes.flatMap(({ slot, passed: task }) =>
      task === undefined || (isSingle && slot.runners.some(isDue)) ? [] : task,
    );
    const isPrepared = coverageOf(passed, copiesOf);
    const isBeingPrepared = coverageOf(busy.filter(isSameVersion), copiesOf);
    const skipping = own.filter((task) => isPrepared(task) && !isBeingPrepared(task));
    for (const { id } of skipping) plan.add({ type: 'decideHooks', taskId: id, role: 'skipped' });
    const isBlocked = all.some(({ ended }) => ended.some((task) => blocksSpec(task, service) && isSameVersion(task)));
    if (skipping.length > 0 || isBlocked || busy.some(isSameVersion)) continue;
    // After a failure, only the restart policy of the failed slot retries the hooks. Once they have succeeded somewhere, a failure holds
    // up only the replicas that have the same data.
    const failed = needsVerdicts(service, plan) ? [] : outcomes.filter((one) => one.failed !== undefined);
    const hasFailedFor = coverageOf(
      failed.flatMap((one) => one.failed ?? []),
      passed.length === 0 ? () => [] : copiesOf,
    );
    const mayTry = (task: Task): boolean =>
      !hasFailedFor(task) || failed.some(({ slot }) => slot.runners.includes(task));
    chosen ??= slots.length === 1 ? own.find(isAssigned) : choose(own.filter(mayTry), service);
  }
  if (chosen === undefined) return;
  // The hooks of two versions never run at once. Those of a superseded version are stopped, because they may hang.
  const rivals = busy.filter(hasSharedHooks);
  for (const task of rivals.filter((one) => isWanted(one) && isSuperseded(one, service)))
    plan.add({ type: 'stop', taskId: task.id, desiredState: 'SHUTDOWN' });
  if (rivals.length > 0) return;
  const role = roleOf(chosen, all, service);
  // A task that has waited since an earlier attempt is replaced, so that a failure counts against the present one.
  if (role === 'once' && chosen.specVersion < service.specVersion)
    plan.add({ type: 'stop', taskId: chosen.id, desiredState: 'SHUTDOWN' });
  else plan.add({ type: 'decideHooks', taskId: chosen.id, role });
}

/** Returns whether `others` have all the data of a task between them. For a task without data, any of them does. */
function coverageOf(others: readonly Task[], copiesOf: CopiesOf): (task: Task) => boolean {
  const copies = new Set(others.flatMap((task) => copiesOf(task)));
  return (task) => others.length > 0 && copiesOf(task).every((copy) => copies.has(copy));
}

/**
 * How many more slots an update may begin to replace. Until the new version has got past its shared hooks, only one slot tries, so the
 * others keep serving. The `unplaced` slots cannot try. An update that stops all old tasks first is exempt, because its versions must not
 * run together.
 */
export function hookAllowance(
  slots: readonly Slot[],
  service: Service,
  { allowance, startFirst, unplaced }: Rollout,
): number {
  const { spec, specVersion } = service;
  if (allowance === 0 || (allowance === Infinity && !startFirst)) return allowance;
  if (!hasHookRole({ labels: pendingHooksLabel(service, undefined) }, 'pending')) return allowance;
  const isNew = versionCheck({ spec: spec.task, specVersion }, service);
  if (slots.some((slot) => outcomeOf(slot, isNew).passed !== undefined)) return allowance;
  // A slot that the update adds is filled at once, so it tries without taking a replica out of service.
  const tries = ({ tasks, runners }: Slot): boolean => tasks.length === 0 || runners.some(isNew);
  return slots.some((slot) => unplaced?.has(slot) !== true && tries(slot)) ? 0 : Math.min(allowance, 1);
}

/**
 * Hooks are a migration until they have succeeded for their version. A later run, as after a reboot, is left to the restart policy, because
 * nobody may be there to repeat it. Such a run also counts as proof, since the task that succeeded leaves the history.
 */
function roleOf(chosen: Task, slots: readonly Slot[], service: Service): HookRole {
  if (!hasHookRole(service.spec, 'once') || !isUpToDate(chosen, service)) return 'single';
  const isSameVersion = versionCheck(chosen, service);
  const isProof = (task: Task): boolean => isSameVersion(task) && (isPast(task) || hasHookRole(task, 'single'));
  return slots.some(({ tasks }) => tasks.some(isProof)) ? 'single' : 'once';
}

/** Each run of a job is a version of its own. A server keeps its version through changes that replace no task. */
function versionCheck(
  { spec, specVersion }: Pick<Task, 'spec' | 'specVersion'>,
  service: Service,
): (task: Task) => boolean {
  const known = new Map([[specVersion, true]]);
  return (task) => {
    const isSame = known.get(task.specVersion) ?? (!isJob(service.spec.mode) && hasSameRuntime(task.spec, spec));
    known.set(task.specVersion, isSame);
    return isSame;
  };
}

/**
 * Whether each task tries the hooks although they have failed in another slot. A job's run must end, and so must an update, which counts
 * failed slots against its limit. A plan that changes the update's status may be ending that update.
 */
function needsVerdicts({ spec, update }: Service, { actions }: Plan): boolean {
  const isUpdating = update.state === 'UPDATING' || update.state === 'ROLLING_BACK';
  return isJob(spec.mode) || (isUpdating && !actions.some(({ type }) => type === 'progress' || type === 'rollBack'));
}

/** Chooses the replica that runs the hooks. It must be prepared, so that one without a node or an image does not hold up the others. */
function choose(due: readonly Task[], service: Service): Task | undefined {
  return due.find((task) => task.status.state === 'TASK_READY' && !isSuperseded(task, service));
}

/** Whether a task is outdated, and was not created by an update that keeps the old version running. */
function isSuperseded(task: Task, service: Service): boolean {
  const { startedAtMs } = service.update;
  return !isUpToDate(task, service) && (startedAtMs === 0 || task.createdAtMs < startedAtMs);
}

function isPast(task: Task): boolean {
  return skipsHooks(task) || hasPassedHooks(task);
}

function runsHooks(task: Task): boolean {
  return isAssigned(task) && !awaitsHooks(task) && !isPast(task);
}

/**
 * The task that has passed or failed a version's shared hooks in a slot. A task that has ended counts until the slot is stopped or gets
 * another version.
 */
function outcomeOf({ tasks, runners }: Slot, isSameVersion: (task: Task) => boolean): { passed?: Task; failed?: Task } {
  const passed = runners.find((task) => isSameVersion(task) && isPast(task));
  if (passed !== undefined) return { passed };
  const last = tasks.find((task) => !isWanted(task) || !isSameVersion(task) || !awaitsHooks(task));
  if (last === undefined || !isWanted(last) || !isSameVersion(last)) return {};
  if (isPast(last)) return { passed: last };
  return hasFailed(last) ? { failed: last } : {};
}
