import { SerialQueue, untilAborted, type Clock, type Log } from '../../proto/base/index.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import type { Container, StopOptions } from '../runtime/index.ts';
import type { Goal, InterruptionRecord } from './interruption-record.ts';

/** How long a request to run waits for what forbids the start. The request then fails, and the container still starts when it may. */
export const startWaitMsMax = 60_000;

export interface InterruptionPorts {
  readonly record: InterruptionRecord;
  /** Stops the container, and resolves when it has exited. */
  readonly stop: (id: string, options: StopOptions) => Promise<void>;
  /** Reports that the container does not serve. */
  readonly report: (container: Container, goal: Goal, waitReason: string) => void;
  readonly clock: Clock;
  readonly log: Log;
}

/** The steps that start a stopped container again. */
export interface StartSteps {
  /** Resolves when the container may start. */
  readonly admit: (onWaiting: (reason: string) => void, signal: AbortSignal) => Promise<void>;
  readonly launch: () => Promise<Container>;
  /** Runs the hooks that follow a start. */
  readonly finish: (container: Container) => Promise<Container>;
}

interface StoppedRun {
  readonly container: Container;
  /** Resolves when the container has exited. */
  readonly stopped: Promise<void>;
  /** Resolves when the container runs again, or with the reason why it never will. */
  readonly outcome: PromiseWithResolvers<string | undefined>;
  waitReason: string;
}

/** Stops a task's container and starts it again within the task, which keeps its slot, addresses, data and lease meanwhile. */
export class Interruption {
  readonly #ports: InterruptionPorts;
  readonly #writes = new SerialQueue();
  #run: StoppedRun | undefined;
  #goal: Goal | undefined;
  #goalChanged = new AbortController();
  #launch: Promise<unknown> | undefined;
  /** Holds back a start that the previous agent intended, because the leader may have replaced the task since. */
  readonly #confirmed = Promise.withResolvers<void>();

  constructor(ports: InterruptionPorts) {
    this.#ports = ports;
  }

  /** Undefined while the container is left to run. */
  get goal(): Goal | undefined {
    return this.#goal;
  }

  /** Set from the request to stop the container until it runs again. Resolves when the container has exited. */
  get stopped(): Promise<void> | undefined {
    return this.#run?.stopped;
  }

  /** Set while the container is being started again. Wait for it before any request, which then applies to the new run. */
  get launch(): Promise<unknown> | undefined {
    return this.#launch;
  }

  /** Continues an interruption that the previous agent began. */
  adopt(container: Container): void {
    const goal = this.#ports.record.read(container.startedAt);
    if (goal !== undefined) this.#request(container, goal, {});
  }

  /** Call this when the leader has assigned the task to this agent. */
  confirm(): void {
    this.#confirmed.resolve();
  }

  /** Resolves when the container has stopped and stays stopped. */
  async hold(container: Container, options: StopOptions): Promise<void> {
    const run = this.#request(container, 'hold', options);
    const { signal } = this.#goalChanged;
    await Promise.all([run.stopped, this.#writes.settled()]);
    if (!signal.aborted) return;
    throw new AppError(
      'conflict',
      `container ${container.name} was not kept stopped: ${toAppError(signal.reason).message}`,
    );
  }

  /** Resolves when the container runs again. */
  async restart(container: Container, options: StopOptions): Promise<void> {
    this.confirm();
    const run = this.#request(container, 'run', options);
    const { signal } = this.#goalChanged;
    await run.stopped;
    const overdue = Promise.withResolvers<string>();
    const cancel = this.#ports.clock.after(startWaitMsMax, () => {
      if (this.#run === run && this.#launch === undefined)
        overdue.resolve(`${run.waitReason}; it starts as soon as it can`);
    });
    const failure = await untilAborted(Promise.race([run.outcome.promise, overdue.promise]), signal)
      .catch((error: unknown) => toAppError(error).message)
      .finally(cancel);
    if (failure !== undefined) throw new AppError('conflict', `container ${container.name} does not run: ${failure}`);
  }

  /** Stops the container until it may run again, unless it is already being stopped. Resolves when it has exited. */
  suspend(container: Container): Promise<void> {
    this.confirm();
    return (this.#run ?? this.#request(container, 'run', {})).stopped;
  }

  /** Lets the task end when its container has exited, which the caller brings about. */
  async end(): Promise<void> {
    if (this.#run === undefined) this.#goal = 'end';
    else this.#request(this.#run.container, 'end', {});
    await this.#writes.settled();
  }

  /**
   * Call this when the container has exited. Returns the container once it runs again, or undefined if the run was not interrupted. Throws
   * if the task must end instead, as it must when `ended` aborts.
   */
  async resume(steps: StartSteps, ended: AbortSignal): Promise<Container | undefined> {
    const run = this.#run;
    if (run === undefined) return undefined;
    try {
      await run.stopped;
      const container = await steps.finish(await this.#launchWhenAdmitted(run, steps, ended));
      run.outcome.resolve(ended.aborted ? toAppError(ended.reason).message : undefined);
      return container;
    } catch (error) {
      run.outcome.resolve(toAppError(error).message);
      this.#goalChanged.abort(error);
      throw error;
    }
  }

  async #launchWhenAdmitted(run: StoppedRun, steps: StartSteps, ended: AbortSignal): Promise<Container> {
    let signal: AbortSignal;
    do {
      ended.throwIfAborted();
      if (this.#goal === 'end') throw new AppError('cancelled', 'its container was stopped and not started again');
      signal = AbortSignal.any([ended, this.#goalChanged.signal]);
      await this.#admit(run, steps, signal);
    } while (signal.aborted);
    const launched = steps.launch().finally(() => {
      this.#run = undefined;
      this.#goal = undefined;
      this.#launch = undefined;
      this.#goalChanged = new AbortController();
    });
    this.#launch = launched.catch(() => undefined);
    return launched;
  }

  /** Resolves when the container is to run and may start, or when the signal aborts. */
  async #admit(run: StoppedRun, steps: StartSteps, signal: AbortSignal): Promise<void> {
    const onWaiting = (reason: string): void => {
      if (signal.aborted || reason === run.waitReason) return;
      run.waitReason = reason;
      this.#ports.report(run.container, 'run', reason);
    };
    try {
      if (this.#goal === 'hold') await untilAborted(new Promise(() => undefined), signal);
      await untilAborted(this.#confirmed.promise, signal);
      await steps.admit(onWaiting, signal);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  #request(container: Container, goal: Goal, options: StopOptions): StoppedRun {
    const { record, report, stop, log } = this.#ports;
    if (this.#run !== undefined && goal === this.#goal) return this.#run;
    this.#goal = goal;
    this.#goalChanged.abort(new AppError('conflict', 'another command has overtaken this one'));
    this.#goalChanged = new AbortController();
    report(container, goal, '');
    // Only log a failure, because a container must be stoppable on a full disk. The record matters only if the agent restarts.
    const saved = this.#writes
      .run(() => record.write(container.startedAt, goal))
      .catch((err: unknown) => log.warn({ err, container: container.name }, 'cannot record why a container stops'));
    this.#run ??= {
      container,
      // Save the record first, or the next agent would take the exit for the end of the task.
      stopped: saved.then(() => stop(container.id, options)),
      outcome: Promise.withResolvers(),
      waitReason: '',
    };
    // Nobody may be waiting for a stop that fails, as after `adopt`.
    this.#run.stopped.catch((err: unknown) => log.warn({ err, container: container.name }, 'stop failed'));
    this.#run.waitReason = '';
    return this.#run;
  }
}
