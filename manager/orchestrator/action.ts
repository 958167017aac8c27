import type { HookRole } from '../../proto/model/services/pre-start.ts';
import type { FailedRelease } from '../../proto/gen/tallship/v1/FailedRelease.ts';
import type { ReleaseBaseline } from '../../proto/gen/tallship/v1/ReleaseBaseline.ts';
import type { StackBaseline } from '../../proto/gen/tallship/v1/StackBaseline.ts';
import type { UpdateStatus } from '../../proto/gen/tallship/v1/UpdateStatus.ts';
import type { Fault } from '../../proto/model/health/faults/fault.ts';

/**
 * A change that the orchestrator has planned. Each action is applied separately to the latest state, and only if its precondition still
 * holds.
 */
export type Action =
  /** Creates a task in a slot. With `waits`, the task is prepared but does not start until a `release` action. */
  | {
      readonly type: 'start';
      readonly slot: number;
      readonly nodeId: string;
      readonly waits: boolean;
      readonly notBeforeMs: number;
      /** The ID of the task whose spec the new task reuses. If empty, the service's current spec is used. */
      readonly likeTaskId: string;
      /** The restart history to store in the new task's `attemptsAtMs` and `crashes` fields. */
      readonly attemptsAtMs: number[];
      readonly crashes: number;
      readonly canaryPercent?: number;
    }
  /** Changes a canary task's share of the requests. An undefined `percent` makes it an ordinary task. */
  | { readonly type: 'setCanary'; readonly taskId: string; readonly percent: number | undefined }
  /** Resets a task's crash count, once the task has run for long enough to end its slot's crash loop. */
  | { readonly type: 'recover'; readonly taskId: string }
  /** Cancels the move of a task that an automatic rebalance has chosen. */
  | { readonly type: 'stay'; readonly taskId: string }
  /** Makes a task run or skip the `pre_start` hooks that its service's replicas share. */
  | { readonly type: 'decideHooks'; readonly taskId: string; readonly role: HookRole }
  /** Lets a prepared task start. */
  | { readonly type: 'release'; readonly taskId: string }
  /**
   * Stops a task. SHUTDOWN keeps the task in the history, and REMOVE deletes it. With `takesTurn`, the task is stopped only if the other
   * members of its group are still healthy.
   */
  | {
      readonly type: 'stop';
      readonly taskId: string;
      readonly desiredState: 'SHUTDOWN' | 'REMOVE';
      readonly takesTurn?: true;
    }
  /** Sets or clears `Task.waitsFor`, the reason why a task keeps running although it is due to stop. */
  | { readonly type: 'explainWait'; readonly taskId: string; readonly reason: string | undefined }
  /**
   * Shuts down a task whose node is down. After `evict`, the task may keep running if its node returns (see `adopt`). After `writeOff`, it
   * may not.
   */
  | {
      readonly type: 'evict' | 'writeOff';
      readonly taskId: string;
      readonly reason: string;
      readonly fault?: Fault | undefined;
    }
  /** Readopts an evicted task whose node has returned. The task keeps running, and its replacements are removed. */
  | { readonly type: 'adopt'; readonly taskId: string; readonly replacementIds: readonly string[] }
  | { readonly type: 'orphan'; readonly taskId: string }
  | { readonly type: 'forget'; readonly taskId: string }
  | {
      readonly type: 'progress';
      readonly update: UpdateStatus;
      readonly baseline?: ReleaseBaseline;
    }
  /** Stores that visitors' requests have rejected a release. Without `failed`, removes that record. */
  | { readonly type: 'setFailedRelease'; readonly release: string; readonly failed?: FailedRelease }
  /** Stores how the domains of the service's stack work before an update that no deployment has caused. */
  | { readonly type: 'setStackBaselines'; readonly baselines: ReadonlyMap<string, StackBaseline> }
  /** Rolls the service back to its previous spec. */
  | { readonly type: 'rollBack'; readonly update: UpdateStatus }
  /** Drops the settings that the service retains from earlier specs, except those that are waiting for a deploy. */
  | { readonly type: 'withdraw' }
  /** Starts a scheduled run of a job. With `skips`, the run is skipped because the previous run is still active. */
  | { readonly type: 'run'; readonly skips: boolean }
  | { readonly type: 'removeService' };

export type StartAction = Extract<Action, { type: 'start' }>;

/** Collects a service's actions and the time at which to plan it again even without a change. */
export class Plan {
  readonly actions: Action[] = [];
  wakeAtMs: number | undefined;

  add(action: Action): void {
    this.actions.push(action);
  }

  /** Whether `atMs` has been reached. If not, the service is scheduled to be planned again at that time. */
  isDue(atMs: number, nowMs: number): boolean {
    if (atMs > nowMs) this.wakeAt(atMs);
    return atMs <= nowMs;
  }

  wakeAt(atMs: number): void {
    this.wakeAtMs = Math.min(atMs, this.wakeAtMs ?? atMs);
  }
}
