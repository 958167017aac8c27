// @ts-nocheck
// Original file: stacks.proto

import type { CheckpointSummaryInput as _tallship_v1_CheckpointSummaryInput, CheckpointSummary as _tallship_v1_CheckpointSummary } from '../../tallship/v1/CheckpointSummary.ts';
import type { FaultInput as _tallship_v1_FaultInput, Fault as _tallship_v1_Fault } from '../../tallship/v1/Fault.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * A summary of the specs that a stack's services had at one time. The specs themselves stay on the managers.
 */
export interface StackRevisionInput {
  /**
   * The revision's number. Each stack numbers its revisions from 1.
   */
  'revision'?: (number);
  'createdAtMs'?: (number | string | Long);
  /**
   * Who deployed the revision. Empty if that is unknown.
   */
  'actor'?: (string);
  /**
   * What created the revision: `deploy`, `rollback`, or `untracked` for specs that were changed in another way.
   */
  'action'?: (string);
  /**
   * The revision's status: `healthy`, `failed` or `unverified`.
   */
  'status'?: (string);
  'message'?: (string);
  /**
   * Why the revision failed.
   */
  'error'?: (string);
  /**
   * The revision that a rollback restored.
   */
  'restored'?: (number);
  /**
   * True if the stack currently has this revision's specs.
   */
  'current'?: (boolean);
  /**
   * The image of each service, by service name.
   */
  'images'?: ({[key: string]: string});
  /**
   * The names of the secrets that the revision needs. `configs` lists its configs.
   */
  'secrets'?: (string)[];
  'configs'?: (string)[];
  /**
   * Services whose failure is only a warning.
   */
  'optionalServices'?: (string)[];
  /**
   * True if the revision is `unverified` only because an unchanged service has not been seen to run. Rollbacks treat it like a healthy
   * revision.
   */
  'awaitsUnchanged'?: (boolean);
  /**
   * True if the revision is unverified although its tasks ran, because a domain was down or unchecked. Cleared once its domains work.
   */
  'hasRouteDown'?: (boolean);
  /**
   * Present if a rollback can restore this revision with its data. Only `ListStackRevisions` sets this field.
   */
  'checkpoint'?: (_tallship_v1_CheckpointSummaryInput);
  /**
   * What `error` describes. Read it with `revisionFaultOf`.
   */
  'fault'?: (_tallship_v1_FaultInput);
  /**
   * True if the revision is not `current`, but was scaled to what the stack has now. A rollback to it would change nothing.
   */
  'isCurrentAsScaled'?: (boolean);
  /**
   * Why a checkpoint that was kept for this revision cannot be restored. Only `ListStackRevisions` sets this field.
   */
  'checkpointLoss'?: (string);
}

/**
 * A summary of the specs that a stack's services had at one time. The specs themselves stay on the managers.
 */
export interface StackRevision {
  /**
   * The revision's number. Each stack numbers its revisions from 1.
   */
  'revision': (number);
  'createdAtMs': (number);
  /**
   * Who deployed the revision. Empty if that is unknown.
   */
  'actor': (string);
  /**
   * What created the revision: `deploy`, `rollback`, or `untracked` for specs that were changed in another way.
   */
  'action': (string);
  /**
   * The revision's status: `healthy`, `failed` or `unverified`.
   */
  'status': (string);
  'message': (string);
  /**
   * Why the revision failed.
   */
  'error': (string);
  /**
   * The revision that a rollback restored.
   */
  'restored': (number);
  /**
   * True if the stack currently has this revision's specs.
   */
  'current': (boolean);
  /**
   * The image of each service, by service name.
   */
  'images': ({[key: string]: string});
  /**
   * The names of the secrets that the revision needs. `configs` lists its configs.
   */
  'secrets': (string)[];
  'configs': (string)[];
  /**
   * Services whose failure is only a warning.
   */
  'optionalServices': (string)[];
  /**
   * True if the revision is `unverified` only because an unchanged service has not been seen to run. Rollbacks treat it like a healthy
   * revision.
   */
  'awaitsUnchanged'?: (boolean);
  /**
   * True if the revision is unverified although its tasks ran, because a domain was down or unchecked. Cleared once its domains work.
   */
  'hasRouteDown'?: (boolean);
  /**
   * Present if a rollback can restore this revision with its data. Only `ListStackRevisions` sets this field.
   */
  'checkpoint'?: (_tallship_v1_CheckpointSummary);
  /**
   * What `error` describes. Read it with `revisionFaultOf`.
   */
  'fault'?: (_tallship_v1_Fault);
  /**
   * True if the revision is not `current`, but was scaled to what the stack has now. A rollback to it would change nothing.
   */
  'isCurrentAsScaled'?: (boolean);
  /**
   * Why a checkpoint that was kept for this revision cannot be restored. Only `ListStackRevisions` sets this field.
   */
  'checkpointLoss'?: (string);
}
