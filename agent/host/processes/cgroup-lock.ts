import { join } from 'node:path';
import { readSmallFile, writeSmallFile } from '../files.ts';

let procsFile: string | undefined;
let isPreparing = false;

/**
 * Speeds up the OCI runtime's move of a new container into its cgroup. The first cgroup move after a pause waits for an RCU grace period,
 * often 15 ms, but moves soon afterwards do not. This function starts that wait early and in the background, by moving the agent into the
 * cgroup that it is already in.
 */
export function prepareCgroupMove(): void {
  if (isPreparing) return;
  isPreparing = true;
  void rejoinOwnCgroup()
    // A failure is harmless: the OCI runtime then waits for the grace period itself.
    .catch(() => undefined)
    .finally(() => (isPreparing = false));
}

async function rejoinOwnCgroup(): Promise<void> {
  if (procsFile === undefined) {
    const groups = await readSmallFile('/proc/self/cgroup', 'utf8');
    const [, hierarchy = '', group = ''] = /^\d+:(pids):(.*)$/m.exec(groups) ?? /^0:():(.*)$/m.exec(groups) ?? [];
    procsFile = join('/sys/fs/cgroup', hierarchy, group, 'cgroup.procs');
  }
  // Write only if the cgroup already lists the agent. The agent may have been moved since the path was read, and an agent in a container
  // may see another cgroup under the same path.
  const pid = String(process.pid);
  if ((await readSmallFile(procsFile, 'utf8')).split('\n').includes(pid))
    await writeSmallFile(procsFile, pid, { flag: 'r+' });
}
