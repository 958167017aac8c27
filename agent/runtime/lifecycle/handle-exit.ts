import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describeFault } from '../../../proto/model/health/faults/fault.ts';
import { timestamp } from '../context.ts';
import type { Context } from '../context.ts';
import { readExitCode } from '../processes/exits.ts';
import { saveState } from '../records.ts';
import { restartDelay } from './restart-policy.ts';
import { clearRun } from './start.ts';
import { oomKills } from '../resources/stats.ts';
import type { ContainerEntry } from '../container-entry.ts';
import type { Container } from '../container.ts';

/** The exit code reported when none was recorded, because the host went down or conmon was killed. */
const unknownExitCode = 255;

/**
 * Handles the exit of a container's main process. If only conmon has exited, the process is killed. The caller holds the container's lock.
 * Returns the delay before a restart, or undefined if there is none.
 */
export async function handleExit(context: Context, entry: ContainerEntry): Promise<number | undefined> {
  const { shutdownExit } = entry.internal;
  const recorded = shutdownExit?.exitCode ?? (await readExitCode(context.paths.exits, entry.id));
  const exitCode = recorded ?? unknownExitCode;
  // Check the cgroup's OOM kill count as well as conmon's `oom` file. conmon can see the exit before the OOM notification, and on cgroup v1
  // it gets no notification when the whole host is out of memory.
  const oomKilled = existsSync(join(context.paths.bundle(entry.id), 'oom')) || (await oomKills(context, entry)) > 0;
  entry.healthChecks?.abort();
  if (oomKilled) context.events.emit(entry.container, 'oom');
  await clearRun(context, entry.id).catch((error: unknown) => {
    // Continue despite a failed cleanup, because the container has still exited. The next start or removal repeats the cleanup.
    context.log.warn({ id: entry.id, error }, 'failed to clean up an exited container');
  });
  const ranMs = context.clock.now() - Date.parse(entry.container.startedAt);
  const delayMs = restartDelay(
    {
      policy: entry.container.config.restart ?? { name: 'no' },
      // Treat a stop by a host shutdown as a failure. The container has not completed its work, even if it exited with 0.
      exitCode: shutdownExit === undefined ? exitCode : unknownExitCode,
      stoppedByHand: entry.internal.stoppedByHand,
      restartCount: entry.container.restartCount,
      ranMs,
    },
    entry.restartBackoff,
  );
  const over = { pid: 0, exitCode, oomKilled, finishedAt: timestamp(context.clock), sandboxPath: '', endpoints: [] };
  entry.change(
    { ...over, exitFault: undefined, status: delayMs === undefined ? 'exited' : 'restarting' },
    { pidTicks: '' },
  );
  if (shutdownExit !== undefined)
    entry.change({ ...shutdownExit, ...endedBy('host-shut-down') }, { shutdownExit: undefined });
  // Explain an unrecorded exit only for tasks, because Docker's clients expect a standalone container to have just the exit code.
  else if (recorded === undefined && entry.container.config.taskId) entry.change(endedBy('host-went-down'));
  await saveState(context, entry);
  const execDuration = String(Math.max(0, Math.floor(ranMs / 1000)));
  context.events.emit(entry.container, 'die', { execDuration, exitCode: String(exitCode) });
  entry.ended();
  return delayMs;
}

function endedBy(kind: NonNullable<Container['exitFault']>): Pick<Container, 'error' | 'exitFault'> {
  return { error: describeFault({ kind, params: {} }), exitFault: kind };
}
