import { keepsScale, withReplicas } from '../../proto/model/stacks/kept-scale.ts';
import { optionsOf, type Service } from '../../proto/model/index.ts';
import type { Transaction } from '../store/index.ts';
import { hasWorked, rollbackTarget } from './updates/working-spec.ts';

/**
 * Sets a service's replica count without creating a new spec version, so an update in progress is not affected. Requires format version 3.
 * With Swarm's behaviour, the next rollback undoes the scaling. If the service has Compose's behaviour or keeps its scale, its rollback
 * target gets the new count too, and its stack's history ignores the change.
 */
export function scaleService(tx: Transaction, service: Service, replicas: number): void {
  const { id, version, previousSpec, update, declaredReplicas = service.spec.replicas } = service;
  const spec = { ...service.spec, replicas };
  // Record now that this spec works, because scaling may remove the tasks that prove it, or add tasks that have yet to start.
  const isProven =
    previousSpec !== undefined &&
    ['UPDATE_NONE', 'UPDATE_COMPLETED'].includes(update.state) &&
    hasWorked(tx.view, service, tx.nowMs);
  const isCompleted = update.state.endsWith('_COMPLETED');
  const isUndoable = !optionsOf(service).compose && !keepsScale(spec);
  const target = isUndoable
    ? rollbackTarget(tx.view, service, tx.nowMs)
    : previousSpec && withReplicas(previousSpec, spec);
  tx.patch('SERVICE', id, {
    update: { ...update, ...(isProven && { succeeded: true }), ...(isCompleted && { scaledSince: true }) },
    spec,
    scaledVersion: version + 1,
    ...(target && { previousSpec: target }),
  });
  declareReplicas(tx, id, isUndoable ? replicas : declaredReplicas);
}

/** Sets the replica count that the stack's revisions record for a service. Without `count`, they record the service's actual count. */
export function declareReplicas(tx: Transaction, id: string, count?: number): void {
  const stored = tx.get('SERVICE', id);
  if (stored === undefined) return;
  const { declaredReplicas: before, ...service } = stored;
  const declaredReplicas = count === service.spec.replicas ? undefined : count;
  if (declaredReplicas !== before)
    tx.update('SERVICE', { ...service, ...(declaredReplicas !== undefined && { declaredReplicas }) });
}
