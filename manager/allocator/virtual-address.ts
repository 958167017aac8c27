import type { Network, Service } from '../../proto/model/index.ts';
import type { View } from '../store/index.ts';

/**
 * Whether a service should have a virtual IP on a network. It gets none on macvlan, where the address would be one of the LAN's, although
 * only the network's containers could reach it. One that an earlier release allocated there stays while a container may have resolved it.
 */
export function hasVirtualAddress({ spec, virtualAddresses }: Service, network: Network, view: View): boolean {
  const isAllocated = virtualAddresses.some(({ networkId }) => networkId === network.id);
  if (network.spec.driver === 'macvlan')
    return isAllocated && view.endpointsOfNetwork(network.id).some(({ released }) => !released);
  const isAttached = spec.task.networks.some((attachment) => attachment.network === network.id);
  return isAllocated || (isAttached && spec.endpointMode !== 'DNSRR');
}
