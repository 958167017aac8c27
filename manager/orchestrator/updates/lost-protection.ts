import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Service } from '../../../proto/model/index.ts';
import { describeLostProtection } from '../../../proto/model/stacks/lost-protection.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { View } from '../../store/index.ts';

/** Describes the protection that a stored service loses if it is rolled back to `restored`. */
export function protectionLostBy(view: View, { id, spec }: Service, restored: ServiceSpec): string[] {
  const others = view.lookup('SERVICE', 'stack', stackOf(spec) ?? '').filter((one) => one.id !== id && !one.removing);
  return describeLostProtection(
    spec,
    restored,
    others.map((one) => one.spec),
  );
}
