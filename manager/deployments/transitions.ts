/** Writes a deployment's kind, phase and outcome, together with the released fields that repeat them. These are pure functions. */
import type { DeploymentError } from '../../proto/gen/tallship/v1/DeploymentError.ts';
import type { DeploymentKind } from '../../proto/gen/tallship/v1/DeploymentKind.ts';
import type { DeploymentPhase } from '../../proto/gen/tallship/v1/DeploymentPhase.ts';
import type { DeploymentState } from '../../proto/gen/tallship/v1/DeploymentState.ts';
import type { DeploymentStatus } from '../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { WayBack } from '../../proto/gen/tallship/v1/WayBack.ts';
import { deploymentFaultOf } from '../../proto/model/health/recorded-faults.ts';
import type { Deployment } from '../../proto/model/index.ts';
import { kindOf, outcomeOf, phaseOf } from '../../proto/model/stacks/deployment.ts';

const states: Record<DeploymentPhase, DeploymentState> = {
  PHASE_APPLYING: 'DEPLOYMENT_RUNNING',
  PHASE_RECOVERING: 'DEPLOYMENT_RUNNING',
  PHASE_ROLLING_BACK: 'DEPLOYMENT_RUNNING',
  PHASE_SUCCEEDED: 'DEPLOYMENT_SUCCEEDED',
  PHASE_FAILED: 'DEPLOYMENT_FAILED',
  PHASE_SUPERSEDED: 'DEPLOYMENT_SUPERSEDED',
  PHASE_INTERRUPTED: 'DEPLOYMENT_SUPERSEDED',
  PHASE_ROLLED_BACK: 'DEPLOYMENT_SUCCEEDED',
  PHASE_ROLLBACK_FAILED: 'DEPLOYMENT_FAILED',
  PHASE_ROLLBACK_SUPERSEDED: 'DEPLOYMENT_SUPERSEDED',
};

/** How the steps of a running deployment have ended. */
export type Ending = 'done' | 'failed' | 'superseded' | 'interrupted';

const afterApplying: Record<Ending, DeploymentPhase> = {
  done: 'PHASE_SUCCEEDED',
  failed: 'PHASE_FAILED',
  superseded: 'PHASE_SUPERSEDED',
  interrupted: 'PHASE_INTERRUPTED',
};

const afterRollingBack: Record<Ending, DeploymentPhase> = {
  done: 'PHASE_ROLLED_BACK',
  failed: 'PHASE_ROLLBACK_FAILED',
  superseded: 'PHASE_ROLLBACK_SUPERSEDED',
  interrupted: 'PHASE_ROLLBACK_SUPERSEDED',
};

/** The fields of a new deployment that say what it is. */
export function ofKind(kind: DeploymentKind): {
  readonly recorded: string;
  readonly status: Pick<DeploymentStatus, 'kind' | 'phase' | 'isRemoval'>;
} {
  return {
    recorded: kind === 'KIND_LIFECYCLE' || kind === 'KIND_REMOVAL' ? 'exempt' : '',
    status: { kind, phase: 'PHASE_APPLYING', ...(kind === 'KIND_REMOVAL' && { isRemoval: true }) },
  };
}

/** A deployment that began before an upgrade was finished gets its kind and its outcome here too. */
function inPhase(deployment: Deployment, phase: DeploymentPhase): DeploymentStatus {
  const outcome = outcomeOf(deployment);
  return { ...deployment.status, kind: kindOf(deployment), phase, state: states[phase], ...(outcome && { outcome }) };
}

export function recovering(deployment: Deployment): DeploymentStatus {
  return inPhase(deployment, 'PHASE_RECOVERING');
}

/** The rollback takes the plain way back, so that the outcome no longer offers it. */
export function rollingBack(deployment: Deployment, revision: number): DeploymentStatus {
  const { outcome, ...status } = inPhase(deployment, 'PHASE_ROLLING_BACK');
  return {
    ...status,
    rollback: { revision, restored: false, plan: [] },
    ...(outcome && { outcome: { ...outcome, wayBack: { ...outcome.wayBack, revision: 0 } } }),
  };
}

export function ended(deployment: Deployment, ending: Ending): DeploymentStatus {
  const phase = phaseOf(deployment);
  if (phase === 'PHASE_RECOVERING' && ending === 'done') return inPhase(deployment, 'PHASE_FAILED');
  return inPhase(deployment, (phase === 'PHASE_ROLLING_BACK' ? afterRollingBack : afterApplying)[ending]);
}

/** Makes `error` the deployment's outcome. The way back from a failed rollback is to repeat it. */
export function withFailure(deployment: Deployment, error: DeploymentError): DeploymentStatus {
  const { status, blamedServices } = deployment;
  const { rollback } = status;
  const { checkpointRevision = 0 } = { ...outcomeOf(deployment)?.wayBack };
  const outcome = {
    fault: deploymentFaultOf(error),
    code: error.code,
    service: error.serviceName || (blamedServices[0] ?? ''),
    taskId: error.taskId,
    wayBack: { revision: rollback?.revision ?? 0, checkpointRevision },
  };
  const released = rollback === undefined ? { error } : { rollback: { ...rollback, error } };
  return { ...inPhase(deployment, phaseOf(deployment)), ...released, outcome };
}

/** Adds a way back to the outcome of a deployment that has failed. */
export function withWayBack(deployment: Deployment, wayBack: Partial<WayBack>): DeploymentStatus {
  const { revision, checkpointRevision } = wayBack;
  const outcome = outcomeOf(deployment);
  return {
    ...deployment.status,
    ...(outcome && { outcome: { ...outcome, wayBack: { ...outcome.wayBack, ...wayBack } } }),
    ...(revision !== undefined && { workingRevision: revision }),
    ...(checkpointRevision !== undefined && { checkpointRevision }),
  };
}
