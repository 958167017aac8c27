// @ts-nocheck
// Original file: deployments.proto

import type { DeploymentStateInput as _tallship_v1_DeploymentStateInput, DeploymentState as _tallship_v1_DeploymentState } from '../../tallship/v1/DeploymentState.ts';
import type { StackChangeInput as _tallship_v1_StackChangeInput, StackChange as _tallship_v1_StackChange } from '../../tallship/v1/StackChange.ts';
import type { DeploymentErrorInput as _tallship_v1_DeploymentErrorInput, DeploymentError as _tallship_v1_DeploymentError } from '../../tallship/v1/DeploymentError.ts';
import type { RollbackStatusInput as _tallship_v1_RollbackStatusInput, RollbackStatus as _tallship_v1_RollbackStatus } from '../../tallship/v1/RollbackStatus.ts';
import type { WaitProgressInput as _tallship_v1_WaitProgressInput, WaitProgress as _tallship_v1_WaitProgress } from '../../tallship/v1/WaitProgress.ts';

/**
 * A deploy that failed and was rolled back has an `error`, a `rollback`, and the state of that rollback.
 */
export interface DeploymentStatusInput {
  'stack'?: (string);
  /**
   * Counts from 1 in each stack.
   */
  'number'?: (number);
  'actor'?: (string);
  'state'?: (_tallship_v1_DeploymentStateInput);
  'changes'?: (_tallship_v1_StackChangeInput)[];
  /**
   * Only grows.
   */
  'warnings'?: (string)[];
  /**
   * Why the deploy failed.
   */
  'error'?: (_tallship_v1_DeploymentErrorInput);
  'rollback'?: (_tallship_v1_RollbackStatusInput);
  /**
   * The stack's newest revision once the deployment has recorded one.
   */
  'revision'?: (number);
  /**
   * After a failure: the revision to roll back to, if there is one.
   */
  'workingRevision'?: (number);
  /**
   * Of the current wait, or else of the last wait for services.
   */
  'progress'?: (_tallship_v1_WaitProgressInput)[];
  /**
   * Never stored: the current step waits for something that has yet to happen, and a detached client may return.
   */
  'waiting'?: (boolean);
  /**
   * What a removal or a clone of data has done, such as `removed network shop_default`. Only grows.
   */
  'results'?: (string)[];
  'isRemoval'?: (boolean);
}

/**
 * A deploy that failed and was rolled back has an `error`, a `rollback`, and the state of that rollback.
 */
export interface DeploymentStatus {
  'stack': (string);
  /**
   * Counts from 1 in each stack.
   */
  'number': (number);
  'actor': (string);
  'state': (_tallship_v1_DeploymentState);
  'changes': (_tallship_v1_StackChange)[];
  /**
   * Only grows.
   */
  'warnings': (string)[];
  /**
   * Why the deploy failed.
   */
  'error'?: (_tallship_v1_DeploymentError);
  'rollback'?: (_tallship_v1_RollbackStatus);
  /**
   * The stack's newest revision once the deployment has recorded one.
   */
  'revision': (number);
  /**
   * After a failure: the revision to roll back to, if there is one.
   */
  'workingRevision': (number);
  /**
   * Of the current wait, or else of the last wait for services.
   */
  'progress': (_tallship_v1_WaitProgress)[];
  /**
   * Never stored: the current step waits for something that has yet to happen, and a detached client may return.
   */
  'waiting': (boolean);
  /**
   * What a removal or a clone of data has done, such as `removed network shop_default`. Only grows.
   */
  'results': (string)[];
  'isRemoval'?: (boolean);
}
