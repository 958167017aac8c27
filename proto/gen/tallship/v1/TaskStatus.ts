// @ts-nocheck
// Original file: objects.proto

import type { TaskStateInput as _tallship_v1_TaskStateInput, TaskState as _tallship_v1_TaskState } from '../../tallship/v1/TaskState.ts';
import type { PublishedPortInput as _tallship_v1_PublishedPortInput, PublishedPort as _tallship_v1_PublishedPort } from '../../tallship/v1/PublishedPort.ts';
import type { CheckFailureInput as _tallship_v1_CheckFailureInput, CheckFailure as _tallship_v1_CheckFailure } from '../../tallship/v1/CheckFailure.ts';
import type { TaskObstacleInput as _tallship_v1_TaskObstacleInput, TaskObstacle as _tallship_v1_TaskObstacle } from '../../tallship/v1/TaskObstacle.ts';
import type { FaultInput as _tallship_v1_FaultInput, Fault as _tallship_v1_Fault } from '../../tallship/v1/Fault.ts';
import type { ReloadStatusInput as _tallship_v1_ReloadStatusInput, ReloadStatus as _tallship_v1_ReloadStatus } from '../../tallship/v1/ReloadStatus.ts';
import type { Long } from '@grpc/proto-loader';

export interface TaskStatusInput {
  'state'?: (_tallship_v1_TaskStateInput);
  'atMs'?: (number | string | Long);
  /**
   * What is going on, or why the task waits: "no suitable node (2 lack memory, 1 drained)".
   */
  'message'?: (string);
  'error'?: (string);
  'containerId'?: (string);
  'pid'?: (number);
  'exitCode'?: (number);
  /**
   * The task's `mode: host` ports, with the port numbers that were actually bound.
   */
  'ports'?: (_tallship_v1_PublishedPortInput)[];
  /**
   * Whether the task is healthy. It is false until the health check has passed, and the task gets no traffic until then.
   */
  'healthy'?: (boolean);
  /**
   * When the leader first saw the task running and healthy; 0: never. Updates watch a task from then on.
   */
  'goodSinceMs'?: (number | string | Long);
  /**
   * For a task in a state up to ASSIGNED, whether it is blocked. `message` then says why it gets no address or no node.
   */
  'blocked'?: (boolean);
  /**
   * Set while a task of a Compose service is left running although it fails its health check, and on a task that has
   * failed for that reason. `error` has the details.
   */
  'checkFailure'?: (_tallship_v1_CheckFailureInput);
  /**
   * The kind of obstacle that `message` or `error` describes, for the cases that have a remedy of their own.
   */
  'obstacle'?: (_tallship_v1_TaskObstacleInput);
  /**
   * If the task waits for a node that is down or for lost data, `message` or `error` without the advice on restoring or giving that up.
   * Get and List add that advice and this field. Only format version 5 stored them.
   */
  'fact'?: (string);
  /**
   * Set once the task has run the `pre_start` hooks that its service's replicas share, and all of them have succeeded.
   */
  'sharedHooksPassed'?: (boolean);
  /**
   * Why the task waits, is not ready or has failed. `error` or `message` has its sentence. Read it with `taskFaultOf`.
   */
  'fault'?: (_tallship_v1_FaultInput);
  'reload'?: (_tallship_v1_ReloadStatusInput);
}

export interface TaskStatus {
  'state': (_tallship_v1_TaskState);
  'atMs': (number);
  /**
   * What is going on, or why the task waits: "no suitable node (2 lack memory, 1 drained)".
   */
  'message': (string);
  'error': (string);
  'containerId': (string);
  'pid': (number);
  'exitCode'?: (number);
  /**
   * The task's `mode: host` ports, with the port numbers that were actually bound.
   */
  'ports': (_tallship_v1_PublishedPort)[];
  /**
   * Whether the task is healthy. It is false until the health check has passed, and the task gets no traffic until then.
   */
  'healthy': (boolean);
  /**
   * When the leader first saw the task running and healthy; 0: never. Updates watch a task from then on.
   */
  'goodSinceMs': (number);
  /**
   * For a task in a state up to ASSIGNED, whether it is blocked. `message` then says why it gets no address or no node.
   */
  'blocked'?: (boolean);
  /**
   * Set while a task of a Compose service is left running although it fails its health check, and on a task that has
   * failed for that reason. `error` has the details.
   */
  'checkFailure'?: (_tallship_v1_CheckFailure);
  /**
   * The kind of obstacle that `message` or `error` describes, for the cases that have a remedy of their own.
   */
  'obstacle'?: (_tallship_v1_TaskObstacle);
  /**
   * If the task waits for a node that is down or for lost data, `message` or `error` without the advice on restoring or giving that up.
   * Get and List add that advice and this field. Only format version 5 stored them.
   */
  'fact'?: (string);
  /**
   * Set once the task has run the `pre_start` hooks that its service's replicas share, and all of them have succeeded.
   */
  'sharedHooksPassed'?: (boolean);
  /**
   * Why the task waits, is not ready or has failed. `error` or `message` has its sentence. Read it with `taskFaultOf`.
   */
  'fault'?: (_tallship_v1_Fault);
  'reload'?: (_tallship_v1_ReloadStatus);
}
