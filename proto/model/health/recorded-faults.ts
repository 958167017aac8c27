/** Reads the fault of each kind of record, and writes that of a task. A reader prefers the stored fault, and otherwise asks the adapter. */
import type { DeploymentError } from '../../gen/tallship/v1/DeploymentError.ts';
import type { StackRevision } from '../../gen/tallship/v1/StackRevision.ts';
import type { TaskObstacle } from '../../gen/tallship/v1/TaskObstacle.ts';
import type { TaskStatus } from '../../gen/tallship/v1/TaskStatus.ts';
import type { UpdateStatus } from '../../gen/tallship/v1/UpdateStatus.ts';
import {
  legacyDeploymentFault,
  legacyReleaseFault,
  legacyRevisionFault,
  legacyStepFault,
  legacyTaskFault,
} from '../legacy/fault-wording.ts';
import { isEqual } from '../index.ts';
import { isPaused } from '../services/update-state.ts';
import { knownFault, type Fault, type FaultKind } from './faults/fault.ts';

/** Why a task waits, is not ready or has failed. */
export function taskFaultOf(status: TaskStatus): Fault | undefined {
  return knownFault(status.fault) ?? (status.healthy && status.error === '' ? undefined : legacyTaskFault(status));
}

/** Why an update or a rollback is paused, or else why the service has rolled itself back. */
export function updateFaultOf({ state, message, failure, fault }: UpdateStatus): Fault | undefined {
  const text = isPaused(state) ? message : failure;
  return text === undefined ? undefined : (knownFault(fault) ?? legacyReleaseFault(text));
}

export function deploymentFaultOf(error: DeploymentError): Fault {
  return knownFault(error.fault) ?? legacyDeploymentFault(error);
}

export function revisionFaultOf(summary: Pick<StackRevision, 'error' | 'fault' | 'hasRouteDown'>): Fault | undefined {
  return knownFault(summary.fault) ?? legacyRevisionFault(summary);
}

/** The fault with which a step on a node has failed. */
export function stepFaultOf(error: { readonly message: string; readonly fault?: Fault }): Fault | undefined {
  return error.fault ?? legacyStepFault(error.message);
}

/** The fault of a release that has failed because of `source`, which is the fault of one of its tasks or of a service's update. */
export function releaseFault(detail: string, source: Fault | undefined, { isLate = false } = {}): Fault {
  if (source?.kind === 'requests-failed' || source?.kind === 'route-down')
    return { kind: source.kind, params: { detail } };
  const cause = source?.kind === 'tasks-failed' ? source.params.cause : (source?.kind ?? '');
  return { kind: isLate ? 'not-converged' : 'tasks-failed', params: { detail, cause } };
}

/** The service that a failed rollback lacked, because it was stopped. */
export function stoppedServiceOf(fault: Fault | undefined): string | undefined {
  return fault !== undefined && 'stopped' in fault.params ? fault.params.stopped : undefined;
}

/** The kinds that released programs know as a task's `obstacle`. */
const obstacles: Partial<Record<FaultKind, TaskObstacle>> = {
  'data-held': 'OBSTACLE_DATA_HELD',
  'path-missing': 'OBSTACLE_MISSING_ON_HOST',
  'port-wrong': 'OBSTACLE_WRONG_PORT',
  paused: 'OBSTACLE_PAUSED',
  held: 'OBSTACLE_PAUSED',
};

export type FaultFields = Pick<TaskStatus, 'fault' | 'obstacle' | 'checkFailure'>;

/**
 * The fields of a task's status that record a fault, with the released ones that follow from it. `failsCheck` is the agent's verdict that
 * the task counts as failing its health check. The caller puts the fault's sentence in `error` or `message`.
 */
export function faultFields(fault: Fault, { failsCheck = false } = {}): FaultFields {
  const obstacle = obstacles[fault.kind];
  const checkFailure = fault.kind === 'check-cannot-run' ? 'CHECK_CANNOT_RUN' : 'CHECK_FAILS';
  return { fault, ...(obstacle !== undefined && { obstacle }), ...(failsCheck && { checkFailure }) };
}

/** Whoever gives a task another `error` or `message` starts from this, so that no fault outlives its sentence. */
export function withoutFault(status: TaskStatus): TaskStatus {
  const { fault: _fault, obstacle: _obstacle, checkFailure: _checkFailure, fact: _fact, ...rest } = status;
  return rest;
}

/** Whether a task's stored fault differs from `fault`. A cluster of an earlier format version stores none. */
export function hasOtherFault(status: TaskStatus, fault: Fault | undefined, clusterVersion: number): boolean {
  return clusterVersion >= 6 && !isEqual(status.fault, fault);
}
