import { sourceOnNode, writableMountsOf } from '../../proto/model/data/data-mounts.ts';
import type { Task } from '../../proto/model/index.ts';
import { storageOf, type View } from '../store/index.ts';

/** Names the copies of data that a task can write to. Two tasks get the same name for a mount only if both see the same files there. */
export type CopiesOf = (task: Task) => readonly string[];

/** Disposable data counts, because a task may rely on a hook to fill its cache. `tasks` are all tasks of one service. */
export function copiesAmong(view: View, tasks: readonly Task[]): CopiesOf {
  let declaresVolumes: boolean | undefined;
  const known = new Map<Task, string[]>();
  return (task) => {
    // Volumes that the image declares are known only from the nodes' reports. This task's node may have yet to send one, but that of a task
    // which has run the hooks has: an agent reports a new container's volumes ahead of the task's next status.
    declaresVolumes ??= tasks.some((one) => isReportedWithVolumes(view, one));
    const copies = known.get(task) ?? copiesOf(view, task, declaresVolumes);
    known.set(task, copies);
    return copies;
  };
}

function isReportedWithVolumes(view: View, { nodeId, serviceId, slot }: Task): boolean {
  const node = view.get('NODE', nodeId);
  return node !== undefined && storageOf(view, node).anonymousSlots.includes(`${serviceId}.${slot}`);
}

function copiesOf(view: View, task: Task, declaresVolumes: boolean): string[] {
  const { id, nodeId, slot } = task;
  const { mounts, volumesFrom } = task.spec.container;
  const node = view.get('NODE', nodeId);
  const entries = node === undefined ? [] : storageOf(view, node).entries;
  const onNode = (name: string): string => sourceOnNode(name, { nodeId, hostname: node?.description.hostname ?? '' });
  const named = writableMountsOf(task).map(({ source, path, isRemote }) => {
    const isShared = isRemote || entries.some((one) => one.source === onNode(source) && one.state === 'STORAGE_SHARED');
    return `${onNode(path)} on ${isShared ? 'every node' : nodeId}`;
  });
  const writable = mounts.filter(({ readOnly, volumeOptions }) => !readOnly && volumeOptions['type'] !== 'tmpfs');
  const hasAnonymous = writable.some(({ type, source }) => type === 'VOLUME' && source === '') || declaresVolumes;
  return [
    ...named,
    ...(hasAnonymous ? [`slot ${slot} on ${nodeId}`] : []),
    ...(writable.some(({ source }) => /\.Task\.(ID|Name)/.test(source)) ? [`task ${id}`] : []),
    ...(volumesFrom.some((entry) => !entry.endsWith(':ro')) ? [`other services on ${nodeId}`] : []),
  ];
}
