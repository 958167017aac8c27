/** Infers the origin of a copy that has no KeptCopy, from its name and from the records that happen to remain. */
import type { KeptOperation } from '../../../proto/gen/tallship/v1/KeptOperation.ts';
import type { RestoreItem } from '../../../proto/gen/tallship/v1/RestoreItem.ts';
import { parseSetAside } from '../../../proto/model/data/set-aside.ts';
import type { Node } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { entryOn, successorOf } from '../inventory/node-inventory.ts';
import { checkpointsOf, stacksWithCheckpoints } from '../kept/checkpoint-table.ts';
import { dataOfVolume, type Kept } from '../kept/table.ts';
import { copyOn, currentCopies } from '../volumes.ts';
import { inferItem } from './kept-checkpoints.ts';

const unknown: KeptOperation = { id: '', cause: 'CAUSE_UNKNOWN' };

/** What a node's volume or directory is, provided that no service uses it. A `keptAtMs` of 0 means that the time is unknown. */
export function inferKept(view: View, node: Node, source: string): Kept {
  const volume = view.get('VOLUME', source);
  const copy = volume && copyOn(volume, node.id);
  const { keptFrom } = { ...entryOn(view, node, source) };
  const common = {
    nodeId: node.id,
    hostname: node.description.hostname,
    location: source,
    of: dataOfVolume(source, volume),
    keptAtMs: 0,
    writesPassedOn: false,
  };
  if (volume !== undefined && copy?.state === 'COPY_STALE') {
    const { sinceMs: keptAtMs = 0 } = { ...copyOn(volume, volume.ownerNodeId) };
    const operation = restoreThatLeft(view, node, source, copy.sinceMs) ?? unknown;
    return { ...common, form: 'KEPT_STALE', operation, keptAtMs, writesPassedOn: copy.isSuperseded };
  }
  const listed = listedCopyOf(view, node, source);
  if (keptFrom === undefined || currentCopies(volume ?? { copies: [] }).length > 0) {
    const operation = (copy === undefined ? restoreThatLeft(view, node, source) : undefined) ?? unknown;
    return listed?.form === 'KEPT_UNMOUNTED' ? listed : { ...common, form: 'KEPT_UNMOUNTED', operation };
  }
  return {
    ...common,
    form: 'KEPT_SET_ASIDE',
    of: dataOfVolume(keptFrom, view.get('VOLUME', keptFrom)),
    operation: restoreThatKept(view, source, listed?.operation) ?? listed?.operation ?? unknown,
    keptAtMs: Date.parse(parseSetAside(source)?.time ?? '') || 0,
  };
}

/** What a name alone says about the operation that has set its data aside, as the words before the name of the origin. */
export function describeUnknownCause(name: string): string {
  const parsed = parseSetAside(name);
  if (parsed === undefined) return 'kept from';
  return parsed.isFromRestore ? 'restore, rollback or upgrade of' : 'move or failover of';
}

function listedCopyOf(view: View, node: Node, source: string): Kept | undefined {
  return stacksWithCheckpoints(view)
    .flatMap((id) =>
      checkpointsOf(view, id).flatMap((record) =>
        record.items
          .filter(({ copyId, name, kept, data }) => copyId === undefined && (name || kept || data.source) === source)
          .flatMap((item) =>
            item.kept !== '' || item.obstacle === '' ? (inferItem(view, id, record, item) ?? []) : [],
          ),
      ),
    )
    .findLast(({ nodeId }) => nodeId === node.id);
}

/** `listed` is what a checkpoint says about the operation. */
function restoreThatKept(view: View, name: string, listed: KeptOperation | undefined): KeptOperation | undefined {
  for (const { id, status, deploymentId } of view.list('RESTORE')) {
    const item = status.items.find(({ kept }) => kept === name);
    if (item === undefined) continue;
    if (deploymentId === undefined) return { id, cause: 'CAUSE_RESTORE' };
    return { ...listed, id, cause: item.origin === 'ORIGIN_UPGRADE' ? 'CAUSE_UPGRADE' : 'CAUSE_ROLLBACK' };
  }
  return undefined;
}

/** The restore to another node that has left this copy behind. `sinceMs` is when the copy last became current. */
function restoreThatLeft(view: View, node: Node, source: string, sinceMs = 0): KeptOperation | undefined {
  const hasLeft = ({ data, nodeId, previousNodeId, previousHostname, previousSinceMs }: RestoreItem): boolean =>
    data.source === source &&
    previousNodeId !== nodeId &&
    (successorOf(view, previousNodeId, previousHostname)?.id ?? previousNodeId) === node.id &&
    sinceMs <= previousSinceMs;
  const restore = view
    .list('RESTORE')
    .toSorted((a, b) => a.startedAtMs - b.startedAtMs)
    .findLast(
      ({ deploymentId, status }) => deploymentId === undefined && status.isSwitched && status.items.some(hasLeft),
    );
  return restore && { id: restore.id, cause: 'CAUSE_RESTORE' };
}
