/** Decides whether the tasks that mount a volume or directory all use one copy of it, or each node has its own. */
import { accessOf, accessOfMount } from '../../../proto/model/data/data-access.ts';
import { isGlobal, lackingPlacement, optionsOf, type DataMount, type VolumeUser } from '../../../proto/model/index.ts';
import { groupKeyOf } from '../../../proto/model/services/service-options.ts';
import { entryOn } from '../inventory/node-inventory.ts';
import { isSingle, type Users } from '../inventory/users.ts';
import { isReplicatedMount } from '../settings/labels.ts';
import { copyOn, type Volumes } from '../volumes.ts';

export function needsOneCopy(
  user: VolumeUser,
  data: DataMount,
  { users, volumes }: { readonly users: Users; readonly volumes: Volumes },
): boolean {
  const { source, perSlot, mount } = data;
  if (perSlot || Boolean(mount.project?.nodeId)) return true;
  if (isSplitAmongMembers(user, source, users)) return false;
  if (isSingle(user)) return true;
  const sharers = users.sharing(source);
  if (sharers.some(isSingle)) return true;
  const { view, nodes } = volumes;
  // A replicated volume has one copy in use, whatever the replicas would prefer.
  if (isReplicatedMount(data, view) && !isGlobal(user.spec.mode)) return !isSplit(source, volumes);
  if (!asksForOneCopy(user, data)) return false;
  if (isSplit(source, volumes) || nodes.some((node) => entryOn(view, node, source)?.access === 'shared')) return false;
  // Require one copy only if some node satisfies the constraints of all services that share the source.
  return (
    sharers.length <= 1 ||
    nodes.some((node) => sharers.every(({ spec }) => lackingPlacement(node, spec.task) === undefined))
  );
}

/** Whether several members of a group mount the source. Members never share a node, so each has its own copy. */
export function isSplitAmongMembers(user: VolumeUser, source: string, users: Users): boolean {
  if (groupKeyOf(user) === undefined) return false;
  return (
    user.spec.replicas > 1 ||
    users.sharing(source).some((other) => other.spec.name !== user.spec.name && isSameGroup(user, other))
  );
}

export function isSameGroup(user: VolumeUser, other: VolumeUser | undefined): boolean {
  return other !== undefined && groupKeyOf(user) !== undefined && groupKeyOf(user) === groupKeyOf(other);
}

/** Whether replicas already use copies on several nodes. The copies of a global service or of a plain container do not count. */
function isSplit(source: string, volumes: Volumes): boolean {
  const volume = volumes.get(source);
  // Also count copies that are known only from the mark on a node's disk. The mark names the copy's slot even if the volume record is lost,
  // as in a new cluster on the same hosts.
  const marked = volumes.holdersOf(source).filter((node) => {
    const mark = entryOn(volumes.view, node, source)?.mark;
    // Ignore a node that owned the single copy at a time that a cluster restore has since undone.
    const isFormerOwner = mark?.slot === 0 && volume.accessMode === 'ACCESS_SINGLE_COPY';
    return copyOn(volume, node.id) === undefined && mark?.slot !== undefined && !mark.isStale && !isFormerOwner;
  });
  return new Set([...volume.claims.flatMap(({ nodeId }) => nodeId || []), ...marked.map(({ id }) => id)]).size > 1;
}

/**
 * Whether a service's replicas should share one copy of a volume or directory. As in Compose they do, unless a label, a template or their
 * placement needs several nodes.
 */
export function asksForOneCopy(user: VolumeUser, { source, mount }: DataMount): boolean {
  const { labels, task } = user.spec;
  if (!optionsOf(user).compose || source.includes('{{.Node.')) return false;
  if ((accessOfMount(labels, [source, mount.target]) ?? accessOf(mount.volumeLabels)) === 'shared') return false;
  return canShareNode(user) && task.placement.spread.length === 0;
}

/** Whether all replicas of a service can run on one node. */
export function canShareNode(user: VolumeUser): boolean {
  const { mode, replicas, ports, task } = user.spec;
  const { maxReplicasPerNode } = task.placement;
  const isOnePerHost =
    isGlobal(mode) ||
    groupKeyOf(user) !== undefined ||
    task.container.networkMode === 'host' ||
    ports.some((port) => port.mode === 'HOST' && port.publishedPort !== 0);
  return !isOnePerHost && (maxReplicasPerNode === 0 || maxReplicasPerNode >= replicas);
}
