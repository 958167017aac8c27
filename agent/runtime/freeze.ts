import { AppError } from '../../proto/rpc/error.ts';
import type { Context } from './context.ts';
import { runOciCommand } from './monitor.ts';
import { saveState } from './records.ts';
import type { Unit } from './unit.ts';

/** Holds all processes of a container where they are, or lets them go on. The caller holds the container's lock. */
export async function setFrozen(context: Context, unit: Unit, frozen: boolean): Promise<void> {
  if (!unit.alive) throw new AppError('conflict', `Container ${unit.id} is not running`);
  const paused = unit.container.status === 'paused';
  if (paused === frozen) {
    throw new AppError('conflict', `Container ${unit.id} is ${paused ? 'already' : 'not'} paused`);
  }
  await runOciCommand(context.tools, frozen ? 'pause' : 'resume', unit.id);
  unit.change({ status: frozen ? 'paused' : 'running' });
  await saveState(context, unit);
  context.events.emit(unit.container, frozen ? 'pause' : 'unpause');
}

/** Frozen processes do not heed a signal, in version 1 of control groups not even the last one: to end, they must go on. */
export async function thaw(context: Context, unit: Unit): Promise<void> {
  await context.locks.run(unit.id, async () => {
    if (unit.container.status !== 'paused') return;
    await setFrozen(context, unit, false).catch((error: unknown) => {
      // With version 2 it may have ended already.
      context.log.info({ id: unit.id, error }, 'failed to unpause a container');
    });
  });
}
