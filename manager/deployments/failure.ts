/** Ends a deployment that has failed, or turns it into a rollback, which may fail in turn. */
import type { DeploymentError } from '../../proto/gen/tallship/v1/DeploymentError.ts';
import type { Revision } from '../../proto/gen/tallship/v1/Revision.ts';
import { describeRollbackHazard } from '../../proto/model/services/rollback-hazard.ts';
import { isRelease, phaseOf } from '../../proto/model/stacks/deployment.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { clusterVersion } from '../store/index.ts';
import { needsOwnRevision, versionConflictOf } from './data/replaced.ts';
import { lossOf, type RollbackTarget } from './data/revision-data.ts';
import { earlierFailureWarnings } from './data/revision-summary.ts';
import { copyConflictOf, mountWarningsOf } from './data/rollback-checks.ts';
import { unreadableDatabases } from './data/upgrade.ts';
import type { DeploymentDraft } from './draft.ts';
import { errorOf } from './plan.ts';
import { record } from './record.ts';
import { rollbackSteps } from './rollbacks/rollback-steps.ts';
import {
  hasUndoneItself,
  needsCheckpoint,
  upgradedDatabases,
  wantsStackRollback,
  warningsOfPlainRollback,
} from './rollbacks/way-back.ts';
import { performLifecycle } from './services/lifecycle.ts';
import { completeStep } from './steps.ts';
import { lastWorkingOf } from './stored/stored-stack.ts';
import { recovering, rollingBack, withWayBack } from './transitions.ts';
import { isRunningCheck } from './waits/wait-steps.ts';

/** Fails a deploy without a rollback for a fault that is older than the deploy, such as an unchanged dependency that is down. */
export function halt(draft: DeploymentDraft, error: DeploymentError): void {
  draft.setError(error);
  record(draft, 'unverified', error);
  draft.end('failed');
}

export function fail(draft: DeploymentDraft, error: DeploymentError, isUnchanged = false): void {
  const { options, recorded, status, steps, hasReplacedData = false } = draft.deployment;
  const { view } = draft.tx;
  const phase = phaseOf(draft.deployment);
  if (phase === 'PHASE_RECOVERING') {
    draft.warn([`the old version has not started again: ${error.message}`]);
    return draft.end('failed');
  }
  draft.setError(error);
  if (phase === 'PHASE_ROLLING_BACK')
    adviseCheckpoint(draft, view.get('REVISION', `${status.stack}/${status.rollback?.revision}`));
  else if (steps[0]?.action === 'STEP_CHECKPOINT' || steps.some(({ dataChange }) => dataChange !== undefined))
    return recover(draft);
  const isRecorded = recorded === 'healthy' || !isRelease(draft.deployment) || isRunningCheck(steps[0]);
  const hasSameSpecs = isUnchanged || status.rollback?.restored === false;
  if ((isRecorded || hasSameSpecs) && !needsOwnRevision(draft.deployment)) return draft.end('failed');
  const working = lastWorkingOf(record(draft, 'failed', error));
  if (phase === 'PHASE_ROLLING_BACK') return draft.end('failed');
  draft.warn(unreadableDatabases(view, status.stack).filter((one) => !status.warnings.includes(one)));
  const rollsBack = wantsStackRollback(draft.deployment);
  const upgraded = working === undefined || rollsBack || hasReplacedData ? [] : upgradedDatabases(view, working);
  draft.warn(upgraded.map(describeRollbackHazard));
  // The view lacks the rollbacks of this transaction, but a deploy directly after a revision has started from its specs.
  const isBackAt = (one: Revision): boolean =>
    hasUndoneItself(draft.tx, draft.deployment) &&
    (draft.deployment.status.revision === one.summary.revision + 1 || draft.writer.isCurrent(view, one));
  const isPlain = working !== undefined && upgraded.length === 0 && !hasReplacedData && !isBackAt(working);
  if (isPlain) draft.setStatus(withWayBack(draft.deployment, { revision: working.summary.revision }));
  if (options.rollbackOnFailure && hasReplacedData)
    draft.warn([`stack ${status.stack} is not rolled back, because that would discard the writes to its new data`]);
  adviseCheckpoint(draft, working);
  if (working !== undefined && (rollsBack || isBackAt(working)))
    draft.warn(warningsOfPlainRollback(view, draft.deployment, working));
  if (!rollsBack) return draft.end('failed');
  if (working !== undefined) return beginRollback(draft, working);
  draft.warn([`stack ${status.stack} is not rolled back, because it has no earlier revision that worked`]);
  draft.end('failed');
}

/** Replaces the remaining steps with those that restore `target`. Ends as failed if they would be refused. */
export function beginRollback(draft: DeploymentDraft, target: RollbackTarget, { withData = false } = {}): void {
  const { view, nowMs } = draft.tx;
  const { revision } = target.summary;
  const unverified = draft.writer.unverified(view, target.stack, nowMs);
  const { detach } = draft.deployment.options;
  const { steps, optionalServices, dataPlan } = rollbackSteps(view, target, { detach, unverified, withData });
  draft.set({
    steps: [...steps],
    stepStartedAtMs: nowMs,
    startVersion: view.version,
    services: [],
    optionalServices: [...optionalServices],
    failedServices: [],
    recorded: '',
    targetRevision: revision,
    ...(withData && clusterVersion(view) >= 6 && { isWithData: true }),
    onlySources: [...(target.onlySources ?? [])],
    hasRouteDown: false,
  });
  draft.setStatus(rollingBack(draft.deployment, revision));
  draft.warn(dataPlan.warnings);
  try {
    const conflict = versionConflictOf(view, target, withData) ?? copyConflictOf(view, target, withData);
    if (conflict !== undefined) throw conflict;
    draft.warn(draft.writer.checkRollback(view, target, steps));
    draft.warn(mountWarningsOf(view, target, withData));
  } catch (error) {
    if (!(error instanceof AppError)) throw error;
    fail(draft, errorOf(error.code, error.message, error.mentions));
  }
}

function adviseCheckpoint(draft: DeploymentDraft, target: Revision | undefined): void {
  if (target === undefined) return;
  const loss = lossOf(draft.tx.view, target);
  if (loss !== undefined)
    draft.warn([`the checkpoint of revision ${target.summary.revision} cannot be restored: ${loss}`]);
  if (!needsCheckpoint(draft.tx.view, draft.deployment, target)) return;
  draft.setStatus(withWayBack(draft.deployment, { checkpointRevision: target.summary.revision }));
  draft.warn(earlierFailureWarnings(draft.tx.view, target));
}

/** Ends a deploy that has failed before it wrote a spec. It first waits until the services that it has stopped run again. */
function recover(draft: DeploymentDraft): void {
  const { pausedIds } = draft.deployment;
  const services = performLifecycle(draft.tx, completeStep({ action: 'STEP_START', ids: pausedIds }));
  if (services.length === 0) return draft.end('failed');
  draft.expect(services);
  const wait = completeStep({ action: 'STEP_WAIT', conditions: services.map(({ spec: { name } }) => ({ name })) });
  draft.set({ steps: [wait], stepStartedAtMs: draft.tx.nowMs, status: recovering(draft.deployment) });
}
