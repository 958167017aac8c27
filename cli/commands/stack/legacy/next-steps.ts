import { tsctl } from '../../../../proto/base/text/command-line.ts';
import type { DeploymentStatus } from '../../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import { deploymentFaultOf } from '../../../../proto/model/health/recorded-faults.ts';

/** The steps after a failed deployment, for a leader before format version 6, which sends none. */
export function legacyNextSteps(status: DeploymentStatus, { isOutdated = false } = {}): string[] {
  const { stack, state, rollback, workingRevision, checkpointRevision } = status;
  // A rollback would undo another client's change.
  if (isOutdated || state === 'DEPLOYMENT_SUPERSEDED') return [];
  const withData =
    checkpointRevision === undefined
      ? undefined
      : `to return to revision ${checkpointRevision} with its data and set the later writes aside, run: ${tsctl('stack', 'rollback', '--with-data', stack, String(checkpointRevision))}`;
  if (rollback?.error !== undefined) {
    const { params } = deploymentFaultOf(rollback.error);
    const isOfPull = 'cause' in params && params.cause === 'pull-failed';
    return [withData === undefined || isOfPull ? retryAdvice(stack, rollback.revision) : withData];
  }
  if (rollback !== undefined) return [];
  const lead = withData === undefined ? 'to roll back' : 'if the old version can read the present data';
  const undo = `${lead}, run: ${tsctl('stack', 'rollback', stack, String(workingRevision))}`;
  return [withData ?? [], workingRevision === 0 ? [] : undo].flat();
}

/** The next step after a failed rollback. It names the revision, because a rollback without one would undo the failed rollback. */
export function retryAdvice(stack: string, revision: number): string {
  return `to retry the rollback, run: ${tsctl('stack', 'rollback', stack, String(revision))}`;
}
