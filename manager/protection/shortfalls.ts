import type { ShortfallList } from '../../proto/gen/tallship/v1/ShortfallList.ts';
import { backupConfigId } from '../../proto/model/backups/backups.ts';
import { describeSource, type Node } from '../../proto/model/index.ts';
import { dataCopiesOf, type DataCopy } from '../backups/index.ts';
import type { View } from '../store/index.ts';
import { isUp, shortfallsByVolume } from '../volumes/settings/index.ts';

type SourceTest = (source: string) => boolean;

/** Lists where replication and backups protect data less than was requested. The node `leavingId` is treated as down. */
export function listShortfalls(view: View, leavingId?: string, isListed: SourceTest = () => true): ShortfallList {
  const byVolume = shortfallsByVolume(view, leavingId);
  const ofVolumes = [...byVolume]
    .filter(([name]) => isListed(name))
    .flatMap(([name, own]) => own.map((text) => `volume ${name}: ${text}`));
  if (!hasBackups(view)) return { shortfalls: ofVolumes, isRequested: byVolume.size > 0 };
  const ofBackups = explainNoBackups(view, leavingId) ?? unreadableData(view, leavingId, isListed);
  return { shortfalls: [ofVolumes, ofBackups].flat(), isRequested: true };
}

/**
 * The gaps in replication and backups that would be added if a node left the cluster. They are computed in advance, because the node cannot
 * ask once it has left.
 */
export function shortfallsOfLeaving(view: View, nodeId: string): string[] {
  const before = new Set(listShortfalls(view).shortfalls);
  return listShortfalls(view, nodeId).shortfalls.filter((text) => !before.has(text));
}

export function hasBackups(view: View): boolean {
  return view.get('BACKUP_CONFIG', backupConfigId)?.target !== undefined;
}

/** The backup directory, if only one node has it. `node` is undefined if that node was removed. */
export function repositoryHostOf(view: View): { path: string; node: Node | undefined } | undefined {
  const { path = '', nodeId = '' } = view.get('BACKUP_CONFIG', backupConfigId)?.target?.directory ?? {};
  return nodeId === '' ? undefined : { path, node: view.get('NODE', nodeId) };
}

/** Why nothing is backed up, although backups are configured. */
export function explainNoBackups(view: View, leavingId?: string): string | undefined {
  const { target, paused } = view.get('BACKUP_CONFIG', backupConfigId) ?? {};
  if (target === undefined) return undefined;
  if (paused !== '')
    return `no volume is backed up: backups are off (${paused}); run \`tsctl backup configure --resume\``;
  const host = repositoryHostOf(view);
  if (host === undefined || isUp(host.node, leavingId)) return undefined;
  const state = host.node === undefined ? 'was removed' : `(${host.node.description.hostname}) is unavailable`;
  return `no volume is backed up: the node with the backup directory ${state}`;
}

/** Why a backup cannot reach a copy that it should save. */
export function explainUnreachable(copy: DataCopy, view: View, leavingId?: string): string | undefined {
  const node = view.get('NODE', copy.nodeId);
  if (!hasBackups(view) || copy.skipped !== '' || isUp(node, leavingId)) return undefined;
  return `it cannot be backed up, because ${copy.hostname} ${node === undefined ? 'was removed' : 'is unavailable'}`;
}

function unreadableData(view: View, leavingId: string | undefined, isListed: SourceTest): string[] {
  const isLost = ({ nodeId }: { nodeId: string }): boolean => !isUp(view.get('NODE', nodeId), leavingId);
  // Skip listing the copies in a healthy cluster, because that reads every service.
  const isHealthy =
    view.list('NODE').every((node) => isUp(node, leavingId)) &&
    !view.list('VOLUME').some(({ copies }) => copies.some((copy) => copy.state !== 'COPY_STALE' && isLost(copy)));
  return (isHealthy ? [] : dataCopiesOf(view)).flatMap((copy) => {
    const reason = explainUnreachable(copy, view, leavingId);
    return reason === undefined || !isListed(copy.source)
      ? []
      : `${describeSource(copy.source, copy.users[0]?.anonymous)}: ${reason}`;
  });
}
