import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isEqual, optionsOf } from '../../../proto/model/index.ts';
import { find } from '../../../proto/rpc/objects/find.ts';
import type { View } from '../../store/index.ts';
import { definesVolume } from '../cluster/host-conflicts.ts';
import type { AnyObjectChange } from '../objects/object-change.ts';

/** Whether a change may ask for a new subnet, port, fixed address or volume. Other changes, such as scaling, skip the checks for those. */
export function mayClaim(view: View, change: AnyObjectChange): boolean {
  if (change.kind === 'NETWORK') return change.action === 'CREATE';
  if (change.kind !== 'SERVICE' || change.action === 'DELETE') return false;
  if (change.action === 'CREATE') return claimsOf(change.object.spec).length > 0;
  const { spec, previousSpec = spec } = find(view, 'SERVICE', change.object.id);
  return !isEqual(claimsOf(spec), claimsOf(change.action === 'ROLLBACK' ? previousSpec : change.object.spec));
}

function claimsOf(spec: ServiceSpec): unknown[] {
  const { ports, task } = spec;
  return [
    ...ports,
    ...(optionsOf(spec).domain === undefined ? [] : ['domain']),
    ...task.networks.filter(({ ipv4, ipv6 }) => ipv4 !== '' || ipv6 !== ''),
    ...task.container.mounts.filter(definesVolume),
  ];
}
