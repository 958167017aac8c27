import { dataMountsOf, type Service } from '../../proto/model/index.ts';
import type { View } from './view.ts';

/** A service's slots in the order in which they first got data; undefined for a service without pinned data. */
export function claimedSlots(view: View, { id, spec }: Pick<Service, 'id' | 'spec'>): number[] | undefined {
  const mounts = dataMountsOf({ serviceId: id, serviceName: spec.name, labels: spec.labels, slot: 1, spec: spec.task });
  if (mounts.some(({ perSlot }) => perSlot)) return [];
  const claims = mounts.flatMap(({ source }) => view.get('VOLUME', source)?.claims ?? []);
  const slots = claims.filter(({ service }) => service === spec.name).map(({ slot }) => slot);
  return slots.length === 0 ? undefined : [...new Set(slots)];
}
