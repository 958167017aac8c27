/** Ends a deployment in favor of a later one, or of another client's change. */
import type { Revision } from '../../proto/gen/tallship/v1/Revision.ts';
import { isRollback } from '../../proto/model/stacks/deployment.ts';
import { sinceVersion5 } from '../store/index.ts';
import { needsOwnRevision } from './data/replaced.ts';
import type { DeploymentDraft } from './draft.ts';
import { errorOf } from './plan.ts';
import { record } from './record.ts';
import { assess } from './waits/progress.ts';
import { isRunningCheck } from './waits/wait-steps.ts';

/**
 * Ends this deployment in favor of a later one. If the specs that it has written so far are recorded as a revision, returns the new
 * history.
 */
export function supersede(
  draft: DeploymentDraft,
  message: string,
  isStackRecorded: boolean,
  keep: number,
): Revision[] | undefined {
  const { recorded, steps } = draft.deployment;
  const isDown = assess(draft.tx.view, { ...draft.deployment, steps: steps.filter(isRunningCheck) }).length > 0;
  const isWriting =
    recorded === '' || steps.some(({ action, status }) => action === 'STEP_RECORD' && status === 'unverified');
  const history =
    isWriting && !isStackRecorded ? record(draft, 'unverified', errorOf('conflict', message), keep) : undefined;
  // A deployment that was already judged healthy counts as a success, because only the removal of leftovers remained.
  if (recorded === 'healthy' && !isDown) draft.end('done');
  else abandon(draft, message);
  return history;
}

/**
 * Ends the deployment because another client has changed or removed the service `name`. The revision gets the specs that the deployment
 * has left, so that the other client's change is recorded apart from it, as `untracked`.
 */
export function giveWay(draft: DeploymentDraft, name: string, message: string): void {
  const { recorded, services, startVersion, options, status } = draft.deployment;
  const isGone = draft.tx.view.lookup('SERVICE', 'stack', status.stack).every(({ removing }) => removing);
  if (isGone || (recorded !== '' && recorded !== 'unverified')) return abandon(draft, message);
  const hasWritten =
    needsOwnRevision(draft.deployment) || services.some(({ specVersion }) => specVersion > startVersion);
  const ownSpecs = services.map(({ spec }) => spec);
  if (hasWritten || recorded === 'unverified') record(draft, 'unverified', errorOf('conflict', message), 0, ownSpecs);
  if (isRollback(draft.deployment)) return abandon(draft, message);
  if (!hasWritten)
    return abandon(draft, `${message}; the deploy was cancelled before it changed a service; deploy again`);
  draft.set(sinceVersion5(draft.tx.view, { blamedServices: unreached(draft) }));
  const outcome = `the deploy was cancelled${options.rollbackOnFailure ? ' and not rolled back' : ''}`;
  const text = `${message}; ${outcome}, so the stack may be partly updated`;
  draft.setError({ ...errorOf('conflict', text), serviceName: name });
  draft.end('interrupted');
}

/** The names of the services that the remaining steps would have changed, started or removed. */
function unreached(draft: DeploymentDraft): string[] {
  const { steps, status } = draft.deployment;
  const names = steps.flatMap(({ action, services, ids }) =>
    action === 'STEP_PRUNE'
      ? ids.map((id) => draft.tx.view.get('SERVICE', id)?.spec.name)
      : services.map(({ name }) => name),
  );
  return status.changes.flatMap(({ kind, name }) => (kind === 'service' && names.includes(name) ? name : []));
}

/** Ends the deployment as superseded. Nothing is rolled back, because that would also undo the change that superseded it. */
function abandon(draft: DeploymentDraft, message: string): void {
  draft.setError(errorOf('conflict', message));
  draft.end('superseded');
}
