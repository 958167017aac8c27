// @ts-nocheck
// Original file: objects.proto

import type { UpdateStateInput as _tallship_v1_UpdateStateInput, UpdateState as _tallship_v1_UpdateState } from '../../tallship/v1/UpdateState.ts';
import type { FaultInput as _tallship_v1_FaultInput, Fault as _tallship_v1_Fault } from '../../tallship/v1/Fault.ts';
import type { RequestEvidenceInput as _tallship_v1_RequestEvidenceInput, RequestEvidence as _tallship_v1_RequestEvidence } from '../../tallship/v1/RequestEvidence.ts';
import type { CanaryStatusInput as _tallship_v1_CanaryStatusInput, CanaryStatus as _tallship_v1_CanaryStatus } from '../../tallship/v1/CanaryStatus.ts';
import type { Long } from '@grpc/proto-loader';

export interface UpdateStatusInput {
  'state'?: (_tallship_v1_UpdateStateInput);
  'startedAtMs'?: (number | string | Long);
  'completedAtMs'?: (number | string | Long);
  'message'?: (string);
  /**
   * The Service.spec_version that this status describes. A newer spec starts a new update, even after a pause.
   */
  'specVersion'?: (number | string | Long);
  /**
   * True if, when the update completed, the spec's tasks worked and none had failed. Scaling also sets it, if the tasks work by then.
   */
  'succeeded'?: (boolean);
  /**
   * Why the service rolled itself back. This is kept after `message` has been replaced, and is absent in a rollback that a user asked for.
   */
  'failure'?: (string);
  /**
   * True if the service was scaled after this update or rollback had completed.
   */
  'scaledSince'?: (boolean);
  /**
   * True if the update completed, but its deploy failed because visitors got errors. A later deploy that succeeds clears it.
   */
  'isRejected'?: (boolean);
  /**
   * What the user should check although the update has completed, such as a rise in 4xx responses that a scanner may have caused.
   */
  'warning'?: (string);
  /**
   * Why the update or rollback is paused, or else why the service rolled itself back. Read it with `updateFaultOf`.
   */
  'fault'?: (_tallship_v1_FaultInput);
  /**
   * True while the update waits only for more requests to its new tasks, and those so far raise no doubt. Read it with `awaitsRequests`.
   */
  'awaitsRequests'?: (boolean);
  /**
   * The requests that raise a doubt, while the update waits for more. A timeout gives them as its cause.
   */
  'doubt'?: (_tallship_v1_RequestEvidenceInput);
  'canary'?: (_tallship_v1_CanaryStatusInput);
}

export interface UpdateStatus {
  'state': (_tallship_v1_UpdateState);
  'startedAtMs': (number);
  'completedAtMs': (number);
  'message': (string);
  /**
   * The Service.spec_version that this status describes. A newer spec starts a new update, even after a pause.
   */
  'specVersion': (number);
  /**
   * True if, when the update completed, the spec's tasks worked and none had failed. Scaling also sets it, if the tasks work by then.
   */
  'succeeded'?: (boolean);
  /**
   * Why the service rolled itself back. This is kept after `message` has been replaced, and is absent in a rollback that a user asked for.
   */
  'failure'?: (string);
  /**
   * True if the service was scaled after this update or rollback had completed.
   */
  'scaledSince'?: (boolean);
  /**
   * True if the update completed, but its deploy failed because visitors got errors. A later deploy that succeeds clears it.
   */
  'isRejected'?: (boolean);
  /**
   * What the user should check although the update has completed, such as a rise in 4xx responses that a scanner may have caused.
   */
  'warning'?: (string);
  /**
   * Why the update or rollback is paused, or else why the service rolled itself back. Read it with `updateFaultOf`.
   */
  'fault'?: (_tallship_v1_Fault);
  /**
   * True while the update waits only for more requests to its new tasks, and those so far raise no doubt. Read it with `awaitsRequests`.
   */
  'awaitsRequests'?: (boolean);
  /**
   * The requests that raise a doubt, while the update waits for more. A timeout gives them as its cause.
   */
  'doubt'?: (_tallship_v1_RequestEvidence);
  'canary'?: (_tallship_v1_CanaryStatus);
}
