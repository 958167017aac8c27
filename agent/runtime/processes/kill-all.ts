import { readFileSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { AppError } from '../../../proto/rpc/error.ts';
import { signalProcess } from '../../host/index.ts';
import type { ContainerEntry } from '../container-entry.ts';
import type { Context } from '../context.ts';
import { processCgroupOf } from '../resources/stats.ts';

/**
 * Sends SIGKILL to every process in a container's cgroups, and throws unless that is certain. While a disk hangs, the OCI runtime may not
 * start and the agent's threads may all be blocked, so this makes only synchronous calls.
 */
export function killAll(context: Context, entry: ContainerEntry): void {
  const directory = processCgroupOf(context, entry);
  const list = (): number[] =>
    readdirSync(directory, { recursive: true, encoding: 'utf8' })
      .filter((path) => basename(path) === 'cgroup.procs')
      .flatMap((path) => readFileSync(join(directory, path), 'utf8').split('\n').filter(Boolean).map(Number));
  const killed = new Set<number>();
  // A process that is killed cannot fork, so the search ends.
  for (let found = new Set(list()); found.size > 0; found = new Set(list()).difference(killed))
    for (const pid of found) {
      signalProcess(pid, 'SIGKILL');
      killed.add(pid);
    }
  if (!killed.has(entry.container.pid))
    throw new AppError('failedPrecondition', `the main process of container ${entry.id} is not in ${directory}`);
}
