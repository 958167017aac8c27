import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { processEnd, readSmallFile } from '../../host/index.ts';
import type { Context } from '../context.ts';
import { startTicks } from '../lifecycle/start.ts';
import type { ContainerEntry } from '../container-entry.ts';

/** Whether the main process is still running, and its PID has not been reused. */
export async function isProcessAlive(entry: ContainerEntry): Promise<boolean> {
  const { pidTicks } = entry.internal;
  return pidTicks !== '' && (await startTicks(entry.container.pid)) === pidTicks;
}

/** Whether the container's conmon is still running to record the exit. */
export async function isMonitorAlive(context: Context, id: string): Promise<boolean> {
  return (await findMonitor(context.paths.bundle(id), id)) !== undefined;
}

/** Resolves when the conmon of a container, or of the exec in `directory`, has ended; at once when there is none. */
export async function monitorEnd(
  context: Pick<Context, 'paths'>,
  id: string,
  directory = context.paths.bundle(id),
): Promise<void> {
  const pid = await findMonitor(directory, id);
  if (pid !== undefined) await processEnd(pid);
}

async function findMonitor(directory: string, id: string): Promise<number | undefined> {
  try {
    const pid = readFileSync(join(directory, 'conmon.pid'), 'utf8').trim();
    return (await readSmallFile(`/proc/${pid}/cmdline`, 'utf8')).includes(id) ? Number(pid) : undefined;
  } catch {
    return undefined;
  }
}
