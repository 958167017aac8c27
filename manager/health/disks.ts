/** Says which tasks have data on a disk. That decides which stacks see the disk's entry, and which failures a full disk explains. */
import { sourceOnNode, writableMountsOf } from '../../proto/model/data/data-mounts.ts';
import type { Task } from '../../proto/model/index.ts';
import type { View } from '../store/index.ts';

/** Whether a task of the disk's node writes to the disk. */
export type WritesTo = (view: View, task: Task) => boolean;

/** Every container has its writable layer and its log on the node's own disk. */
export const writesToNodeDisk: WritesTo = () => true;

export const writesToPool: WritesTo = (view, task) =>
  writableMountsOf(task).some(({ source }) => view.get('REPLICATION', source) !== undefined);

export function writesToPaths(paths: readonly string[]): WritesTo {
  return (view, task) => {
    const node = { nodeId: task.nodeId, hostname: view.get('NODE', task.nodeId)?.description.hostname ?? '' };
    return writableMountsOf(task).some(({ source }) => paths.includes(sourceOnNode(source, node)));
  };
}
