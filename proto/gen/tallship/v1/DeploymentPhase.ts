// @ts-nocheck
// Original file: deployments.proto

/**
 * How far a deployment has come. The first three phases are those of a running deployment.
 */
export const DeploymentPhase = {
  PHASE_APPLYING: 'PHASE_APPLYING',
  /**
   * The deploy has failed before it wrote a spec, and waits for the services that it had stopped to run again.
   */
  PHASE_RECOVERING: 'PHASE_RECOVERING',
  /**
   * A requested rollback begins in this phase. A deploy enters it after a failure, with `rollback_on_failure`.
   */
  PHASE_ROLLING_BACK: 'PHASE_ROLLING_BACK',
  PHASE_SUCCEEDED: 'PHASE_SUCCEEDED',
  PHASE_FAILED: 'PHASE_FAILED',
  PHASE_SUPERSEDED: 'PHASE_SUPERSEDED',
  /**
   * Another client's change to a service has ended a deploy that had already changed the stack.
   */
  PHASE_INTERRUPTED: 'PHASE_INTERRUPTED',
  PHASE_ROLLED_BACK: 'PHASE_ROLLED_BACK',
  PHASE_ROLLBACK_FAILED: 'PHASE_ROLLBACK_FAILED',
  PHASE_ROLLBACK_SUPERSEDED: 'PHASE_ROLLBACK_SUPERSEDED',
} as const;

/**
 * How far a deployment has come. The first three phases are those of a running deployment.
 */
export type DeploymentPhaseInput =
  | 'PHASE_APPLYING'
  | 0
  /**
   * The deploy has failed before it wrote a spec, and waits for the services that it had stopped to run again.
   */
  | 'PHASE_RECOVERING'
  | 1
  /**
   * A requested rollback begins in this phase. A deploy enters it after a failure, with `rollback_on_failure`.
   */
  | 'PHASE_ROLLING_BACK'
  | 2
  | 'PHASE_SUCCEEDED'
  | 3
  | 'PHASE_FAILED'
  | 4
  | 'PHASE_SUPERSEDED'
  | 5
  /**
   * Another client's change to a service has ended a deploy that had already changed the stack.
   */
  | 'PHASE_INTERRUPTED'
  | 6
  | 'PHASE_ROLLED_BACK'
  | 7
  | 'PHASE_ROLLBACK_FAILED'
  | 8
  | 'PHASE_ROLLBACK_SUPERSEDED'
  | 9

/**
 * How far a deployment has come. The first three phases are those of a running deployment.
 */
export type DeploymentPhase = typeof DeploymentPhase[keyof typeof DeploymentPhase]
