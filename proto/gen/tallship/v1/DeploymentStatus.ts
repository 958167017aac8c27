// @ts-nocheck
// Original file: deployments.proto

import type { DeploymentStateInput as _tallship_v1_DeploymentStateInput, DeploymentState as _tallship_v1_DeploymentState } from '../../tallship/v1/DeploymentState.ts';
import type { StackChangeInput as _tallship_v1_StackChangeInput, StackChange as _tallship_v1_StackChange } from '../../tallship/v1/StackChange.ts';
import type { DeploymentErrorInput as _tallship_v1_DeploymentErrorInput, DeploymentError as _tallship_v1_DeploymentError } from '../../tallship/v1/DeploymentError.ts';
import type { RollbackStatusInput as _tallship_v1_RollbackStatusInput, RollbackStatus as _tallship_v1_RollbackStatus } from '../../tallship/v1/RollbackStatus.ts';
import type { WaitProgressInput as _tallship_v1_WaitProgressInput, WaitProgress as _tallship_v1_WaitProgress } from '../../tallship/v1/WaitProgress.ts';
import type { NextStepsInput as _tallship_v1_NextStepsInput, NextSteps as _tallship_v1_NextSteps } from '../../tallship/v1/NextSteps.ts';
import type { DeploymentKindInput as _tallship_v1_DeploymentKindInput, DeploymentKind as _tallship_v1_DeploymentKind } from '../../tallship/v1/DeploymentKind.ts';
import type { DeploymentPhaseInput as _tallship_v1_DeploymentPhaseInput, DeploymentPhase as _tallship_v1_DeploymentPhase } from '../../tallship/v1/DeploymentPhase.ts';
import type { DeploymentOutcomeInput as _tallship_v1_DeploymentOutcomeInput, DeploymentOutcome as _tallship_v1_DeploymentOutcome } from '../../tallship/v1/DeploymentOutcome.ts';
import type { StackImportInput as _tallship_v1_StackImportInput, StackImport as _tallship_v1_StackImport } from '../../tallship/v1/StackImport.ts';

/**
 * The status of a deployment. If a deploy failed and was rolled back, `error` and `rollback` are set, and `state` is that of the rollback.
 */
export interface DeploymentStatusInput {
  'stack'?: (string);
  /**
   * The deployment's number. Each stack numbers its deployments from 1.
   */
  'number'?: (number);
  'actor'?: (string);
  'state'?: (_tallship_v1_DeploymentStateInput);
  'changes'?: (_tallship_v1_StackChangeInput)[];
  /**
   * The deployment's warnings so far. Entries are only ever appended.
   */
  'warnings'?: (string)[];
  /**
   * Why the deploy failed.
   */
  'error'?: (_tallship_v1_DeploymentErrorInput);
  'rollback'?: (_tallship_v1_RollbackStatusInput);
  /**
   * The number of the stack's newest revision. It is set once the deployment has recorded a revision.
   */
  'revision'?: (number);
  /**
   * After a failure: the revision to roll back to, if there is one.
   */
  'workingRevision'?: (number);
  /**
   * The progress of each service in the current wait, or else in the last wait for services.
   */
  'progress'?: (_tallship_v1_WaitProgressInput)[];
  /**
   * True if the current step waits for something that has yet to happen, so a detached client may return. This field is never stored.
   */
  'waiting'?: (boolean);
  /**
   * What a removal or a clone of data has done, such as `removed network shop_default`. Entries are only ever appended.
   */
  'results'?: (string)[];
  'isRemoval'?: (boolean);
  /**
   * True if the deploy, or the deploy before this stop, start or restart, was submitted with `rollback_on_failure`.
   * Only `WatchDeployment` sets this field, and it is never stored.
   */
  'needsWorkingRoutes'?: (boolean);
  /**
   * For a stop, start or restart: the number of the deploy or rollback before it, if that one failed.
   * Only `WatchDeployment` sets this field, and it is never stored.
   */
  'failedBefore'?: (number);
  /**
   * After a failure that may have changed data: the revision to roll back to together with its checkpoint, if there is one.
   */
  'checkpointRevision'?: (number);
  /**
   * What to do after a failure, as the cluster is now. The API sets this field, and it is never stored.
   */
  'nextSteps'?: (_tallship_v1_NextStepsInput);
  /**
   * Read these three with the functions in proto/model/stacks/deployment.ts. `state`, `is_removal`, `working_revision` and
   * `checkpoint_revision` repeat them for released programs.
   */
  'kind'?: (_tallship_v1_DeploymentKindInput);
  'phase'?: (_tallship_v1_DeploymentPhaseInput);
  'outcome'?: (_tallship_v1_DeploymentOutcomeInput);
  /**
   * See `DesiredStack.importing`.
   */
  'importing'?: (_tallship_v1_StackImportInput);
}

/**
 * The status of a deployment. If a deploy failed and was rolled back, `error` and `rollback` are set, and `state` is that of the rollback.
 */
export interface DeploymentStatus {
  'stack': (string);
  /**
   * The deployment's number. Each stack numbers its deployments from 1.
   */
  'number': (number);
  'actor': (string);
  'state': (_tallship_v1_DeploymentState);
  'changes': (_tallship_v1_StackChange)[];
  /**
   * The deployment's warnings so far. Entries are only ever appended.
   */
  'warnings': (string)[];
  /**
   * Why the deploy failed.
   */
  'error'?: (_tallship_v1_DeploymentError);
  'rollback'?: (_tallship_v1_RollbackStatus);
  /**
   * The number of the stack's newest revision. It is set once the deployment has recorded a revision.
   */
  'revision': (number);
  /**
   * After a failure: the revision to roll back to, if there is one.
   */
  'workingRevision': (number);
  /**
   * The progress of each service in the current wait, or else in the last wait for services.
   */
  'progress': (_tallship_v1_WaitProgress)[];
  /**
   * True if the current step waits for something that has yet to happen, so a detached client may return. This field is never stored.
   */
  'waiting': (boolean);
  /**
   * What a removal or a clone of data has done, such as `removed network shop_default`. Entries are only ever appended.
   */
  'results': (string)[];
  'isRemoval'?: (boolean);
  /**
   * True if the deploy, or the deploy before this stop, start or restart, was submitted with `rollback_on_failure`.
   * Only `WatchDeployment` sets this field, and it is never stored.
   */
  'needsWorkingRoutes'?: (boolean);
  /**
   * For a stop, start or restart: the number of the deploy or rollback before it, if that one failed.
   * Only `WatchDeployment` sets this field, and it is never stored.
   */
  'failedBefore'?: (number);
  /**
   * After a failure that may have changed data: the revision to roll back to together with its checkpoint, if there is one.
   */
  'checkpointRevision'?: (number);
  /**
   * What to do after a failure, as the cluster is now. The API sets this field, and it is never stored.
   */
  'nextSteps'?: (_tallship_v1_NextSteps);
  /**
   * Read these three with the functions in proto/model/stacks/deployment.ts. `state`, `is_removal`, `working_revision` and
   * `checkpoint_revision` repeat them for released programs.
   */
  'kind'?: (_tallship_v1_DeploymentKind);
  'phase'?: (_tallship_v1_DeploymentPhase);
  'outcome'?: (_tallship_v1_DeploymentOutcome);
  /**
   * See `DesiredStack.importing`.
   */
  'importing'?: (_tallship_v1_StackImport);
}
