/**
 * Records the anonymous volumes that a service's tasks have stopped mounting. The spec does not show that, because the image may declare a
 * path that the spec omits, so the records follow the nodes' reports.
 */
import type { Node } from '../../../proto/model/index.ts';
import type { View, Write } from '../../store/index.ts';
import { needsAnonymous } from '../inventory/anonymous.ts';
import { entryOn } from '../inventory/node-inventory.ts';
import { operationOfRollout } from '../kept/operations.ts';
import { dataOfVolume, forget, keep, recordOn } from '../kept/table.ts';

/** The writes that make the record of a volume agree with what its node reports. */
export function recordDropped(view: View, node: Node, source: string): Write[] {
  const { slotMount } = { ...entryOn(view, node, source) };
  const service = slotMount && view.get('SERVICE', slotMount.serviceId);
  if (slotMount === undefined || service === undefined || service.removing) return [];
  const { slot, target, unmountedByImage } = slotMount;
  // The change of the spec has recorded a volume that the spec itself rules out.
  if (!needsAnonymous(service.spec, target)) return [];
  const record = recordOn(view, node, source);
  if (unmountedByImage === undefined)
    return record?.form === 'KEPT_UNMOUNTED' && record.revision === undefined
      ? [(tx) => forget(tx, node.id, source, ({ id }) => id === record.id)]
      : [];
  if (record !== undefined || needsAnonymous(service.spec, target, slotMount)) return [];
  // A volume that has moved here with its slot was dropped earlier.
  const earlier = view.lookup('KEPT_COPY', 'location', source).find(({ form }) => form === 'KEPT_UNMOUNTED');
  const copy = {
    nodeId: node.id,
    hostname: node.description.hostname,
    form: 'KEPT_UNMOUNTED',
    location: source,
    of: dataOfVolume(source, { anonymous: { service: service.spec.name, slot, target } }),
    operation: earlier?.operation ?? operationOfRollout(view, service),
    writesPassedOn: false,
  } as const;
  return [(tx) => void keep(tx, { ...copy, keptAtMs: earlier?.keptAtMs ?? tx.nowMs })];
}
