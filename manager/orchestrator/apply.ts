import {
  compareTaskStates,
  hostPortsOf,
  isFinal,
  isUpToDate,
  isWanted,
  type Service,
  type Task,
} from '../../proto/model/index.ts';
import { holdsLease, isAdoptable, isFenced, outagePolicyLabel } from '../../proto/model/cluster/outage.ts';
import { releaseFault, updateFaultOf } from '../../proto/model/health/recorded-faults.ts';
import { portOfSpec, portOfTask, withDomainPort } from '../../proto/model/routes/routes.ts';
import { isActive } from '../../proto/model/services/task-status.ts';
import type { Fault } from '../../proto/model/health/faults/fault.ts';
import { awaitsHooks, withSharedHooks } from '../../proto/model/services/pre-start.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { claimRoutes, findDuplicateRoutes } from '../routes/index.ts';
import {
  clusterVersion,
  dependenciesOf,
  memberServices,
  saveHostname,
  takeTurn,
  type Transaction,
} from '../store/index.ts';
import type { Action, StartAction } from './action.ts';
import { withProgress } from './verdicts/baseline.ts';
import { withFailedRelease } from './verdicts/failed-releases.ts';
import { storeStackBaselines } from './verdicts/stack-baseline.ts';
import { protectionLostBy } from './updates/lost-protection.ts';
import { retainSettings } from './updates/retention.ts';
import { findRollbackConflict } from './updates/rollback-conflict.ts';
import { OutageFacts } from './outages/outage-facts.ts';
import { pendingHooksLabel } from './shared-hooks.ts';
import { isAssigned } from './slot.ts';

/** Updates the labels and records of a service's volumes after its rollback, and returns one line for each effect on a volume. */
export type RestoreVolumes = (tx: Transaction, restored: Service) => string[];

/**
 * Applies one action to the latest state. The plan was made on an older state, so each action checks its precondition again. If the check
 * fails, the change that invalidated the action triggers a new plan.
 */
export function applyAction(
  tx: Transaction,
  planned: Service,
  action: Action,
  nowMs: number,
  restoreVolumes: RestoreVolumes = () => [],
): void {
  switch (action.type) {
    case 'start':
      return startTask(tx, planned, action, nowMs);
    case 'release':
      return withTask(tx, action.taskId, (task) => {
        if (task.desiredState === 'TASK_READY') tx.patch('TASK', task.id, { desiredState: 'RUNNING' });
      });
    case 'decideHooks':
      return withTask(tx, action.taskId, (task) => {
        const labels = withSharedHooks(task.labels, action.role);
        if (awaitsHooks(task)) tx.patch('TASK', task.id, { labels });
      });
    case 'recover':
      return withTask(tx, action.taskId, (stored) => {
        const { crashes: _, ...task } = stored;
        tx.update('TASK', task);
      });
    case 'stay':
      return withTask(tx, action.taskId, (stored) => {
        const { rebalancedAtMs: _, ...task } = stored;
        tx.update('TASK', { ...task, leaving: false });
      });
    case 'setCanary':
      expectSameSpec(tx, planned);
      return withTask(tx, action.taskId, (stored) => {
        const { canaryPercent: _, ...task } = stored;
        tx.update('TASK', { ...task, ...(action.percent !== undefined && { canaryPercent: action.percent }) });
      });
    case 'stop':
      return withTask(tx, action.taskId, (task) => {
        if (!action.takesTurn || takeTurn(tx, task) === undefined) stopTask(tx, task, action.desiredState);
      });
    case 'explainWait':
      return withTask(tx, action.taskId, (stored) => {
        const { waitsFor: _, ...task } = stored;
        tx.update('TASK', { ...task, ...(action.reason !== undefined && { waitsFor: action.reason }) });
      });
    case 'evict':
      return withTask(tx, action.taskId, (task) =>
        evictTask(tx, task, withError(task, action.reason, action.fault), nowMs),
      );
    case 'writeOff':
      return withTask(tx, action.taskId, (task) => writeOffTask(tx, task, action.reason));
    case 'adopt':
      return withTask(tx, action.taskId, (task) => adoptTask(tx, task, action.replacementIds));
    case 'orphan':
      return withTask(tx, action.taskId, (task) => orphanTask(tx, task, nowMs));
    case 'forget':
      return withTask(tx, action.taskId, (task) => {
        saveHostname(tx, task);
        if (holdsLease(task)) stopTask(tx, task, 'REMOVE');
        else tx.remove('TASK', task.id);
      });
    case 'progress': {
      const { baseline = action.baseline, ...service } = expectSameSpec(tx, planned);
      const measured = { ...service, ...(baseline && { baseline }) };
      tx.update('SERVICE', withProgress(measured, action.update, nowMs, clusterVersion(tx.view)));
      if (action.update.state === 'UPDATE_PAUSED') failGroup(tx, planned, action.update, nowMs, restoreVolumes);
      return;
    }
    case 'setFailedRelease':
      tx.update('SERVICE', withFailedRelease(expectSameSpec(tx, planned), action.release, action.failed));
      return;
    case 'setStackBaselines':
      expectSameSpec(tx, planned);
      return storeStackBaselines(tx, action.baselines);
    case 'rollBack':
      rollBack(tx, planned, action.update, nowMs, restoreVolumes);
      return failGroup(tx, planned, action.update, nowMs, restoreVolumes);
    case 'withdraw': {
      const { retained } = expectSameSpec(tx, planned);
      tx.patch('SERVICE', planned.id, { retained: retained.filter(({ awaitsDeploy }) => awaitsDeploy) });
      return;
    }
    case 'run':
      expectSameSpec(tx, planned);
      // Setting `specVersion` to 0 makes the store assign a new spec version, which starts the job again because a job runs once per
      // version.
      tx.patch('SERVICE', planned.id, {
        scheduledAtMs: nowMs,
        ...(action.skips ? {} : { specVersion: 0, waits: false }),
      });
      return;
    case 'removeService':
      if (tx.view.tasksOfService(planned.id).length === 0) tx.remove('SERVICE', planned.id);
      return;
  }
}

function withTask(tx: Transaction, id: string, change: (task: Task) => void): void {
  const task = tx.get('TASK', id);
  if (task !== undefined) change(task);
}

function stopTask(tx: Transaction, task: Task, desiredState: 'SHUTDOWN' | 'REMOVE'): void {
  // Delete an unassigned task at once, because no agent knows of it and would report that it has stopped.
  if (!isAssigned(task)) tx.remove('TASK', task.id);
  else if (compareTaskStates(task.desiredState, desiredState) < 0) tx.patch('TASK', task.id, { desiredState });
}

function evictTask(tx: Transaction, task: Task, status: Task['status'], nowMs: number): void {
  if (isFinal(task.status.state) || !(isWanted(task) || isAdoptable(task))) return;
  const evictedAtMs = task.evictedAtMs ?? nowMs;
  tx.patch('TASK', task.id, { desiredState: 'SHUTDOWN', evictedAtMs, status });
}

/** The task's status with another error, and without the fault of the previous one. The agent's verdict on the container stays. */
function withError(task: Task, error: string, fault?: Fault): Task['status'] {
  const { fact: _fact, fault: _fault, ...status } = task.status;
  return { ...status, error, ...(fault && { fault }) };
}

function writeOffTask(tx: Transaction, stored: Task, error: string): void {
  const { evictedAtMs: _, ...task } = stored;
  if (!isFinal(task.status.state)) tx.update('TASK', { ...task, status: withError(task, error) });
  stopTask(tx, task, 'SHUTDOWN');
}

function adoptTask(tx: Transaction, task: Task, replacementIds: readonly string[]): void {
  if (!isAdoptable(task) || !new OutageFacts(tx.view).isIntact(task)) return;
  for (const id of task.endpointIds) tx.expect('ENDPOINT', id);
  const { evictedAtMs: _, ...adopted } = task;
  tx.update('TASK', { ...adopted, desiredState: 'RUNNING', status: withError(task, '') });
  for (const id of replacementIds) withTask(tx, id, (replacement) => stopTask(tx, replacement, 'REMOVE'));
}

function orphanTask(tx: Transaction, task: Task, nowMs: number): void {
  if (holdsLease(task)) return;
  const isNodeKnown = tx.get('NODE', task.nodeId) !== undefined;
  const message = isNodeKnown ? 'its node has been down for too long; its state is unknown' : 'its node was removed';
  tx.patch('TASK', task.id, { status: { ...task.status, state: 'ORPHANED', atMs: nowMs, message } });
}

/**
 * Returns the labels for a new task. If the task reuses the spec of `model`, its fencing policy and domain port come from `model` too,
 * because they belong to the spec version that the task runs.
 */
function labelsOf(service: Service, model: Task | undefined): Task['labels'] {
  const { spec } = service;
  const labels = withDomainPort(spec.labels, model ? portOfTask(service, model) : portOfSpec(spec));
  if (model === undefined || isFenced(model) === isFenced(service)) return labels;
  return { ...labels, [outagePolicyLabel]: model.labels[outagePolicyLabel] ?? 'replace' };
}

function expectSameSpec(tx: Transaction, planned: Service): Service {
  const service = tx.get('SERVICE', planned.id);
  if (service === undefined || service.removing !== planned.removing || service.specVersion !== planned.specVersion) {
    throw new AppError('conflict', `service ${planned.spec.name} was modified concurrently`);
  }
  return service;
}

function startTask(tx: Transaction, planned: Service, action: StartAction, nowMs: number): void {
  const service = expectSameSpec(tx, planned);
  if (service.stopped) return;
  const model = action.likeTaskId === '' ? undefined : tx.get('TASK', action.likeTaskId);
  const names = dependenciesOf(tx.view, { serviceName: service.spec.name, labels: service.spec.labels });
  tx.create('TASK', {
    serviceId: service.id,
    serviceName: service.spec.name,
    slot: action.slot,
    nodeId: action.nodeId,
    spec: model?.spec ?? service.spec.task,
    specVersion: model?.specVersion ?? service.specVersion,
    hostPorts: model?.hostPorts ?? hostPortsOf(service),
    labels: { ...labelsOf(service, model), ...pendingHooksLabel(service, model) },
    desiredState: action.waits ? 'TASK_READY' : 'RUNNING',
    notBeforeMs: action.notBeforeMs,
    attemptsAtMs: action.attemptsAtMs,
    ...(names.length > 0 && clusterVersion(tx.view) >= 4 && { dependsOn: { names } }),
    ...(action.crashes > 0 && { crashes: action.crashes }),
    ...(action.canaryPercent !== undefined && { canaryPercent: action.canaryPercent }),
    status: { state: 'NEW', message: 'created', blocked: false, atMs: nowMs },
  });
}

/**
 * After one service's update has failed, pauses or rolls back the updates of its group's other services that still have outdated tasks.
 * Their new specs probably contain the same mistake.
 */
function failGroup(
  tx: Transaction,
  failed: Service,
  cause: Service['update'],
  nowMs: number,
  restoreVolumes: RestoreVolumes,
): void {
  const failure = `${failed.spec.name}, a member of the same group, failed (${cause.failure ?? cause.message})`;
  const fault = releaseFault(failure, updateFaultOf(cause));
  for (const service of memberServices(tx.view, failed).flatMap(({ id }) => tx.get('SERVICE', id) ?? [])) {
    const { id, spec, update } = service;
    const isWaiting = tx.view.tasksOfService(id).some((task) => isActive(task) && !isUpToDate(task, service));
    if (update.state !== 'UPDATING' || !isWaiting) continue;
    if (spec.update.failureAction === 'FAILURE_ROLLBACK' && service.previousSpec !== undefined) {
      const message = `update failed, rolling back: ${failure}`;
      rollBack(tx, service, { ...update, state: 'ROLLING_BACK', message, failure, fault }, nowMs, restoreVolumes);
    } else
      tx.patch('SERVICE', id, {
        update: { ...update, state: 'UPDATE_PAUSED', message: `update paused: ${failure}`, fault },
      });
  }
}

/** Rolls a service back after a failed update, or pauses the update if it cannot. Returns the protection that the rollback changes. */
export function rollBack(
  tx: Transaction,
  planned: Service,
  update: Service['update'],
  nowMs: number,
  restoreVolumes: RestoreVolumes,
): string[] {
  const { previousSpec, ...service } = expectSameSpec(tx, planned);
  if (previousSpec === undefined) return [];
  const restored = [{ ...service, spec: previousSpec }];
  const obstacle =
    findRollbackConflict(tx, service.id, previousSpec) ??
    findDuplicateRoutes(tx.view, restored)[0] ??
    claimRoutes(tx, restored)[0];
  if (obstacle !== undefined) {
    const message = `update paused: it failed and cannot be rolled back, because ${obstacle}`;
    tx.patch('SERVICE', service.id, { update: { ...update, state: 'UPDATE_PAUSED', message } });
    return [];
  }
  const losses = [
    ...protectionLostBy(tx.view, service, previousSpec),
    ...restored.flatMap((one) => restoreVolumes(tx, one)),
  ];
  // Give the restored spec a new version, so that the tasks of the failed spec do not appear newer than their service.
  const begun = { ...withLosses(update, losses), startedAtMs: nowMs, specVersion: 0 };
  tx.update('SERVICE', { ...service, spec: previousSpec, specVersion: 0, update: begun });
  retainSettings(tx, service);
  return losses;
}

/** Adds the protection that an automatic rollback removes to the update's status, which is the only output that such a rollback has. */
function withLosses(update: Service['update'], losses: readonly string[]): Service['update'] {
  if (losses.length === 0) return update;
  const sequel = `; with the rollback, ${losses.join('; ')}`;
  return { ...update, message: update.message + sequel, failure: (update.failure ?? update.message) + sequel };
}
