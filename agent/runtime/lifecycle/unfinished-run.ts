import { join } from 'node:path';
import { killMatching } from '../processes/kill-matching.ts';
import { removeCgroups } from '../resources/cgroups.ts';
import { clearRun } from './start.ts';
import type { Context } from '../context.ts';

/**
 * Cleans up a run whose start was interrupted by an agent crash. conmon and crun are killed first, or they could finish the start
 * after the cleanup.
 */
export async function clearUnfinishedRun(context: Context, id: string): Promise<void> {
  // The bundle's path is on the command line of conmon, of crun, and of a main process before its exec.
  await killMatching(context.clock, context.paths.bundle(id));
  await clearRun(context, id);
  await removeCgroups(join(context.cgroupParent, id));
}
