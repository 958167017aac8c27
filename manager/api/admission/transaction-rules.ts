import type { Service } from '../../../proto/model/index.ts';
import type { Remainder } from '../../deployments/index.ts';
import { isolationErrors } from '../../previews/index.ts';
import { claimRoutes } from '../../routes/index.ts';
import type { Transaction } from '../../store/index.ts';
import { DataPreview } from '../../volumes/index.ts';
import { applyMountLabels } from '../../volumes/settings/index.ts';
import { policyErrors } from '../network/network-policy.ts';
import { refuse } from '../objects/object-change.ts';
import { collisionErrors } from '../rights/name-collisions.ts';
import { baselineOf, isScaleDown } from './stored-mistakes.ts';

/**
 * Enforces the rules for each transaction, and stores the claims and volume labels that go with the specs. `written` are the services in
 * their state at the end of the transaction. The rules for shared data compare them with the other services as the `remainder` leaves
 * those, so that the order of a deploy's steps does not decide whether it is accepted.
 */
export function admitTransaction(
  tx: Transaction,
  written: readonly Service[],
  isRollback: boolean,
  remainder: Remainder,
): void {
  const { view } = tx;
  const kept = written.filter(({ removing }) => !removing);
  const specs = kept.map(({ spec }) => spec);
  const removed = written.filter(({ removing }) => removing).map(({ spec }) => spec.name);
  // A stored breach of a preview's isolation is not excused, because a new spec could make use of it.
  const isolated = kept.filter(({ id, spec }) => !isScaleDown(spec, view.get('SERVICE', id)?.spec));
  refuse(isolationErrors(tx, isolated));
  refuse(collisionErrors(tx, written));
  refuse(claimRoutes(tx, written));
  refuse(policyErrors(tx, written));
  refuse(new DataPreview(view, specs, remainder.specs).errors([...removed, ...remainder.removed]));
  const baseline = kept.flatMap(({ id, spec }) => {
    const stored = view.get('SERVICE', id);
    return stored === undefined ? [] : { ...stored, spec: baselineOf(stored.spec, spec) };
  });
  refuse(applyMountLabels(tx, written, { isRollback, baseline, remainder }));
}
