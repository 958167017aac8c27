import { dataMountsOf } from '../../../proto/model/data/data-mounts.ts';
import { describeSource, type Node } from '../../../proto/model/index.ts';
import { isActive } from '../../../proto/model/services/task-status.ts';
import type { View } from '../../store/index.ts';
import { entryOn, isMissing } from '../../volumes/index.ts';
import { lossOf } from '../../volumes/placement/data-faults.ts';
import { Volumes } from '../../volumes/volumes.ts';
import { covered, flapMs, nameOf, suggest, type Check } from '../check.ts';
import type { Probes } from '../remedies/index.ts';
import { withStep } from '../remedies/ways.ts';

/** How often missing data is checked again, because its entry also depends on the tasks, the backups and the restores. */
const recheckMs = 5000;

/** Whether a node that is up reports that its copy of the data is gone, although no command removed it. */
export function isDeleted(view: View, node: Node, source: string): boolean {
  const copy = view.get('VOLUME', source)?.copies.find(({ nodeId }) => nodeId === node.id);
  if (node.status.state !== 'READY' || !isMissing(view, node, source, copy)) return false;
  // The data of a file system that is not mounted still exists.
  const { state } = { ...entryOn(view, node, source) };
  return state !== 'STORAGE_UNMOUNTED' && state !== 'STORAGE_REMOVED';
}

/** The IDs of the services that have a running task with this data on the node. */
function runningUsers(view: View, node: Node, source: string): string[] {
  return view
    .tasksOfNode(node.id)
    .filter((task) => isActive(task) && task.status.state === 'RUNNING')
    .filter((task) => dataMountsOf(task).some((mount) => mount.source === source))
    .map(({ serviceId }) => serviceId);
}

/** Detects a volume or directory that was deleted from its node while a task is still running with it. */
export const dataMissing = (probes: Probes): Check => ({
  kind: 'data-missing',
  delayMs: (_, state) => (state === 'ok' ? flapMs : 60_000),
  subjects: (view) => view.list('VOLUME').map(({ id }) => id),
  affected({ kind, object }, view) {
    if (kind === 'VOLUME') return [object.id];
    if (kind !== 'NODE' && kind !== 'NODE_STORAGE') return [];
    return view.tasksOfNode(object.id).flatMap((task) => dataMountsOf(task).map(({ source }) => source));
  },
  judge(view, source, { nowMs }) {
    const volume = view.get('VOLUME', source);
    if (volume === undefined) return { state: 'removed', cause: 'the data was given up' };
    const holders = volume.copies.flatMap(({ nodeId }) => view.get('NODE', nodeId) ?? []);
    const lacking = holders.filter((node) => isDeleted(view, node, source));
    if (lacking.length === 0) {
      const isUnreported = holders.some(({ id, status }) => id === volume.ownerNodeId && status.state !== 'READY');
      return isUnreported ? covered : { state: 'ok', cause: 'the data is no longer missing' };
    }
    const expiresAtMs = nowMs + recheckMs;
    const nodes = lacking.filter((node) => runningUsers(view, node, source).length > 0);
    const [first] = nodes;
    // `tasks-failing` reports a task that waits for the data, and `volume-unavailable` reports a replicated volume.
    if (first === undefined || view.get('REPLICATION', source) !== undefined) return { ...covered, expiresAtMs };
    const own = {
      object: source,
      title: `${describeSource(source, volume.anonymous)} is missing on ${nodes.map(nameOf).join(', ')}`,
      cause: 'its data was deleted while a task was using it, and the task is running without the data',
      remedy: suggest('volume ls', '--cluster'),
      serviceIds: [...new Set(nodes.flatMap((node) => runningUsers(view, node, source)))],
      isCritical: true,
    };
    const description = withStep(own, lossOf(source, first.id, new Volumes(view)), { view, probes });
    return { state: 'failing', description, expiresAtMs };
  },
});
