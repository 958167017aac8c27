import type { Task } from '../../../proto/model/index.ts';
import { isActive, isFailingCheck } from '../../../proto/model/services/task-status.ts';
import { isWatchingRequests } from '../../orchestrator/index.ts';
import type { ChangeEvent } from '../../store/index.ts';

/** The state of a task, in which a health check that fails does not count as a step forward. */
export function stageOf(task: Task): Task['status']['state'] {
  return isFailingCheck(task) ? 'STARTING' : task.status.state;
}

/** Another attempt after a failure is no progress. */
export function isFirstAttempt(task: Task): boolean {
  return isActive(task) && task.crashes === undefined;
}

function stepOf(task: Task | undefined): string | undefined {
  return task !== undefined && isFirstAttempt(task) ? stageOf(task) : undefined;
}

/** When each service last made a step toward running, as far as this leader has seen. */
export class Progress {
  readonly #atMs = new Map<string, number>();

  atMsOf(serviceId: string): number | undefined {
    return this.#atMs.get(serviceId);
  }

  observe({ kind, action, object, previous }: ChangeEvent, nowMs: number): void {
    if (kind === 'TASK' && action !== 'removed' && stepOf(object) !== stepOf(previous))
      this.#atMs.set(object.serviceId, nowMs);
    // The end of the watch over a release's requests is a step too.
    if (kind === 'SERVICE' && previous !== undefined && isWatchingRequests(previous)) this.#atMs.set(object.id, nowMs);
  }

  forget(serviceId: string): void {
    this.#atMs.delete(serviceId);
  }
}
