import { setImmediate } from 'node:timers/promises';

/** A long computation that yields after each small step. */
export type Steps<Result = void> = Generator<void, Result, void>;

const sliceStepsMax = 2000;

export function runAtOnce<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Lets the event loop run between slices: a leader that blocks it for an election timeout loses its term. */
export async function runInSlices<Result>(steps: Steps<Result>): Promise<Result> {
  for (let count = 1; ; count += 1) {
    const step = steps.next();
    if (step.done === true) return step.value;
    if (count % sliceStepsMax === 0) await setImmediate();
  }
}
