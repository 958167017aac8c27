// @ts-nocheck
// Original file: objects.proto

import type { TaskSpecInput as _tallship_v1_TaskSpecInput, TaskSpec as _tallship_v1_TaskSpec } from '../../tallship/v1/TaskSpec.ts';
import type { TaskStateInput as _tallship_v1_TaskStateInput, TaskState as _tallship_v1_TaskState } from '../../tallship/v1/TaskState.ts';
import type { TaskStatusInput as _tallship_v1_TaskStatusInput, TaskStatus as _tallship_v1_TaskStatus } from '../../tallship/v1/TaskStatus.ts';
import type { PublishedPortInput as _tallship_v1_PublishedPortInput, PublishedPort as _tallship_v1_PublishedPort } from '../../tallship/v1/PublishedPort.ts';
import type { TaskStorageInput as _tallship_v1_TaskStorageInput, TaskStorage as _tallship_v1_TaskStorage } from '../../tallship/v1/TaskStorage.ts';
import type { ServiceOptionsInput as _tallship_v1_ServiceOptionsInput, ServiceOptions as _tallship_v1_ServiceOptions } from '../../tallship/v1/ServiceOptions.ts';
import type { ServiceNamesInput as _tallship_v1_ServiceNamesInput, ServiceNames as _tallship_v1_ServiceNames } from '../../tallship/v1/ServiceNames.ts';
import type { StandbySetsInput as _tallship_v1_StandbySetsInput, StandbySets as _tallship_v1_StandbySets } from '../../tallship/v1/StandbySets.ts';
import type { GenericResourceInput as _tallship_v1_GenericResourceInput, GenericResource as _tallship_v1_GenericResource } from '../../tallship/v1/GenericResource.ts';
import type { TaskReloadInput as _tallship_v1_TaskReloadInput, TaskReload as _tallship_v1_TaskReload } from '../../tallship/v1/TaskReload.ts';
import type { Long } from '@grpc/proto-loader';

export interface TaskInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'serviceId'?: (string);
  'serviceName'?: (string);
  /**
   * Replica number from 1; 0 for global services, whose slot is the node.
   */
  'slot'?: (number);
  /**
   * The task's node. The scheduler sets it once; a global service's task has it from its creation.
   */
  'nodeId'?: (string);
  'spec'?: (_tallship_v1_TaskSpecInput);
  /**
   * Service.spec_version from which this task was made.
   */
  'specVersion'?: (number | string | Long);
  /**
   * The state that the task should reach: TASK_READY (start-first waits), RUNNING, SHUTDOWN or REMOVE. It only increases, except as
   * described for `evicted_at_ms`.
   */
  'desiredState'?: (_tallship_v1_TaskStateInput);
  'status'?: (_tallship_v1_TaskStatusInput);
  /**
   * The IDs of the network endpoints that the allocator created for the task.
   */
  'endpointIds'?: (string)[];
  'labels'?: ({[key: string]: string});
  /**
   * The earliest time at which the orchestrator starts this task, if it replaces an earlier one.
   */
  'notBeforeMs'?: (number | string | Long);
  /**
   * The service's ports of mode HOST, copied by the orchestrator: the scheduler avoids conflicts, the agent binds them.
   */
  'hostPorts'?: (_tallship_v1_PublishedPortInput)[];
  /**
   * Marked by Rebalance: the task is replaced as soon as the rest of its service is healthy.
   */
  'leaving'?: (boolean);
  /**
   * End times of the slot's earlier attempts that count toward `max_attempts`, oldest first.
   */
  'attemptsAtMs'?: (number | string | Long)[];
  'storage'?: (_tallship_v1_TaskStorageInput);
  /**
   * The options that the store parses from the task's `labels`, like Service.options.
   */
  'options'?: (_tallship_v1_ServiceOptionsInput);
  /**
   * The number of consecutive early failures of the slot's earlier tasks. It is cleared once this task has run stably.
   */
  'crashes'?: (number);
  /**
   * Set while the task is a canary: the share of the requests that the canaries of its service get together.
   */
  'canaryPercent'?: (number);
  /**
   * The services that the task's service depended on (`depends_on`) when the task was created. A host that shuts down and cannot reach the
   * leader stops its tasks in this order.
   */
  'dependsOn'?: (_tallship_v1_ServiceNamesInput);
  /**
   * With Compose's behavior: the hostname that all tasks of the slot have in place of their container's short ID.
   */
  'defaultHostname'?: (string);
  /**
   * The ID of the container that first had the writable layer that this task reuses. It is set if the task restarts an earlier one on the
   * same node.
   */
  'layerId'?: (string);
  /**
   * True if a deployer may have left symbolic links among the task's project files. It is set only for the agent, and is never stored.
   */
  'hasUntrustedFiles'?: (boolean);
  /**
   * When an automatic rebalance marked the task as `leaving`. Such a task stops only once its replacement is healthy, and otherwise stays.
   */
  'rebalancedAtMs'?: (number | string | Long);
  /**
   * True while the task may still be running on the longer lease that covers a restart of its agent.
   */
  'hasRestartLease'?: (boolean);
  /**
   * The services whose namespaces the task shares, and which must be healthy whenever its container starts (`service_healthy`). It is set
   * only for the agent, from the dependencies that the stack's last deployment stores.
   */
  'healthyOwners'?: (_tallship_v1_ServiceNamesInput);
  /**
   * Absent if only the leader has ever been allowed to renew the task's lease.
   */
  'standbySets'?: (_tallship_v1_StandbySetsInput);
  /**
   * Why the task keeps running although it is due to stop: another member of its group has to be healthy first, or a job has to end.
   */
  'waitsFor'?: (string);
  /**
   * True if a restart was requested for this member of a group. The orchestrator stops the task when its turn comes.
   */
  'restarts'?: (boolean);
  /**
   * The node's generic resources that the scheduler assigned to this task.
   */
  'genericResources'?: (_tallship_v1_GenericResourceInput)[];
  /**
   * When the task was evicted, by setting its desired state to SHUTDOWN, because its node went down. While this is set, the agent is not
   * told to stop the task, and the desired state may return to RUNNING.
   */
  'evictedAtMs'?: (number | string | Long);
  /**
   * Set when secrets or configs in `spec` were replaced after the task was created.
   */
  'reload'?: (_tallship_v1_TaskReloadInput);
}

export interface Task {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'serviceId': (string);
  'serviceName': (string);
  /**
   * Replica number from 1; 0 for global services, whose slot is the node.
   */
  'slot': (number);
  /**
   * The task's node. The scheduler sets it once; a global service's task has it from its creation.
   */
  'nodeId': (string);
  'spec': (_tallship_v1_TaskSpec);
  /**
   * Service.spec_version from which this task was made.
   */
  'specVersion': (number);
  /**
   * The state that the task should reach: TASK_READY (start-first waits), RUNNING, SHUTDOWN or REMOVE. It only increases, except as
   * described for `evicted_at_ms`.
   */
  'desiredState': (_tallship_v1_TaskState);
  'status': (_tallship_v1_TaskStatus);
  /**
   * The IDs of the network endpoints that the allocator created for the task.
   */
  'endpointIds': (string)[];
  'labels': ({[key: string]: string});
  /**
   * The earliest time at which the orchestrator starts this task, if it replaces an earlier one.
   */
  'notBeforeMs': (number);
  /**
   * The service's ports of mode HOST, copied by the orchestrator: the scheduler avoids conflicts, the agent binds them.
   */
  'hostPorts': (_tallship_v1_PublishedPort)[];
  /**
   * Marked by Rebalance: the task is replaced as soon as the rest of its service is healthy.
   */
  'leaving': (boolean);
  /**
   * End times of the slot's earlier attempts that count toward `max_attempts`, oldest first.
   */
  'attemptsAtMs': (number)[];
  'storage'?: (_tallship_v1_TaskStorage);
  /**
   * The options that the store parses from the task's `labels`, like Service.options.
   */
  'options'?: (_tallship_v1_ServiceOptions);
  /**
   * The number of consecutive early failures of the slot's earlier tasks. It is cleared once this task has run stably.
   */
  'crashes'?: (number);
  /**
   * Set while the task is a canary: the share of the requests that the canaries of its service get together.
   */
  'canaryPercent'?: (number);
  /**
   * The services that the task's service depended on (`depends_on`) when the task was created. A host that shuts down and cannot reach the
   * leader stops its tasks in this order.
   */
  'dependsOn'?: (_tallship_v1_ServiceNames);
  /**
   * With Compose's behavior: the hostname that all tasks of the slot have in place of their container's short ID.
   */
  'defaultHostname'?: (string);
  /**
   * The ID of the container that first had the writable layer that this task reuses. It is set if the task restarts an earlier one on the
   * same node.
   */
  'layerId'?: (string);
  /**
   * True if a deployer may have left symbolic links among the task's project files. It is set only for the agent, and is never stored.
   */
  'hasUntrustedFiles'?: (boolean);
  /**
   * When an automatic rebalance marked the task as `leaving`. Such a task stops only once its replacement is healthy, and otherwise stays.
   */
  'rebalancedAtMs'?: (number);
  /**
   * True while the task may still be running on the longer lease that covers a restart of its agent.
   */
  'hasRestartLease'?: (boolean);
  /**
   * The services whose namespaces the task shares, and which must be healthy whenever its container starts (`service_healthy`). It is set
   * only for the agent, from the dependencies that the stack's last deployment stores.
   */
  'healthyOwners'?: (_tallship_v1_ServiceNames);
  /**
   * Absent if only the leader has ever been allowed to renew the task's lease.
   */
  'standbySets'?: (_tallship_v1_StandbySets);
  /**
   * Why the task keeps running although it is due to stop: another member of its group has to be healthy first, or a job has to end.
   */
  'waitsFor'?: (string);
  /**
   * True if a restart was requested for this member of a group. The orchestrator stops the task when its turn comes.
   */
  'restarts'?: (boolean);
  /**
   * The node's generic resources that the scheduler assigned to this task.
   */
  'genericResources': (_tallship_v1_GenericResource)[];
  /**
   * When the task was evicted, by setting its desired state to SHUTDOWN, because its node went down. While this is set, the agent is not
   * told to stop the task, and the desired state may return to RUNNING.
   */
  'evictedAtMs'?: (number);
  /**
   * Set when secrets or configs in `spec` were replaced after the task was created.
   */
  'reload'?: (_tallship_v1_TaskReload);
}
