/**
 * Classifies errors that releases before format version 5 recorded only as text. Each function prefers the structured field, and otherwise
 * looks for the wording of those releases. Do not update that wording here when a message changes.
 */
import type { RouteFaultKind } from '../../gen/tallship/v1/RouteFaultKind.ts';
import type { StackRevision } from '../../gen/tallship/v1/StackRevision.ts';
import { label } from '../labels/table.ts';

/** Whether a user cancelled a move, a restore, a promotion or a backup run. */
export function wasCancelled({ isCancelled, error }: { isCancelled?: boolean; error: string }): boolean {
  return isCancelled ?? ['it was cancelled', 'the move was cancelled'].includes(error);
}

export function hadRouteDown({ hasRouteDown, error }: Pick<StackRevision, 'hasRouteDown' | 'error'>): boolean {
  return hasRouteDown ?? error === 'a domain was down or unchecked after the deploy';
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
