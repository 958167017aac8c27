import { withReplicas } from '../../proto/model/kept-scale.ts';
import type { Service } from '../../proto/model/index.ts';
import type { Transaction } from '../store/index.ts';
import { hasWorked } from './working-spec.ts';

/**
 * Sets the replica count without making a new spec, so the rollback target, the stack's history and an update under way are not
 * affected. The rollback target gets the count too, so that a rollback keeps it. Needs format version 3.
 */
export function scaleService(tx: Transaction, service: Service, replicas: number): void {
  const { id, version, previousSpec, update, declaredReplicas = service.spec.replicas } = service;
  const spec = { ...service.spec, replicas };
  // The tasks that show it may be about to go, or be joined by others that have yet to start.
  const isProven =
    previousSpec !== undefined &&
    ['UPDATE_NONE', 'UPDATE_COMPLETED'].includes(update.state) &&
    hasWorked(tx.view, service, tx.nowMs);
  const isCompleted = update.state.endsWith('_COMPLETED');
  tx.patch('SERVICE', id, {
    update: { ...update, ...(isProven && { succeeded: true }), ...(isCompleted && { scaledSince: true }) },
    spec,
    scaledVersion: version + 1,
    ...(previousSpec && { previousSpec: withReplicas(previousSpec, spec) }),
  });
  declareReplicas(tx, id, declaredReplicas);
}

/** Sets the count that the stack's revisions record for a service. The default is the count that it has. */
export function declareReplicas(tx: Transaction, id: string, count?: number): void {
  const stored = tx.get('SERVICE', id);
  if (stored === undefined) return;
  const { declaredReplicas: before, ...service } = stored;
  const declaredReplicas = count === service.spec.replicas ? undefined : count;
  if (declaredReplicas !== before)
    tx.update('SERVICE', { ...service, ...(declaredReplicas !== undefined && { declaredReplicas }) });
}
