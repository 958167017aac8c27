import { HostNetwork } from './host-network.ts';
import type { NetworkOptions } from './host-network.ts';

/** Opens this host's networks, and takes over those of running containers. */
export function openNetwork(options: NetworkOptions): Promise<HostNetwork> {
  return HostNetwork.open(options);
}

export type { HostNetwork, NetworkInfo, NetworkLog, NetworkOptions } from './host-network.ts';
export type { NetworkRequest } from './networks.ts';
export { listenersIn, probe } from './probe.ts';
export { gatewayNetworkName } from './records.ts';
export type { NetworkRecord } from './records.ts';
export { repairCounts } from './repairs.ts';
export * from './types.ts';
