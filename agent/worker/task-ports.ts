import type { Clock, Log } from '../../proto/base/index.ts';
import type { Fault } from '../../proto/model/health/faults/fault.ts';
import type { Listener, Task } from '../../proto/model/index.ts';
import type { Container, ContainerConfig, Runtime } from '../runtime/index.ts';
import type { Fence } from './lease/fence.ts';
import type { HookRuntime } from './hooks.ts';
import type { InterruptionRecord } from './interruption-record.ts';
import type { SiblingRunner } from './siblings.ts';
import type { PendingHooks } from './task-store.ts';

export type TaskRuntime = HookRuntime & Pick<Runtime, 'stop'>;

/** A task's role behind published ports. A `fallback` task gets traffic only while its service has no healthy task. */
export type BackendRole = 'ready' | 'fallback' | 'none';

/** Gets the fault that delays a task, and undefined when that fault is over. */
export type FaultListener = (fault: Fault | undefined) => void;

export interface TaskPorts {
  readonly runtime: TaskRuntime;
  /** Every task on this node, for sharing namespaces and volumes. */
  readonly tasks: () => readonly Task[];
  readonly runnerOf: (taskId: string) => SiblingRunner | undefined;
  /** Pulls the image, waits for the networks and returns the container's configuration. */
  readonly prepare: (task: Task, signal: AbortSignal, onFault: FaultListener) => Promise<ContainerConfig>;
  /** Resolves when no other container's use of the same data forbids the start. */
  readonly admit: (
    task: Task,
    container: Container,
    onWaiting: (reason: string) => void,
    signal: AbortSignal,
  ) => Promise<void>;
  /** Adds the container to the backends of its published ports, or removes it. */
  readonly serve: (task: Task, role: BackendRole) => Promise<void>;
  /** The TCP ports that are open in a network namespace. Throws if it is gone. */
  readonly listeners: (namespace: string) => readonly Listener[];
  /** Rewrites a task's secrets and configs and signals its container; see `reloadContainer`. */
  readonly reload: (task: Task) => Promise<void>;
  /** Resolves when the process has ended, long before the runtime has cleaned up after it. */
  readonly processEnd: (pid: number) => Promise<void>;
  readonly pendingHooks: PendingHooks;
  readonly interruptionRecord: InterruptionRecord;
  /** Saves and reports a new status. */
  readonly onStatus: (task: Task) => void;
  /**
   * The lease of a task that may run only while the leader renews it. The task's final status frees the lease, so that status must not be
   * reported while the container runs.
   */
  readonly fence?: Pick<Fence, 'leaseFile' | 'explains' | 'hold' | 'leave' | 'expire' | 'release'> | undefined;
  readonly clock: Clock;
  readonly log: Log;
}
