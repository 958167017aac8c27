/** Infers what the items of a checkpoint from before format version 6 stand for. Such items have no KeptCopy. */
import type { Checkpoint } from '../../../proto/gen/tallship/v1/Checkpoint.ts';
import type { CheckpointItem } from '../../../proto/gen/tallship/v1/CheckpointItem.ts';
import type { KeptOperation } from '../../../proto/gen/tallship/v1/KeptOperation.ts';
import type { View } from '../../store/index.ts';
import { successorOf } from '../inventory/node-inventory.ts';
import { mounts } from '../inventory/spec-mounts.ts';
import { checkpointsOf } from '../kept/checkpoint-table.ts';
import { checkpointLifeMs, type Kept } from '../kept/table.ts';

/** The copy that an item stands for. Undefined if its data was left where it is, and has been mounted again since. */
export function inferItem(view: View, stack: string, record: Checkpoint, item: CheckpointItem): Kept | undefined {
  const { data, name, kept } = item;
  const form = name !== '' ? 'KEPT_CHECKPOINT' : kept !== '' ? 'KEPT_SET_ASIDE' : 'KEPT_UNMOUNTED';
  if (form === 'KEPT_UNMOUNTED' && isReused(view, stack, record, item)) return undefined;
  const nodeId = presentNodeIdOf(view, item);
  return {
    nodeId,
    hostname: view.get('NODE', nodeId)?.description.hostname ?? '',
    form,
    location: name || kept || data.source,
    of: data,
    operation: inferOperation(view, stack, record),
    keptAtMs: record.takenAtMs,
    revision: record.revision,
    writesPassedOn: record.copiedSources.includes(data.source),
    ...(form === 'KEPT_CHECKPOINT' && { expiresAtMs: record.takenAtMs + checkpointLifeMs }),
  };
}

export function inferOperation(view: View, stack: string, { id, revision, upgradedImages }: Checkpoint): KeptOperation {
  const next = view.get('REVISION', `${stack}/${revision + 1}`)?.summary;
  if (next?.action === 'rollback') return { id, stack, cause: 'CAUSE_ROLLBACK', targetRevision: next.restored };
  if (Object.keys(upgradedImages).length > 0) return { id, stack, cause: 'CAUSE_UPGRADE' };
  const isPruned =
    next === undefined && view.lookup('REVISION', 'stack', stack).some(({ summary }) => summary.revision > revision);
  return { id, stack, cause: isPruned ? 'CAUSE_UNKNOWN' : 'CAUSE_DEPLOY' };
}

/** The present node ID of an item's host, which may have left the cluster and joined again. */
export function presentNodeIdOf(view: View, item: CheckpointItem): string {
  const former = view.get('NODE', item.nodeId);
  // An item has no hostname. Once its node is removed, the volume's copies tell the host from a clone of its disk.
  const hosts = former
    ? [former.description]
    : (view.get('VOLUME', item.data.source)?.copies ?? view.list('NODE').map(({ description }) => description));
  const [nodeId, other] = new Set(hosts.flatMap(({ hostname }) => successorOf(view, item.nodeId, hostname)?.id ?? []));
  return nodeId === undefined || other !== undefined ? item.nodeId : nodeId;
}

function isReused(view: View, stack: string, record: Checkpoint, item: CheckpointItem): boolean {
  const later = view.lookup('REVISION', 'stack', stack).filter(({ summary }) => summary.revision > record.revision);
  return later.some(({ services }) => services.some((spec) => mounts(view, spec, item.data)));
}

/** Whether a checkpoint predates the deploy that created the next revision, and that deploy has a checkpoint of its own. */
export function isAbandoned(view: View, stack: string, record: Checkpoint): boolean {
  if (record.operationId !== undefined) return false;
  const endedAtMs = Math.floor(view.get('REVISION', `${stack}/${record.revision + 1}`)?.summary.createdAtMs ?? 0);
  return (
    record.takenAtMs < endedAtMs &&
    checkpointsOf(view, stack).some(({ revision, takenAtMs }) => revision === record.revision && takenAtMs >= endedAtMs)
  );
}
