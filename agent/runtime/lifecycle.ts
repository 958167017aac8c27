import { constants } from 'node:os';
import { AppError } from '../../proto/rpc/error.ts';
import type { Context } from './context.ts';
import { forget } from './create.ts';
import { endUnit } from './end.ts';
import { thaw } from './freeze.ts';
import type { Execs } from './execs.ts';
import { monitorHealth } from './health.ts';
import { monitorEnd } from './liveness.ts';
import { probePlan, startingHealth } from './health-plan.ts';
import { saveState, saveDesiredState } from './records.ts';
import { startUnit } from './start.ts';
import { sendSignal, stopSignalOf, stopUnit } from './stop.ts';
import type { StopOptions } from './stop.ts';
import type { Unit } from './unit.ts';

/** Runs a change under the container's lock. Throws `notFound` if the container was removed meanwhile. */
export function withContainerLock<T>(context: Context, unit: Unit, change: () => Promise<T>): Promise<T> {
  return context.locks.run(unit.id, async () => {
    context.units.get(unit.id);
    return await change();
  });
}

/**
 * The container state machine. Every change holds the container's lock. Nothing waits for an exit while it holds the lock, because
 * the exit handler needs it.
 */
export class Lifecycle {
  readonly #context: Context;
  readonly #execs: Execs;
  #isClosed = false;

  constructor(context: Context, execs: Execs) {
    this.#context = context;
    this.#execs = execs;
  }

  /** A manual start, which resets the restart count and backoff. */
  async start(unit: Unit): Promise<void> {
    await withContainerLock(this.#context, unit, async () => {
      const { status } = unit.container;
      if (status === 'paused') throw new AppError('conflict', 'cannot start a paused container, try unpause instead');
      if (status === 'removing') {
        throw new AppError('conflict', 'container is marked for removal and cannot be started');
      }
      if (unit.alive) return;
      unit.restartBackoff.reset();
      unit.change({ restartCount: 0 });
      try {
        await this.#startNow(unit);
      } catch (error) {
        if (unit.container.config.autoRemove === true) await this.#removeNow(unit, true);
        throw error;
      }
    });
  }

  async #startNow(unit: Unit): Promise<void> {
    unit.cancelRestart?.();
    if (probePlan(unit.container.config.healthcheck) !== undefined) unit.change({ health: startingHealth });
    await startUnit(this.#context, unit);
    this.watch(unit);
  }

  /** Starts the health checks, and watches conmon. */
  watch(unit: Unit): void {
    unit.healthChecks?.abort();
    unit.healthChecks = new AbortController();
    void monitorHealth(this.#context, this.#execs, unit, unit.healthChecks.signal);
    this.followMonitor(unit);
  }

  /**
   * Kills a container whose conmon was killed, so that its restart policy or service replaces it, as in Docker. Otherwise its next
   * write could end it, and the exit would never be reported.
   */
  followMonitor(unit: Unit): void {
    const { pid } = unit.container;
    monitorEnd(this.#context, unit.id)
      .then(() => (this.#isClosed ? undefined : this.ended(unit, pid)))
      .catch((error: unknown) => this.#logExitError(unit, error));
  }

  /** Like `ended`, in the background. */
  onExit(unit: Unit): void {
    this.ended(unit).catch((error: unknown) => this.#logExitError(unit, error));
  }

  #logExitError({ id }: Unit, error: unknown): void {
    this.#context.log.error({ id, error }, 'failed to handle a container exit');
  }

  /** Handles the exit of the run with this PID. A process that is still alive is killed. */
  async ended(unit: Unit, pid = unit.container.pid): Promise<void> {
    await this.#locked(unit, async () => {
      if (!unit.alive || unit.container.pid !== pid) return;
      const delayMs = await endUnit(this.#context, unit);
      if (delayMs !== undefined) this.#restartLater(unit, delayMs);
      else if (unit.container.config.autoRemove === true && !unit.comesBack) await this.#removeNow(unit, true);
    });
  }

  /** A manual restart. `autoRemove` does not apply to the stop. */
  async restart(unit: Unit, options: StopOptions): Promise<void> {
    unit.comesBack = true;
    try {
      await this.stop(unit, options);
      await this.start(unit);
    } finally {
      unit.comesBack = false;
    }
  }

  #restartLater(unit: Unit, delayMs: number): void {
    unit.cancelRestart = this.#context.clock.after(
      delayMs,
      () => void this.#locked(unit, () => this.#restartNow(unit)),
    );
  }

  async #restartNow(unit: Unit): Promise<void> {
    if (unit.container.status !== 'restarting') return;
    unit.change({ restartCount: unit.container.restartCount + 1 });
    try {
      await this.#startNow(unit);
    } catch (error) {
      // Docker gives up on a container that cannot be started at all: its image or configuration must change first.
      this.#context.log.warn({ id: unit.id, error }, 'failed to restart a container');
    }
  }

  /** Restarts a container that the agent found stopped, as its policy requires. */
  revive(unit: Unit): void {
    unit.change({ status: 'restarting' });
    this.#restartLater(unit, 0);
  }

  async stop(unit: Unit, options: StopOptions = {}): Promise<void> {
    if (!(await this.#keepDown(unit))) return;
    await stopUnit(this.#context, unit, options);
    this.#context.events.emit(unit.container, 'stop');
  }

  /** SIGKILL and the stop signal count as a manual stop. SIGKILL also waits for the exit. */
  async kill(unit: Unit, signal: number): Promise<void> {
    const isLast = signal === constants.signals.SIGKILL;
    const ends = isLast || signal === stopSignalOf(unit);
    if (ends) await this.#keepDown(unit);
    if (!unit.alive) return;
    const gone = unit.gone();
    await sendSignal(this.#context, unit, signal);
    if (ends) await thaw(this.#context, unit);
    if (isLast) await gone;
  }

  /** Records a manual stop, which disables the restart policy. False if the container is not running. */
  #keepDown(unit: Unit): Promise<boolean> {
    return this.#locked(unit, async () => {
      if (unit.container.status === 'removing') return false;
      unit.cancelRestart?.();
      unit.change(unit.container.status === 'restarting' ? { status: 'exited' } : {}, { stoppedByHand: true });
      // Saved before the signal, so that the policy does not restart the container after an agent crash.
      await saveDesiredState(this.#context, unit);
      return unit.alive;
    });
  }

  async remove(unit: Unit, options: { force?: boolean; volumes?: boolean } = {}): Promise<void> {
    if (options.force === true) await this.stop(unit, { signal: 'SIGKILL', timeoutMs: -1 });
    await this.#locked(unit, async () => {
      if (this.#context.units.find(unit.id) !== unit) return;
      const { status, name } = unit.container;
      if (unit.alive || status === 'restarting') {
        const hint = status === 'paused' ? 'unpause and then stop the container' : 'stop the container';
        throw new AppError(
          'conflict',
          `cannot remove container "/${name}": container is ${status}: ${hint} before removing or force remove`,
        );
      }
      await this.#removeNow(unit, options.volumes === true);
    });
  }

  /** The status is saved first, so that the next agent finishes an interrupted removal. */
  async #removeNow(unit: Unit, volumes: boolean): Promise<void> {
    const { units, events } = this.#context;
    // The record must say which volumes to remove.
    unit.change({ status: 'removing' }, volumes ? {} : { anonymousVolumes: [] });
    await saveState(this.#context, unit);
    await this.#removeVolumes(unit);
    await forget(this.#context, unit.id);
    units.delete(unit);
    events.emit(unit.container, 'destroy');
    unit.removed.resolve();
  }

  async #removeVolumes(unit: Unit): Promise<void> {
    for (const name of unit.hidden.anonymousVolumes) {
      await this.#context.volumes.remove(name).catch((error: unknown) => {
        // As in Docker, it stays if another container now uses it by name.
        this.#context.log.info({ volume: name, error }, 'failed to remove an anonymous volume');
      });
    }
  }

  /** Stops supervising. The containers keep running. */
  close(): void {
    this.#isClosed = true;
    for (const unit of this.#context.units.all()) {
      unit.healthChecks?.abort();
      unit.cancelRestart?.();
    }
  }

  #locked<T>(unit: Unit, task: () => Promise<T>): Promise<T> {
    return this.#context.locks.run(unit.id, task);
  }
}
