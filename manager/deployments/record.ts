/** Records the revision that a deployment has written, and what its visitors have shown of it. */
import type { DeploymentError } from '../../proto/gen/tallship/v1/DeploymentError.ts';
import type { DeploymentStep, DeploymentStepInput } from '../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { Revision } from '../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isAutomaticRollback, isRollback } from '../../proto/model/stacks/deployment.ts';
import { acceptRelease } from '../orchestrator/index.ts';
import { clusterVersion } from '../store/index.ts';
import { needsOwnRevision } from './data/replaced.ts';
import type { DeploymentDraft } from './draft.ts';
import { changesOfStep } from './steps.ts';
import { lastWorkingOf } from './stored/stored-stack.ts';
import { isRunningCheck } from './waits/wait-steps.ts';

export const routesUnproven = { kind: 'routes-unproven', params: {} } as const;

export function performRecord(draft: DeploymentDraft, step: DeploymentStep): void {
  if (step.status === 'healthy') acceptRelease(draft.tx, draft.deployment.status.stack, step.ids);
  if (step.status === 'healthy' && !draft.deployment.hasRouteDown)
    setRejected(
      draft,
      draft.deployment.services.map(({ id }) => id),
      false,
    );
  record(draft, step.status);
}

export function record(
  draft: DeploymentDraft,
  status: string,
  error?: DeploymentError,
  keep = 0,
  ownSpecs: readonly ServiceSpec[] = [],
): Revision[] {
  const { targetRevision: restored, optionalServices, options, recorded, steps, status: own } = draft.deployment;
  const isAutomatic = isAutomaticRollback(draft.deployment);
  const isUnproven = status === 'healthy' && (draft.deployment.hasRouteDown || isRestoredUnseen(draft));
  const awaitsUnchanged = status === 'healthy' && !isUnproven && steps.some(isRunningCheck);
  const request = {
    stack: own.stack,
    action: isRollback(draft.deployment) ? 'rollback' : 'deploy',
    // An automatic rollback gets no message, because the user's message describes the failed deploy.
    message: isAutomatic ? '' : options.message,
    status: awaitsUnchanged || isUnproven ? 'unverified' : status,
    error: error?.message ?? '',
    restored,
    optionalServices,
    keep: keep || lastWorkingOf(draft.tx.view.lookup('REVISION', 'stack', own.stack))?.summary.revision || 0,
  };
  const history = draft.writer.record(draft.tx, request, own.actor, {
    awaitsUnchanged,
    ownSpecs,
    fault: status !== 'failed' && draft.deployment.hasRouteDown ? routesUnproven : error?.fault,
    // An automatic rollback begins long after its deployment.
    ...(!isAutomatic && { startedAtMs: draft.deployment.createdAtMs }),
    amends: recorded === 'unverified' ? own.revision : 0,
    hasNewData: needsOwnRevision(draft.deployment),
    isEarly:
      own.changes.length > 0 &&
      steps[0]?.action === 'STEP_RECORD' &&
      steps.some((step) => step.action === 'STEP_APPLY' && changesOfStep(draft.tx.view, own.stack, step).length > 0),
  });
  draft.set({ recorded: status });
  // Stop tracking the services once the revision is healthy, so that later changes to them do not alter the outcome.
  if (status === 'healthy') draft.set({ services: [] });
  draft.setStatus({ revision: history.at(-1)?.summary.revision ?? 0 });
  return history;
}

/** Whether a rollback has left some of its services stopped. Even a revision that has worked may fail on the present data. */
function isRestoredUnseen({ tx: { view }, deployment: { status, targetRevision } }: DeploymentDraft): boolean {
  const target = view.get('REVISION', `${status.stack}/${targetRevision}`);
  return target?.services.some(({ name }) => view.byName('SERVICE', name)?.stopped === true) === true;
}

/** Records whether the services' specs have failed their visitors, which keeps such a spec from becoming a service's rollback target. */
export function setRejected(draft: DeploymentDraft, ids: readonly string[], isRejected: boolean): void {
  if (clusterVersion(draft.tx.view) < 5) return;
  for (const service of ids.flatMap((id) => draft.tx.get('SERVICE', id) ?? [])) {
    const { isRejected: wasRejected = false, ...update } = service.update;
    if (wasRejected !== isRejected)
      draft.tx.patch('SERVICE', service.id, { update: { ...update, ...(isRejected && { isRejected }) } });
  }
}

export function recordStep(status: 'healthy' | 'unverified'): DeploymentStepInput {
  return { action: 'STEP_RECORD', status };
}
