import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { timestamp } from './context.ts';
import type { Context } from './context.ts';
import { readExitCode } from './exits.ts';
import { saveState } from './records.ts';
import { restartDelay } from './restart-policy.ts';
import { clearRun } from './start.ts';
import type { Unit } from './unit.ts';

/** For a process whose end nobody saw: the host went down, or conmon was killed. */
const unknownExitCode = 255;

/**
 * Deals with the end of process 1, and brings it about when only conmon has ended. The caller holds the container's lock. Resolves to the
 * time to wait before the next start, or undefined when the container stays down.
 */
export async function endUnit(context: Context, unit: Unit): Promise<number | undefined> {
  const { shutdownExit } = unit.hidden;
  const exitCode = shutdownExit?.exitCode ?? (await readExitCode(context.paths.exits, unit.id)) ?? unknownExitCode;
  const oomKilled = existsSync(join(context.paths.bundle(unit.id), 'oom'));
  unit.healthChecks?.abort();
  if (oomKilled) context.events.emit(unit.container, 'oom');
  await clearRun(context, unit.id).catch((error: unknown) => {
    // The container is over whatever is left of it; the next start or removal cleans up again.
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
