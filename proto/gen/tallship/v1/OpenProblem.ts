// @ts-nocheck
// Original file: notifications.proto

import type { FailedChecksInput as _tallship_v1_FailedChecksInput, FailedChecks as _tallship_v1_FailedChecks } from '../../tallship/v1/FailedChecks.ts';
import type { AffectedObjectsInput as _tallship_v1_AffectedObjectsInput, AffectedObjects as _tallship_v1_AffectedObjects } from '../../tallship/v1/AffectedObjects.ts';
import type { LogScopeInput as _tallship_v1_LogScopeInput, LogScope as _tallship_v1_LogScope } from '../../tallship/v1/LogScope.ts';
import type { RemedyInput as _tallship_v1_RemedyInput, Remedy as _tallship_v1_Remedy } from '../../tallship/v1/Remedy.ts';
import type { DependencyLogsInput as _tallship_v1_DependencyLogsInput, DependencyLogs as _tallship_v1_DependencyLogs } from '../../tallship/v1/DependencyLogs.ts';
import type { Long } from '@grpc/proto-loader';

export interface OpenProblemInput {
  /**
   * The problem's ID, as `KIND/SUBJECT`.
   */
  'id'?: (string);
  /**
   * The kind of problem, such as `node-down`.
   */
  'kind'?: (string);
  /**
   * The problem's severity: `critical` if something is down, or else `warning`. A risk has the severity `risk`.
   */
  'severity'?: (string);
  /**
   * The name of the object that has the problem.
   */
  'object'?: (string);
  'title'?: (string);
  'cause'?: (string);
  /**
   * The command that the user should run next.
   */
  'command'?: (string);
  /**
   * The stack that has the problem. Empty if the problem concerns no stack.
   */
  'stack'?: (string);
  'serviceIds'?: (string)[];
  /**
   * The nodes that the problem concerns. For a problem of the link between two nodes, these are both ends.
   */
  'nodeIds'?: (string)[];
  /**
   * When a leader first saw the problem.
   */
  'sinceMs'?: (number | string | Long);
  /**
   * Why waiting is enough, if it is. `command` then only shows the progress.
   */
  'wait'?: (string);
  /**
   * The ID of the listed entry that this one is a consequence of. That entry is not itself a consequence.
   */
  'causedBy'?: (string);
  /**
   * The ID of the task whose log probably has the cause, or else of one of `service_ids`. The entry has no log lines itself, because they
   * may contain secrets. A client reads them with its own rights.
   */
  'logSource'?: (string);
  /**
   * True for a node that is down although its host answers. Its containers and its proxy may then still be running.
   */
  'isHostUp'?: (boolean);
  /**
   * Set if the entry reports checks that the node's agent ran on its host.
   */
  'failedChecks'?: (_tallship_v1_FailedChecksInput);
  /**
   * True on a risk or an acknowledged entry if the caller's credential may neither acknowledge it nor undo that.
   */
  'needsAdminToAcknowledge'?: (boolean);
  /**
   * The objects whose views show the entry, besides those that it names. Absent if there are none, and in the list of one stack.
   */
  'affected'?: (_tallship_v1_AffectedObjectsInput);
  /**
   * The part of the log of `log_source` that the entry is about. Set whenever `log_source` is.
   */
  'logScope'?: (_tallship_v1_LogScopeInput);
  /**
   * `command`, for programs. A credential that is limited to stacks gets only the kind, because the arguments may name other stacks.
   */
  'remedy'?: (_tallship_v1_RemedyInput);
  /**
   * Set if `log_source` is a service that depends on other services of its stack, whose logs may have the cause.
   */
  'dependencyLogs'?: (_tallship_v1_DependencyLogsInput);
  /**
   * True if the service `log_source` answers late or not at all. A client may then ask its containers for which servers they wait.
   */
  'isWaiting'?: (boolean);
}

export interface OpenProblem {
  /**
   * The problem's ID, as `KIND/SUBJECT`.
   */
  'id': (string);
  /**
   * The kind of problem, such as `node-down`.
   */
  'kind': (string);
  /**
   * The problem's severity: `critical` if something is down, or else `warning`. A risk has the severity `risk`.
   */
  'severity': (string);
  /**
   * The name of the object that has the problem.
   */
  'object': (string);
  'title': (string);
  'cause': (string);
  /**
   * The command that the user should run next.
   */
  'command': (string);
  /**
   * The stack that has the problem. Empty if the problem concerns no stack.
   */
  'stack': (string);
  'serviceIds': (string)[];
  /**
   * The nodes that the problem concerns. For a problem of the link between two nodes, these are both ends.
   */
  'nodeIds': (string)[];
  /**
   * When a leader first saw the problem.
   */
  'sinceMs': (number);
  /**
   * Why waiting is enough, if it is. `command` then only shows the progress.
   */
  'wait'?: (string);
  /**
   * The ID of the listed entry that this one is a consequence of. That entry is not itself a consequence.
   */
  'causedBy'?: (string);
  /**
   * The ID of the task whose log probably has the cause, or else of one of `service_ids`. The entry has no log lines itself, because they
   * may contain secrets. A client reads them with its own rights.
   */
  'logSource'?: (string);
  /**
   * True for a node that is down although its host answers. Its containers and its proxy may then still be running.
   */
  'isHostUp'?: (boolean);
  /**
   * Set if the entry reports checks that the node's agent ran on its host.
   */
  'failedChecks'?: (_tallship_v1_FailedChecks);
  /**
   * True on a risk or an acknowledged entry if the caller's credential may neither acknowledge it nor undo that.
   */
  'needsAdminToAcknowledge'?: (boolean);
  /**
   * The objects whose views show the entry, besides those that it names. Absent if there are none, and in the list of one stack.
   */
  'affected'?: (_tallship_v1_AffectedObjects);
  /**
   * The part of the log of `log_source` that the entry is about. Set whenever `log_source` is.
   */
  'logScope'?: (_tallship_v1_LogScope);
  /**
   * `command`, for programs. A credential that is limited to stacks gets only the kind, because the arguments may name other stacks.
   */
  'remedy'?: (_tallship_v1_Remedy);
  /**
   * Set if `log_source` is a service that depends on other services of its stack, whose logs may have the cause.
   */
  'dependencyLogs'?: (_tallship_v1_DependencyLogs);
  /**
   * True if the service `log_source` answers late or not at all. A client may then ask its containers for which servers they wait.
   */
  'isWaiting'?: (boolean);
}
