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
  // Format version 5 had no kind for a timeout.
  if ((kind ?? 'ROUTE_FAULT_OTHER') === 'ROUTE_FAULT_OTHER' && /port \d+: connection timed out/.test(text))
    return 'ROUTE_FAULT_TIMEOUT';
  if (kind !== undefined) return kind;
  if (text.includes(label.domain.key)) return 'ROUTE_FAULT_LABELS';
  return /port \d+: connection refused/.test(text) ? 'ROUTE_FAULT_REFUSED' : 'ROUTE_FAULT_OTHER';
}
