import { memoize } from '../../../proto/base/memoize.ts';
import { mergePorts } from '../../../proto/model/network/port-range.ts';
import type { PortBinding } from '../types.ts';

/** PURE. A container's own published ports as ranges. Its record lists single ports, as Docker's API does. */
export const bindingRanges = memoize((bindings: readonly PortBinding[]) =>
  mergePorts<BindingRange>(
    bindings.map(({ protocol, hostIp, hostPort, containerPort }) => ({
      protocol,
      hostIp,
      publishedPort: hostPort,
      targetPort: containerPort,
    })),
  ),
);

interface BindingRange extends Pick<PortBinding, 'protocol' | 'hostIp'> {
  readonly publishedPort: number;
  readonly targetPort: number;
  readonly count?: number;
}
