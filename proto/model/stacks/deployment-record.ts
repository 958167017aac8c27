import type { DeploymentOutcome } from '../../gen/tallship/v1/DeploymentOutcome.ts';
import type { DeploymentStatus } from '../../gen/tallship/v1/DeploymentStatus.ts';
import type { Fault } from '../health/faults/fault.ts';

/** A stored deployment, or only the status that a client has of it. */
export interface DeploymentRecord {
  readonly status: DeploymentStatus;
  readonly recorded?: string;
  readonly blamedServices?: readonly string[];
}

export interface Outcome extends DeploymentOutcome {
  readonly fault: Fault;
}
