/** Reads a deployment's kind, phase and outcome, and formats the outcome. `manager/deployments/transitions.ts` writes them. */
import type { DeploymentKind } from '../../gen/tallship/v1/DeploymentKind.ts';
import type { DeploymentPhase } from '../../gen/tallship/v1/DeploymentPhase.ts';
import { knownFault } from '../health/faults/fault.ts';
import { legacyKind, legacyOutcome, legacyPhase } from '../legacy/deployment-status.ts';
import type { DeploymentRecord, Outcome } from './deployment-record.ts';

export type { DeploymentRecord, Outcome };

export function kindOf(deployment: DeploymentRecord): DeploymentKind {
  return deployment.status.kind ?? legacyKind(deployment);
}

export function phaseOf({ status }: DeploymentRecord): DeploymentPhase {
  return status.phase ?? legacyPhase(status);
}

/** Undefined unless the deployment has failed or was cancelled. */
export function outcomeOf(deployment: DeploymentRecord): Outcome | undefined {
  const { outcome } = deployment.status;
  const fault = knownFault(outcome?.fault);
  return outcome && fault ? { ...outcome, fault } : legacyOutcome(deployment);
}

/** Whether a deployment is a deploy or a rollback. Only those write specs and record a revision. */
export function isRelease(deployment: DeploymentRecord): boolean {
  return ['KIND_DEPLOY', 'KIND_ROLLBACK'].includes(kindOf(deployment));
}

/** Whether a rollback has begun, at a client's request or after the deploy failed. */
export function isRollback(deployment: DeploymentRecord): boolean {
  return ['PHASE_ROLLING_BACK', 'PHASE_ROLLED_BACK'].includes(phaseOf(deployment)) || isFailedRollback(deployment);
}

export function isAutomaticRollback(deployment: DeploymentRecord): boolean {
  return kindOf(deployment) === 'KIND_DEPLOY' && isRollback(deployment);
}

/** Whether a rollback has ended before the stack was back. */
export function isFailedRollback(deployment: DeploymentRecord): boolean {
  return ['PHASE_ROLLBACK_FAILED', 'PHASE_ROLLBACK_SUPERSEDED'].includes(phaseOf(deployment));
}

/** Whether a deploy has failed, and its own rollback is under way or has succeeded. */
export function isUndone(deployment: DeploymentRecord): boolean {
  return isAutomaticRollback(deployment) && !isFailedRollback(deployment);
}

export interface OutcomeText {
  /** The heading of an entry in the status. */
  readonly title: string;
  /** The error with which a waiting command ends. */
  readonly message: string;
  /** Why the deploy failed, if `message` describes the rollback that followed. */
  readonly deployCause?: string;
}

/** Formats the outcome of a deployment that has one. A fault's sentence is stored beside it, in the `message` of its error. */
export function describeOutcome(deployment: DeploymentRecord): OutcomeText {
  const { stack, error, rollback } = deployment.status;
  const [cause, rollbackCause] = [error?.message ?? '', rollback?.error?.message ?? ''];
  if (kindOf(deployment) === 'KIND_ROLLBACK')
    return { title: `the rollback of stack ${stack} failed`, message: rollbackCause };
  if (phaseOf(deployment) === 'PHASE_INTERRUPTED')
    return { title: `the deploy of stack ${stack} was cancelled and left it partly updated`, message: cause };
  const title = `the deploy of stack ${stack} failed`;
  if (!isRollback(deployment)) return { title, message: cause };
  if (isFailedRollback(deployment)) {
    const message = `the rollback to revision ${rollback?.revision} failed too: ${rollbackCause}`;
    return { title, message, deployCause: cause };
  }
  const message = `the deploy failed; stack ${stack} was rolled back to revision ${rollback?.revision}`;
  return { title: `${title} and was rolled back`, message, deployCause: cause };
}

export function describeDeployCause(deployCause: string): string {
  return `cause of the failed deploy: ${deployCause}`;
}
