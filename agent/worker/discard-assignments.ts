import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { NetworkSync, type ClusterNetwork } from './network-sync.ts';
import type { WorkerOptions } from './worker.ts';

export interface DiscardOptions extends Pick<WorkerOptions, 'directory' | 'clock' | 'log'> {
  readonly runtime: Pick<WorkerOptions['runtime'], 'list' | 'stop' | 'remove'>;
  readonly network: ClusterNetwork;
}

/** Removes the cluster's tasks, networks and published ports from a node that leaves while it is locked. Volumes stay. */
export async function discardAssignments(options: DiscardOptions): Promise<void> {
  const { directory, runtime, log } = options;
  const remove = async ({ id }: { readonly id: string }): Promise<void> => {
    try {
      await runtime.stop(id);
      await runtime.remove(id, { force: true });
    } catch (error) {
      log.warn({ err: error, container: id }, "cannot remove a task's container");
    }
  };
  const containers = runtime.list().filter(({ config }) => config.taskId);
  await Promise.all(containers.map(remove));
  await rm(join(directory, 'tasks'), { recursive: true, force: true });
  const fetch = (): Promise<never> => Promise.reject(new Error('this node has left the cluster'));
  await new NetworkSync({ ...options, fetch, onApplied: () => undefined }).clear();
}
