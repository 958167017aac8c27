/** Reports the restarts that a change of a volume's labels causes, so that the command that made the change can wait for them. */
import type { VolumePreparation } from '../../../proto/gen/tallship/v1/VolumePreparation.ts';
import type { Service } from '../../../proto/model/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import { describeData } from '../inventory/node-inventory.ts';
import { namedMountsOf } from '../settings/labels.ts';
import { copyOn } from '../volumes.ts';
import { awaitsFence } from './fence.ts';
import { groupOf, wantsCopies } from './group.ts';
import { retryConversion } from './state.ts';

/**
 * The pending move of a volume into the btrfs pool, or the pending restart of its tasks. Undefined if no restart is coming, or if it first
 * depends on a node or a user.
 */
export function preparationOf(source: string, view: View): VolumePreparation | undefined {
  const [volume, record] = [view.get('VOLUME', source), view.get('REPLICATION', source)];
  if (volume === undefined || volume.isUnverified) return undefined;
  const { ownerNodeId } = volume;
  const converting = {
    message: `preparing ${describeData(source, view)} for copies; if it already has data, this takes one restart`,
    hasFailed: false,
  };
  if (record === undefined)
    return wantsCopies(source, view) && copyOn(volume, ownerNodeId)?.state === 'COPY_PRESENT' ? converting : undefined;
  const group = groupOf(source, view);
  const isStuck = record.cleanups.some(({ nodeId, error }) => nodeId === ownerNodeId && error !== '');
  if (group === undefined || group.problem !== undefined || isStuck) return undefined;
  if (record.pooledNodeId === ownerNodeId || !wantsCopies(source, view))
    return awaitsFence(group, source)
      ? { message: `restarting to change the failover of ${describeData(source, view)}`, hasFailed: false }
      : undefined;
  // Report a failure of any volume in the group, because the volumes of a group are moved into the btrfs pool together.
  const failed = group.records.find(({ conversionFailedAtMs }) => conversionFailedAtMs !== undefined);
  if (failed) return { message: `${describeData(source, view)} is not replicated: ${failed.error}`, hasFailed: true };
  // After a restore, a move or a failover, the volume is usually still in the pool, and needs no restart.
  const isResuming = record.standbys.length > 0 && record.convertingNodeId === '';
  return isResuming
    ? { message: `preparing ${describeData(source, view)} for copies again`, hasFailed: false }
    : converting;
}

/** The pending preparation for replication of one of the service's volumes. A failed preparation takes precedence. */
export function preparationFor(service: Service, view: View): VolumePreparation | undefined {
  if (service.importing !== undefined) return undefined;
  const all = sourcesOf(service, view).flatMap((source) => preparationOf(source, view) ?? []);
  return all.find(({ hasFailed }) => hasFailed) ?? all[0];
}

export function retryPreparation(tx: Transaction, source: string): void {
  for (const one of groupOf(source, tx.view)?.sources ?? []) retryConversion(tx, one);
}

export function retryPreparationFor(tx: Transaction, service: Service): void {
  for (const source of sourcesOf(service, tx.view)) retryPreparation(tx, source);
}

function sourcesOf(service: Service, view: View): string[] {
  if (view.count('VOLUME_SETTINGS') === 0) return [];
  const anonymous = view.lookup('VOLUME', 'anonymous', service.spec.name).map(({ id }) => id);
  return [...namedMountsOf(service, view).map(([name]) => name), ...anonymous];
}
