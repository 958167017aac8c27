/** Derives the kind, the phase and the outcome of a deployment that was stored or sent without them, before format version 6. */
import type { DeploymentKind } from '../../gen/tallship/v1/DeploymentKind.ts';
import type { DeploymentPhase } from '../../gen/tallship/v1/DeploymentPhase.ts';
import type { DeploymentStatus } from '../../gen/tallship/v1/DeploymentStatus.ts';
import { deploymentFaultOf } from '../health/recorded-faults.ts';
import type { DeploymentRecord, Outcome } from '../stacks/deployment-record.ts';

/** A client, which has only the status, cannot tell a stop, start or restart from a deploy. */
export function legacyKind({ status, recorded }: DeploymentRecord): DeploymentKind {
  if (status.isRemoval === true) return 'KIND_REMOVAL';
  if (recorded === 'exempt') return 'KIND_LIFECYCLE';
  return status.rollback !== undefined && status.error === undefined ? 'KIND_ROLLBACK' : 'KIND_DEPLOY';
}

export function legacyPhase({ state, error, rollback }: DeploymentStatus): DeploymentPhase {
  switch (state) {
    case 'DEPLOYMENT_RUNNING':
      return rollback ? 'PHASE_ROLLING_BACK' : error ? 'PHASE_RECOVERING' : 'PHASE_APPLYING';
    case 'DEPLOYMENT_SUCCEEDED':
      return rollback ? 'PHASE_ROLLED_BACK' : 'PHASE_SUCCEEDED';
    case 'DEPLOYMENT_FAILED':
      return rollback ? 'PHASE_ROLLBACK_FAILED' : 'PHASE_FAILED';
    case 'DEPLOYMENT_SUPERSEDED':
      return rollback ? 'PHASE_ROLLBACK_SUPERSEDED' : error?.serviceName ? 'PHASE_INTERRUPTED' : 'PHASE_SUPERSEDED';
  }
}

export function legacyOutcome({ status, blamedServices = [] }: DeploymentRecord): Outcome | undefined {
  const { rollback, workingRevision, checkpointRevision = 0 } = status;
  const error = rollback?.error ?? status.error;
  if (error === undefined) return undefined;
  const revision = rollback === undefined ? workingRevision : rollback.error === undefined ? 0 : rollback.revision;
  return {
    fault: deploymentFaultOf(error),
    code: error.code,
    service: error.serviceName || (blamedServices[0] ?? ''),
    taskId: error.taskId,
    wayBack: { revision, checkpointRevision },
  };
}
