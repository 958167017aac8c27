/**
 * Names the volumes in which the target of a move keeps its stale copies. A stale copy does not stop a move: unless it is redundant, the
 * target keeps it under another name, as in a failover.
 */
import { basename, dirname, join } from 'node:path';
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import type { Node, VolumeMove } from '../../../proto/model/index.ts';
import { clusterVersion, type Transaction, type View } from '../../store/index.ts';
import { keepSetAside } from '../kept/table.ts';
import { hostnameOf, keptName } from '../replication/state.ts';
import { isStaleOn } from '../volumes.ts';

export function canSetAside(node: Node, view: View): boolean {
  return clusterVersion(view) >= 4 && versionOf(node) >= 4;
}

/**
 * The names under which the target sets its stale copies aside, by item. Any copy of an anonymous volume there counts as stale, because its
 * generated name cannot belong to other data.
 */
export function namesToKeep(move: VolumeMove, items: readonly string[], view: View): Record<string, string> {
  const to = view.get('NODE', move.toId);
  if (to === undefined || !canSetAside(to, view)) return {};
  const anonymous = Object.values(move.anonymous).flatMap(({ namesByTarget }) => Object.values(namesByTarget));
  const stale = items.filter((item) => anonymous.includes(item) || isStaleOn(view.get('VOLUME', item), to.id));
  return Object.fromEntries(
    stale.map((item) => [item, keptName(basename(item), to.description.hostname, move.createdAtMs)]),
  );
}

/** Records the volumes and paths in which the target has kept its copies. `keepAs` is the result of `namesToKeep`. */
export function recordSetAside(
  tx: Transaction,
  { id, toId: nodeId }: VolumeMove,
  keepAs: Readonly<Record<string, string>>,
  names: readonly string[],
): void {
  tx.patch('VOLUME_MOVE', id, { setAside: [...names] });
  const hostname = hostnameOf(tx.view, nodeId);
  for (const [source, kept] of Object.entries(keepAs)) {
    const name = names.find((one) => one === join(dirname(source), kept));
    if (name !== undefined) keepSetAside(tx, { nodeId, hostname, source, name }, { id, cause: 'CAUSE_MOVE' });
  }
}
