import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { timestamp } from './context.ts';
import type { Context } from './context.ts';
import { readExitCode } from './exits.ts';
import { saveState } from './records.ts';
import { restartDelay } from './restart-policy.ts';
import { clearRun } from './start.ts';
import type { Unit } from './unit.ts';

/** For an exit that was not recorded, because the host went down or conmon was killed. */
const unknownExitCode = 255;

/**
 * Handles the exit of the main process, and kills it if only conmon has exited. The caller holds the container's lock. Returns the
 * delay before a restart, or undefined for none.
 */
export async function endUnit(context: Context, unit: Unit): Promise<number | undefined> {
  const { shutdownExit } = unit.hidden;
  const exitCode = shutdownExit?.exitCode ?? (await readExitCode(context.paths.exits, unit.id)) ?? unknownExitCode;
  const oomKilled = existsSync(join(context.paths.bundle(unit.id), 'oom'));
  unit.healthChecks?.abort();
  if (oomKilled) context.events.emit(unit.container, 'oom');
  await clearRun(context, unit.id).catch((error: unknown) => {
    // The container has still exited. The next start or removal repeats the cleanup.
    context.log.warn({ id: unit.id, error }, 'failed to clean up an exited container');
  });
  const ranMs = context.clock.now() - Date.parse(unit.container.startedAt);
  const delayMs = restartDelay(
    {
      policy: unit.container.config.restart ?? { name: 'no' },
      // An interrupted container has not completed its work, even if it exited with 0.
      exitCode: shutdownExit === undefined ? exitCode : unknownExitCode,
      stoppedByHand: unit.hidden.stoppedByHand,
      restartCount: unit.container.restartCount,
      ranMs,
    },
    unit.restartBackoff,
  );
  const over = { pid: 0, exitCode, oomKilled, finishedAt: timestamp(context.clock), sandboxPath: '', endpoints: [] };
  unit.change({ ...over, status: delayMs === undefined ? 'exited' : 'restarting' }, { pidTicks: '' });
  if (shutdownExit !== undefined)
    unit.change({ ...shutdownExit, error: 'stopped by a host shutdown' }, { shutdownExit: undefined });
  await saveState(context, unit);
  const execDuration = String(Math.max(0, Math.floor(ranMs / 1000)));
  context.events.emit(unit.container, 'die', { execDuration, exitCode: String(exitCode) });
  unit.ended();
  return delayMs;
}
