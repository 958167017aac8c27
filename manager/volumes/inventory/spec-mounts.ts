/** Says whether a spec, which need not be stored, mounts a volume or directory. */
import type { BackupSource } from '../../../proto/gen/tallship/v1/BackupSource.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { mountsOf, type Service } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { hasLeftPath, mountsAnonymous } from './anonymous.ts';

export function mounts(view: View, spec: ServiceSpec, { source, anonymous }: BackupSource): boolean {
  if (anonymous !== undefined)
    return (
      spec.name === anonymous.service &&
      mountsAnonymous(spec.task, anonymous.target) &&
      !hasLeftPath(spec, anonymous.target)
    );
  const user = { id: view.byName('SERVICE', spec.name)?.id ?? '', spec };
  return slotThatMounts(user, source) !== undefined;
}

/** A slot whose task mounts the source. A name that comes from a template contains the number of its slot. */
export function slotThatMounts(service: Pick<Service, 'id' | 'spec'>, source: string): number | undefined {
  const slots = [1, 0, ...(source.match(/\d+/g) ?? []).map(Number)];
  return slots.find((slot) => mountsOf(service, slot).some((one) => isWithin(one.source, source)));
}
