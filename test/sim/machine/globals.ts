import { currentProcess } from './process.ts';
import { watchUnlistedJobs } from './real-work.ts';
import type { ScheduledEvent } from './world.ts';

/** When all simulated worlds begin. It is not a full minute, so that no schedule is due at the start. */
export const epochMs = Date.parse('2026-01-01T00:16:40Z');

/** What simulated code holds as a timer. */
export class SimTimer {
  happening: ScheduledEvent | undefined;

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  hasRef(): boolean {
    return true;
  }

  cancel(): void {
    if (this.happening !== undefined) this.happening.isCancelled = true;
    this.happening = undefined;
  }

  [Symbol.dispose](): void {
    this.cancel();
  }
}

type Callback = (...values: unknown[]) => void;

/** A turn of a process's event loop takes some time, never the same. */
const turnMsMax = 0.05;

function startTimer(delayMs: number, run: () => void): SimTimer | undefined {
  const process = currentProcess();
  if (process === undefined) return undefined;
  const timer = new SimTimer();
  timer.happening = process.after(delayMs, run);
  return timer;
}

function startInterval(periodMs: number, run: () => void): SimTimer | undefined {
  const process = currentProcess();
  if (process === undefined) return undefined;
  const timer = new SimTimer();
  const next = (): void => {
    timer.happening = process.after(periodMs, () => {
      // Before the callback, which may cancel it. After a pause it ticks once, as the real one does.
      next();
      run();
    });
  };
  next();
  return timer;
}

function turnMs(): number {
  return (currentProcess()?.machine.world.random() ?? 0) * turnMsMax;
}

/**
 * Gives simulated code a time, a chance and timers of its own, under the names that all code uses. Real code in the
 * same process keeps the real ones. To be called before the code in question is loaded.
 */
export function installGlobals(): void {
  const real = {
    setTimeout: globalThis.setTimeout,
    setInterval: globalThis.setInterval,
    setImmediate: globalThis.setImmediate,
    clearTimeout: globalThis.clearTimeout,
    clearInterval: globalThis.clearInterval,
    clearImmediate: globalThis.clearImmediate,
    now: Date.now,
    random: Math.random,
    elapsed: performance.now.bind(performance),
    timeout: AbortSignal.timeout.bind(AbortSignal),
  };
  watchUnlistedJobs();
  const clearing =
    (clear: (timer: never) => void) =>
    (timer: unknown): void => {
      if (timer instanceof SimTimer) timer.cancel();
      else clear(timer as never);
    };
  Object.assign(globalThis, {
    setTimeout: Object.assign(
      (run: Callback, delayMs = 1, ...values: unknown[]) =>
        startTimer(Math.max(1, delayMs), () => run(...values)) ?? real.setTimeout(run, delayMs, ...values),
      real.setTimeout,
    ),
    setInterval: (run: Callback, delayMs = 1, ...values: unknown[]) =>
      startInterval(Math.max(1, delayMs), () => run(...values)) ?? real.setInterval(run, delayMs, ...values),
    setImmediate: Object.assign(
      (run: Callback, ...values: unknown[]) =>
        startTimer(turnMs(), () => run(...values)) ?? real.setImmediate(run, ...values),
      real.setImmediate,
    ),
    clearTimeout: clearing(real.clearTimeout),
    clearInterval: clearing(real.clearInterval),
    clearImmediate: clearing(real.clearImmediate),
  });
  Date.now = () => {
    const machine = currentProcess()?.machine;
    if (machine === undefined) return real.now();
    return Math.floor(epochMs + machine.world.nowMs + machine.clockOffsetMs);
  };
  Math.random = () => currentProcess()?.machine.world.random() ?? real.random();
  performance.now = () => currentProcess()?.machine.world.nowMs ?? real.elapsed();
  AbortSignal.timeout = (delayMs) => {
    const abort = new AbortController();
    const reason = new DOMException('The operation was aborted due to timeout', 'TimeoutError');
    return startTimer(delayMs, () => abort.abort(reason)) === undefined ? real.timeout(delayMs) : abort.signal;
  };
}
