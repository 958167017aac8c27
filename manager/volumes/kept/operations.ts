/** Identifies the operations that leave copies behind. */
import { hash } from 'node:crypto';
import type { KeptCause } from '../../../proto/gen/tallship/v1/KeptCause.ts';
import type { KeptOperation } from '../../../proto/gen/tallship/v1/KeptOperation.ts';
import type { Deployment, Service } from '../../../proto/model/index.ts';
import { isRollback, kindOf } from '../../../proto/model/stacks/deployment.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { Transaction, View } from '../../store/index.ts';

/** An operation that takes one transaction, and so has no ID of its own. `subject` tells it from others on the same state of the store. */
export function operationOf({ view }: Transaction, cause: KeptCause, subject = ''): KeptOperation {
  return { id: hash('sha256', `${view.version} ${cause} ${subject}`).slice(0, 25), cause };
}

/** The ID of a deployment as an operation on data. The restore that replaces data for the deployment has the same ID. */
export function operationIdOf({ id, requestId }: Deployment): string {
  return hash('sha256', `${id} ${requestId}`).slice(0, 25);
}

export function operationOfDeployment(view: View, deployment: Deployment): KeptOperation {
  const { status, steps, targetRevision } = deployment;
  const common = { id: operationIdOf(deployment), stack: status.stack };
  if (isRollback(deployment)) return { ...common, cause: 'CAUSE_ROLLBACK', targetRevision };
  if (kindOf(deployment) === 'KIND_REMOVAL') return { ...common, cause: 'CAUSE_REMOVAL' };
  // A step that has run is no longer stored, but its restore is.
  const items =
    view.get('RESTORE', common.id)?.status.items ?? steps.flatMap(({ dataChange }) => dataChange?.items ?? []);
  const isUpgrade = items.some(({ origin }) => origin === 'ORIGIN_UPGRADE');
  return { ...common, cause: isUpgrade ? 'CAUSE_UPGRADE' : 'CAUSE_DEPLOY' };
}

/** The operation that is bringing a service's tasks up to date with its spec. */
export function operationOfRollout(view: View, { id, spec, specVersion }: Service): KeptOperation {
  const deployment = view.lookup('DEPLOYMENT', 'running').findLast(({ status }) => status.stack === stackOf(spec));
  if (deployment !== undefined) return operationOfDeployment(view, deployment);
  return { id: hash('sha256', `${id} ${specVersion}`).slice(0, 25), cause: 'CAUSE_UPDATE' };
}
