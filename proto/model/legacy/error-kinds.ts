/**
 * Classifies errors that releases before format version 5 recorded only as text. Each function prefers the structured field, and otherwise
 * looks for the wording of those releases. Do not update that wording here when a message changes.
 */
import type { RouteFaultKind } from '../../gen/tallship/v1/RouteFaultKind.ts';
import type { StackRevision } from '../../gen/tallship/v1/StackRevision.ts';
import type { TaskObstacle } from '../../gen/tallship/v1/TaskObstacle.ts';
import type { TaskStatus } from '../../gen/tallship/v1/TaskStatus.ts';
import { label } from '../labels/table.ts';

/** Whether a user cancelled a move, a restore, a promotion or a backup run. */
export function wasCancelled({ isCancelled, error }: { isCancelled?: boolean; error: string }): boolean {
  return isCancelled ?? ['it was cancelled', 'the move was cancelled'].includes(error);
}

export function hadRouteDown({ hasRouteDown, error }: Pick<StackRevision, 'hasRouteDown' | 'error'>): boolean {
  return hasRouteDown ?? error === 'a domain was down or unchecked after the deploy';
}

export function obstacleOf({ obstacle, error, message }: TaskStatus): TaskObstacle {
  if (obstacle !== undefined) return obstacle;
  const text = error || message;
  if (/ is being (?:restored|moved|promoted|prepared for replication)\b/.test(text)) return 'OBSTACLE_DATA_HELD';
  if (text.includes('add it to a node, and the task starts by itself')) return 'OBSTACLE_MISSING_ON_HOST';
  return text.includes(', so check tallship.domain.port') ? 'OBSTACLE_WRONG_PORT' : 'OBSTACLE_OTHER';
}

/** The kind of a fault that a proxy reports for a task, or of a route's error. If `kind` is absent, it is derived from the text. */
export function routeFaultKindOf(kind: RouteFaultKind | undefined, text: string): RouteFaultKind {
  if (kind !== undefined) return kind;
  if (text.includes(label.domain.key)) return 'ROUTE_FAULT_LABELS';
  return /port \d+: connection refused/.test(text) ? 'ROUTE_FAULT_REFUSED' : 'ROUTE_FAULT_OTHER';
}

/** Whether a proxy's attempt to connect to a task got no answer. Agents report that only in the reason of the fault. */
export function isConnectTimeout(reason: string): boolean {
  return /port \d+: connection timed out/.test(reason);
}

/** Whether the OOM killer ended a process of the task. Agents report that only at the start of the task's error. */
export function ranOutOfMemory({ error }: { readonly error: string }): boolean {
  return error.startsWith('out of memory');
}

/** Whether a task's health check, or the client that it runs, gave up waiting. Agents report that only in the check's output. */
export function isCheckTimeout({ error }: { readonly error: string }): boolean {
  return /^the container is unhealthy: .*(?:exceeded timeout|timed out)/.test(error);
}

/** Whether a task failed because its host went down or lost its lease. That is reported only in the task's error. */
export function endedWithHost({ error }: { readonly error: string }): boolean {
  return /^(?:its host went down|stopped by a host shutdown|fenced: )/.test(error);
}

/** Whether a revision is unverified because a service crashed after its deploy. That is recorded only in the revision's error. */
export function crashedAfterDeploy({ error }: Pick<StackRevision, 'error'>): boolean {
  return / (?:failed repeatedly|crashed soon) after the deploy$/.test(error);
}

/** Whether a failed release's error has the text of `compareErrors`, which means that the new version failed too many requests. */
export function comparesErrors(message: string): boolean {
  return message.includes('failed on the new version');
}

/** Whether an update or a rollback paused because a task's image could not be pulled. Agents report that only in the task's error. */
export function pausedOnPull(message: string): boolean {
  return /\bpaused: .*\bcannot pull "/.test(message);
}

/** Whether an agent's step failed because this image could not be pulled. Agents name the image only in the error's text. */
export function failedToPull(message: string, image: string): boolean {
  return message.includes(`cannot pull "${image}"`);
}
