import { sleep, type Clock } from '../../proto/base/index.ts';
import { isFinal, isWanted, type Task } from '../../proto/model/index.ts';
import { findRival, sharesData, type Container, type Runtime, type WriterVolumes } from '../runtime/index.ts';
import type { TaskRunner } from './task-runner.ts';

export interface WriterGateOptions {
  readonly runtime: Pick<Runtime, 'list'>;
  readonly volumes: WriterVolumes;
  readonly runnerOf: (taskId: string) => Pick<TaskRunner, 'task' | 'stop' | 'interruption'> | undefined;
  readonly clock: Clock;
}

const pollMs = 250;

/**
 * Delays a task's start until no conflicting container uses its data. The leader cannot do this alone, because it does not know about
 * standalone containers, an image's command, or whether a task that it has given up on still runs.
 */
export class WriterGate {
  readonly #options: WriterGateOptions;
  /** The runners of tasks that were allowed to start. They count as writers even before their containers run. */
  readonly #admitted = new WeakSet<object>();

  constructor(options: WriterGateOptions) {
    this.#options = options;
  }

  async admit(
    task: Task,
    container: Container,
    onWaiting: (reason: string) => void,
    signal: AbortSignal,
  ): Promise<void> {
    if (container.mounts.every(({ readOnly }) => readOnly)) return;
    let reported = '';
    for (let reason = this.#obstacle(task, container); reason !== ''; reason = this.#obstacle(task, container)) {
      if (reason !== reported) onWaiting(reason);
      reported = reason;
      await sleep(this.#options.clock, pollMs, signal);
    }
    const runner = this.#options.runnerOf(task.id);
    if (runner !== undefined) this.#admitted.add(runner);
  }

  #obstacle(task: Task, container: Container): string {
    const { runtime, volumes, runnerOf } = this.#options;
    const others = runtime
      .list()
      .filter(({ config, mounts }) => mounts.length > 0 && config.taskId !== task.id)
      .map((other) => ({ container: other, isActive: this.#isActive(other) }));
    const outgoing = others.find(({ container: other, isActive }) => {
      const owner = isActive ? runnerOf(other.config.taskId ?? '')?.task : undefined;
      const isOutgoing =
        owner !== undefined && isSameSlot(owner, task) && (!isWanted(owner) || isFinal(owner.status.state));
      return isOutgoing && sharesData(container, other, volumes);
    });
    if (outgoing !== undefined) return `waiting for container ${outgoing.container.name} to stop`;
    const rival = findRival(container, others, volumes);
    if (rival === undefined) return '';
    const runner = runnerOf(rival.container.config.taskId ?? '');
    if (runner === undefined) return rival.reason;
    // Stop an older task of the same slot. Otherwise, in a start-first update of a database that the leader has not recognized, each task
    // would wait for the other.
    const isReplaced = isSameSlot(runner.task, task) && runner.task.createdAtMs < task.createdAtMs;
    if (isReplaced) void runner.stop();
    return isReplaced || !isWanted(runner.task)
      ? `waiting for container ${rival.container.name} to stop`
      : rival.reason;
  }

  #isActive({ status, config }: Container): boolean {
    if (status === 'running' || status === 'paused' || status === 'restarting') return true;
    const runner = this.#options.runnerOf(config.taskId ?? '');
    if (runner === undefined || isFinal(runner.task.status.state)) return false;
    // A container that is stopped within its task keeps its claim on its data.
    return status === 'created' ? this.#admitted.has(runner) : runner.interruption.stopped !== undefined;
  }
}

function isSameSlot(a: Task, b: Task): boolean {
  return a.serviceId === b.serviceId && a.slot === b.slot;
}
