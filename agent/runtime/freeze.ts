import { AppError } from '../../proto/rpc/error.ts';
import type { Context } from './context.ts';
import { runOciCommand } from './monitor.ts';
import { saveState } from './records.ts';
import type { Unit } from './unit.ts';

/** Pauses or resumes a container. The caller holds the container's lock. */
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

/** A paused container must be resumed to stop: frozen processes ignore signals, on cgroup v1 even SIGKILL. */
export async function thaw(context: Context, unit: Unit): Promise<void> {
  await context.locks.run(unit.id, async () => {
    if (unit.container.status !== 'paused') return;
    await setFrozen(context, unit, false).catch((error: unknown) => {
      // On cgroup v2, it may have exited already.
      context.log.info({ id: unit.id, error }, 'failed to unpause a container');
    });
  });
}
