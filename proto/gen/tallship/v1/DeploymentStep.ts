// @ts-nocheck
// Original file: deployments.proto

import type { StepActionInput as _tallship_v1_StepActionInput, StepAction as _tallship_v1_StepAction } from '../../tallship/v1/StepAction.ts';
import type { ServiceSpecInput as _tallship_v1_ServiceSpecInput, ServiceSpec as _tallship_v1_ServiceSpec } from '../../tallship/v1/ServiceSpec.ts';
import type { NetworkSpecInput as _tallship_v1_NetworkSpecInput, NetworkSpec as _tallship_v1_NetworkSpec } from '../../tallship/v1/NetworkSpec.ts';
import type { WaitConditionInput as _tallship_v1_WaitConditionInput, WaitCondition as _tallship_v1_WaitCondition } from '../../tallship/v1/WaitCondition.ts';
import type { DataChangeInput as _tallship_v1_DataChangeInput, DataChange as _tallship_v1_DataChange } from '../../tallship/v1/DataChange.ts';
import type { Long } from '@grpc/proto-loader';

export interface DeploymentStepInput {
  'action'?: (_tallship_v1_StepActionInput);
  'services'?: (_tallship_v1_ServiceSpecInput)[];
  'networks'?: (_tallship_v1_NetworkSpecInput)[];
  'conditions'?: (_tallship_v1_WaitConditionInput)[];
  /**
   * How long the tasks that meet the conditions must have stayed as they are during this step.
   */
  'settleMs'?: (number | string | Long);
  /**
   * The IDs of the objects to remove, stop or start. For STEP_RESTORE and STEP_RECORD, the services that keep running, or that keep their
   * retained settings. For STEP_DELETE_FILES, the services of a rehearsal, whose anonymous volumes are not kept as deleted volumes.
   */
  'ids'?: (string)[];
  /**
   * The revision's status, for STEP_RECORD.
   */
  'status'?: (string);
  'taskIds'?: (string)[];
  /**
   * For STEP_DELETE_VOLUMES and STEP_DELETE_FILES, the cluster's epoch when the request was made. A cluster that has been restored since
   * then deletes nothing, because the volumes may be new. STEP_CHECKPOINT and STEP_REPLACE_DATA have it too, because they may have run already.
   */
  'epoch'?: (number);
  /**
   * For STEP_DELETE_VOLUMES: the copies that the user has confirmed, as `NODE_ID/NAME`.
   */
  'copies'?: (string)[];
  /**
   * For STEP_CLONE_DATA, the stack to clone data from. If it is absent, the step only discards the stack's unfinished clones.
   */
  'dataFrom'?: (string);
  /**
   * For STEP_REPLACE_DATA.
   */
  'dataChange'?: (_tallship_v1_DataChangeInput);
  /**
   * For STEP_CHECKPOINT: the services whose data is copied.
   */
  'checkpointed'?: (string)[];
  /**
   * For STEP_CHECKPOINT: true if a label requires some of the copies. Those are taken at any cost, and their failure fails the deploy.
   */
  'isRequired'?: (boolean);
  /**
   * For STEP_APPLY and STEP_RESTORE: the names of the jobs that are written as completed, because the restored data has their result.
   */
  'completedJobs'?: (string)[];
  /**
   * With `is_required`: the services whose data is required. If it is empty, that of all `checkpointed` services is.
   */
  'requiredServices'?: (string)[];
  /**
   * For STEP_CHECKPOINT; see `Checkpoint.is_precaution`.
   */
  'isPrecaution'?: (boolean);
}

export interface DeploymentStep {
  'action': (_tallship_v1_StepAction);
  'services': (_tallship_v1_ServiceSpec)[];
  'networks': (_tallship_v1_NetworkSpec)[];
  'conditions': (_tallship_v1_WaitCondition)[];
  /**
   * How long the tasks that meet the conditions must have stayed as they are during this step.
   */
  'settleMs': (number);
  /**
   * The IDs of the objects to remove, stop or start. For STEP_RESTORE and STEP_RECORD, the services that keep running, or that keep their
   * retained settings. For STEP_DELETE_FILES, the services of a rehearsal, whose anonymous volumes are not kept as deleted volumes.
   */
  'ids': (string)[];
  /**
   * The revision's status, for STEP_RECORD.
   */
  'status': (string);
  'taskIds': (string)[];
  /**
   * For STEP_DELETE_VOLUMES and STEP_DELETE_FILES, the cluster's epoch when the request was made. A cluster that has been restored since
   * then deletes nothing, because the volumes may be new. STEP_CHECKPOINT and STEP_REPLACE_DATA have it too, because they may have run already.
   */
  'epoch'?: (number);
  /**
   * For STEP_DELETE_VOLUMES: the copies that the user has confirmed, as `NODE_ID/NAME`.
   */
  'copies': (string)[];
  /**
   * For STEP_CLONE_DATA, the stack to clone data from. If it is absent, the step only discards the stack's unfinished clones.
   */
  'dataFrom'?: (string);
  /**
   * For STEP_REPLACE_DATA.
   */
  'dataChange'?: (_tallship_v1_DataChange);
  /**
   * For STEP_CHECKPOINT: the services whose data is copied.
   */
  'checkpointed': (string)[];
  /**
   * For STEP_CHECKPOINT: true if a label requires some of the copies. Those are taken at any cost, and their failure fails the deploy.
   */
  'isRequired'?: (boolean);
  /**
   * For STEP_APPLY and STEP_RESTORE: the names of the jobs that are written as completed, because the restored data has their result.
   */
  'completedJobs': (string)[];
  /**
   * With `is_required`: the services whose data is required. If it is empty, that of all `checkpointed` services is.
   */
  'requiredServices': (string)[];
  /**
   * For STEP_CHECKPOINT; see `Checkpoint.is_precaution`.
   */
  'isPrecaution'?: (boolean);
}
