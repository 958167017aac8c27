import type { AnonymousHolder } from '../../../proto/gen/tallship/v1/AnonymousHolder.ts';
import type { PrunableVolume } from '../../../proto/gen/tallship/v1/PrunableVolume.ts';
import type { RemoteVolume } from '../../../proto/gen/tallship/v1/RemoteVolume.ts';
import type { RetainedVolume } from '../../../proto/gen/tallship/v1/RetainedVolume.ts';
import type { Node, Volume } from '../../../proto/model/index.ts';
import { copiesLabel } from '../../../proto/model/data/replication-options.ts';
import { itemsOf, unpackAnonymous } from '../../../proto/model/data/volume-move.ts';
import type { View } from '../../store/index.ts';
import { dataOf, goesWithService, hasData } from './data-inventory.ts';
import { mountersOf, patternOf, type Mounter } from './mounters.ts';
import { currentNodes, entryOn, hasAnonymousVolumes } from './node-inventory.ts';
import { keptOn } from '../kept/lookup.ts';
import { isActive } from '../move/state.ts';
import { settingsOf } from '../settings/labels.ts';
import { currentCopies, isStaleOn } from '../volumes.ts';

/** The volumes on a node that a prune must skip, with the reasons. A service keeps its volumes even while it has no task. */
export function retainedVolumes(view: View, nodeId: string, volumes: readonly PrunableVolume[]): RetainedVolume[] {
  const moving = new Set(
    view
      .list('VOLUME_MOVE')
      .filter((move) => isActive(move) || move.unclean.includes(nodeId))
      .flatMap((move) => itemsOf({ ...move, anonymous: unpackAnonymous(move.anonymous) })),
  );
  const reasonOf = indexMounts(mountersOf(view, nodeId));
  return volumes.flatMap(({ name, serviceIds }) => {
    if (moving.has(name)) return { name, reason: 'it is being moved', isSuperseded: false };
    const volume = view.get('VOLUME', name);
    const recorded = volume?.anonymous && view.byName('SERVICE', volume.anonymous.service);
    const [owner = recorded] = serviceIds.flatMap((id) => view.get('SERVICE', id) ?? []);
    // Keep a database even after its service is removed. Only a command that names the volume deletes it.
    const user = volume?.anonymous?.service ?? (volume?.database ? volume.claims[0]?.service : undefined);
    const database = user === undefined ? undefined : `it holds the database of service ${user}`;
    const replicated =
      settingsOf(view, name).copies > 1 ? `it has ${copiesLabel}, and its standby copies would go with it` : undefined;
    const reason =
      owner === undefined ? (reasonOf(name) ?? database ?? replicated) : `service ${owner.spec.name} uses it`;
    if (reason === undefined) return [];
    // A stale copy counts as superseded only while the service still uses the volume. A slot can stop using an anonymous volume without a
    // change to its record, and the stale copy may then be the only one.
    const isInUse = recorded === undefined || hasData(dataOf(recorded, view), name);
    const node = isStaleOn(volume, nodeId) ? view.get('NODE', nodeId) : undefined;
    return { name, reason, isSuperseded: node !== undefined && keptOn(view, node, name).writesPassedOn && isInUse };
  });
}

/**
 * The given volumes whose current copies are only on other nodes, either for services or set aside by the cluster. Any other volume is
 * local to its node and is not listed.
 */
export function remoteVolumes(view: View, nodeId: string, volumes: readonly PrunableVolume[]): RemoteVolume[] {
  return volumes.flatMap(({ name }) => {
    const { copies = [], accessMode } = { ...view.get('VOLUME', name) };
    const current = currentCopies({ copies });
    const holders = current.length > 0 ? current : nodesWithSetAside(name, view);
    if (holders.length === 0 || holders.some((copy) => copy.nodeId === nodeId)) return [];
    const hostnames = holders.map(({ hostname }) => hostname).toSorted();
    const isStale = copies.some((copy) => copy.nodeId === nodeId);
    return { name, hostnames, isStale, isPerNode: accessMode === 'ACCESS_COPY_PER_NODE' };
  });
}

function nodesWithSetAside(name: string, view: View): { nodeId: string; hostname: string }[] {
  return currentNodes(view)
    .filter((node) => entryOn(view, node, name)?.keptFrom !== undefined)
    .map(({ id, description }) => ({ nodeId: id, hostname: description.hostname }));
}

/** The nodes on which removing these services would delete anonymous volumes. */
export function anonymousHolders(view: View, serviceIds: readonly string[]): AnonymousHolder[] {
  const recordsOf = (id: string): readonly Volume[] =>
    view.lookup('VOLUME', 'anonymous', view.get('SERVICE', id)?.spec.name ?? '');
  const goes = (volume: Volume, node: Node): boolean =>
    goesWithService(volume, node, view) || (volume.ownerNodeId === node.id && volume.database === undefined);
  return currentNodes(view).flatMap((node) =>
    serviceIds
      .filter((id) => hasAnonymousVolumes(view, node, id) || recordsOf(id).some((one) => goes(one, node)))
      .map((serviceId) => ({ serviceId, nodeId: node.id, hostname: node.description.hostname })),
  );
}

function indexMounts(users: readonly Mounter[]): (name: string) => string | undefined {
  const names = new Map<string, string>();
  const patterns: { pattern: RegExp; reason: string }[] = [];
  for (const user of users) {
    for (const { type, source } of user.spec.task.container.mounts) {
      if (type !== 'VOLUME') continue;
      if (source.includes('{{')) patterns.push({ pattern: patternOf(source, user), reason: user.reason });
      else if (!names.has(source)) names.set(source, user.reason);
    }
  }
  return (name) => names.get(name) ?? patterns.find(({ pattern }) => pattern.test(name))?.reason;
}
