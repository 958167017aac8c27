import { untilAborted } from '../../proto/base/abort.ts';
import type { WaitCondition } from './port.ts';
import type { Unit } from './unit.ts';

/** Waits for the condition, and returns the exit code of the last run. */
export async function waitForUnit(
  unit: Unit,
  condition: WaitCondition,
  signal?: AbortSignal,
): Promise<{ exitCode: number; error: string }> {
  const end = reached(unit, condition);
  await (signal === undefined ? end : untilAborted(end, signal));
  return { exitCode: unit.container.exitCode, error: unit.container.error };
}

function reached(unit: Unit, condition: WaitCondition): Promise<void> {
  switch (condition) {
    case 'not-running':
      return unit.gone();
    case 'next-exit':
      return unit.nextEnd();
    case 'removed':
      return unit.removed.promise;
  }
}
