/** Applies the `failure_action` of single services when a deploy fails. */
import type { DeploymentError } from '../../../proto/gen/tallship/v1/DeploymentError.ts';
import { deploymentFaultOf } from '../../../proto/model/health/recorded-faults.ts';
import { isRolledBack } from '../../../proto/model/services/convergence.ts';
import { isRelease, isRollback } from '../../../proto/model/stacks/deployment.ts';
import { protectionLostBy } from '../../orchestrator/index.ts';
import { rollBack } from '../../orchestrator/index.ts';
import { describeVolumeRollback, restoreMountLabels } from '../../volumes/settings/index.ts';
import { rollsStackBack } from './way-back.ts';
import type { DeploymentDraft } from '../draft.ts';

/** Applies the `failure_action` of a service whose new tasks have crashed after the orchestrator had completed its update. */
export function failCompletedUpdate(draft: DeploymentDraft, id: string, error: DeploymentError): void {
  const { startVersion, recorded } = draft.deployment;
  const service = draft.tx.get('SERVICE', id);
  if (service?.update.state !== 'UPDATE_COMPLETED' || service.specVersion <= startVersion) return;
  // Once the revision is recorded as healthy, the services that the old version needs may be gone.
  if (recorded === 'healthy' || !isRelease(draft.deployment) || isRollback(draft.deployment)) return;
  const { failureAction } = service.spec.update;
  if (failureAction === 'FAILURE_ROLLBACK') return followFailureAction(draft, id, error);
  if (failureAction === 'FAILURE_CONTINUE' || rollsStackBack(draft.tx.view, draft.deployment)) return;
  const { succeeded: _succeeded, ...update } = service.update;
  const paused = { message: `update paused: ${error.message}`, fault: deploymentFaultOf(error) };
  draft.tx.patch('SERVICE', id, { update: { ...update, ...paused, state: 'UPDATE_PAUSED', completedAtMs: 0 } });
}

/**
 * Rolls back one failed service whose `failure_action` is rollback, because the orchestrator does so only for new tasks that run beside
 * old ones. Does nothing if the whole stack will be rolled back.
 */
export function followFailureAction(draft: DeploymentDraft, id: string, error: DeploymentError): void {
  const { status, startVersion } = draft.deployment;
  const service = draft.tx.get('SERVICE', id);
  if (service?.spec.update.failureAction !== 'FAILURE_ROLLBACK' || service.specVersion <= startVersion) return;
  if (rollsStackBack(draft.tx.view, draft.deployment) || isRollback(draft.deployment)) return;
  const update = {
    state: 'ROLLING_BACK',
    message: `update failed, rolling back: ${error.message}`,
    failure: error.message,
    fault: deploymentFaultOf(error),
    startedAtMs: 0,
    completedAtMs: 0,
    specVersion: 0,
  } as const;
  const losses = rollBack(draft.tx, service, update, draft.tx.nowMs, restoreMountLabels);
  if (draft.tx.get('SERVICE', id)?.update.state === 'ROLLING_BACK')
    draft.warn([
      `service ${service.spec.name} is being rolled back, because its failure_action is rollback; ` +
        `to see how the rollback ends, run: tsctl stack status ${status.stack}`,
      ...losses,
    ]);
}

/**
 * Names the protection that the services lose by their own rollbacks, except those that the error has `reported`. A service that is still
 * updating may roll back after the deployment has ended, when no client is left to print the loss.
 */
export function warnOfRollbacks(draft: DeploymentDraft, reported: readonly string[]): void {
  const { services, failedServices } = draft.deployment;
  const { view } = draft.tx;
  for (const { id, name, specVersion } of services) {
    const service = view.get('SERVICE', id);
    if (service === undefined || [...reported, ...failedServices].includes(name)) continue;
    const { spec, previousSpec = spec, update } = service;
    if (update.failure !== undefined && isRolledBack(service, specVersion))
      draft.warn([`the update of ${name} failed too, and was rolled back (${update.failure})`]);
    const isUpdating = update.state === 'UPDATING' && spec.update.failureAction === 'FAILURE_ROLLBACK';
    if (!isUpdating || rollsStackBack(view, draft.deployment)) continue;
    const losses = [
      ...protectionLostBy(view, service, previousSpec),
      ...describeVolumeRollback(view, [{ ...service, spec: previousSpec }]),
    ];
    if (losses.length > 0)
      draft.warn([`${name} is still updating, and rolls back if that fails; with the rollback, ${losses.join('; ')}`]);
  }
}
