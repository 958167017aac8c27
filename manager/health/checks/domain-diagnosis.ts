/** Finds out why a service's routes fail. */
import type { DomainRoute } from '../../../proto/gen/tallship/v1/DomainRoute.ts';
import { isGlobal, type Service } from '../../../proto/model/index.ts';
import { isActive } from '../../../proto/model/services/task-status.ts';
import { isStandby, type RouteFault } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import type { Denial } from '../facts/denials.ts';
import type { Facts } from '../facts/index.ts';
import { isConfined, outageMsOf, recentMs, refineFault, suspectsSince } from './failed-requests.ts';
import { listeningPortOf } from '../remedies/port-advice.ts';
import { faultOf, isCrashing } from './services.ts';

export interface DomainFault extends RouteFault {
  /** The route that `error` is about. */
  readonly route: DomainRoute;
  /** All routes of the service that have the same `health`. */
  readonly routes: readonly DomainRoute[];
  readonly hasNoReadyTask?: true;
}

export interface DomainFailure {
  readonly view: View;
  readonly service: Service;
  readonly fault: DomainFault;
  readonly nowMs: number;
}

export interface FailingRequests {
  readonly kind: 'failing-requests';
  /** How the requests fail according to the service's counts. It is set only if no probe shows the fault. */
  readonly counted: string | undefined;
  /** Whether the requests get no response, as opposed to an error. */
  readonly hangs: boolean;
  /** Whether the proxies avoid the failing tasks, and the other tasks serve the visitors. */
  readonly isOfTask: boolean;
  readonly suspects: ReturnType<typeof suspectsSince>;
  /** For how long most requests have failed. */
  readonly outageMs: number;
}

export type Diagnosis =
  /** The tasks crash or cannot start, which `crash-loop` or `tasks-failing` reports. */
  | { readonly kind: 'failing-tasks' }
  | { readonly kind: 'scaled-to-zero' }
  | { readonly kind: 'no-ready-task'; readonly isStarting: boolean }
  /** The route itself cannot be served, whatever its tasks answer. */
  | { readonly kind: 'unusable-route'; readonly isStandby: boolean }
  | { readonly kind: 'hung-task'; readonly nodeId: string }
  | { readonly kind: 'wrong-port'; readonly listeningPort: string }
  | { readonly kind: 'unreachable' }
  | { readonly kind: 'denied-by-policy'; readonly denial: Denial }
  /** The whole service fails a share of its requests, which `requests-failing` reports. */
  | { readonly kind: 'failing-service' }
  | FailingRequests;

/** Returns the first cause that fits. */
export function diagnose(failure: DomainFailure, facts: Facts): Diagnosis {
  const { view, service, fault, nowMs } = failure;
  if (fault.hasNoReadyTask) return diagnoseOutage(failure);
  if (fault.nodeIds === undefined) return { kind: 'unusable-route', isStandby: isStandby(view, service, fault.route) };
  if (fault.hungNodeId !== undefined) return { kind: 'hung-task', nodeId: fault.hungNodeId };
  const listeningPort = fault.kind === 'ROUTE_FAULT_REFUSED' ? listeningPortOf(view, service) : undefined;
  if (listeningPort !== undefined) return { kind: 'wrong-port', listeningPort };
  if (fault.isUnreachable === true || fault.kind === 'ROUTE_FAULT_LABELS') return { kind: 'unreachable' };
  const denial = facts.denials.get(service.id, nowMs);
  return denial === undefined ? diagnoseRequests(failure, facts) : { kind: 'denied-by-policy', denial };
}

function diagnoseOutage({ view, service, nowMs }: DomainFailure): Diagnosis {
  if (isCrashing(view, service) || faultOf(view, service, nowMs) !== undefined) return { kind: 'failing-tasks' };
  if (!isGlobal(service.spec.mode) && service.spec.replicas === 0) return { kind: 'scaled-to-zero' };
  return { kind: 'no-ready-task', isStarting: view.tasksOfService(service.id).some(isActive) };
}

function diagnoseRequests(
  { view, service, fault, nowMs }: DomainFailure,
  { sources: { requests: history }, verdicts }: Facts,
): Diagnosis {
  const { id } = service;
  const isStalled = fault.kind === 'ROUTE_FAULT_STALLED';
  const isOfTask = isConfined(history, service, fault, nowMs);
  const isServiceFailing = verdicts.periodsOf('requests-failing', id).at(-1)?.verdict.state === 'failing';
  // While the whole service fails a share of its requests, chance decides which of its tasks looks worst at a given moment.
  if (!isStalled && !isOfTask && fault.health === 'degraded' && isServiceFailing) return { kind: 'failing-service' };
  const refined = isStalled ? undefined : refineFault(history, service, fault, nowMs);
  const suspects = suspectsSince(view, history, service, nowMs - recentMs);
  return {
    kind: 'failing-requests',
    counted: refined?.error,
    hangs: refined?.hangs ?? isStalled,
    isOfTask,
    // The proxies name no tasks for a route that is down by its requests.
    suspects: { ...suspects, suspectTaskIds: fault.taskIds ?? suspects.suspectTaskIds },
    outageMs: outageMsOf(history, id),
  };
}
