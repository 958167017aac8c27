import { HostNetwork, type NetworkOptions } from './host-network.ts';

export const openNetwork = (options: NetworkOptions): Promise<HostNetwork> => HostNetwork.open(options);

export type { HostNetwork, NetworkInfo } from './host-network.ts';
export type { NetworkModel } from './model.ts';
export type { UsedService } from './names/used-services.ts';
export { isBypassed } from './paths/dead-links.ts';
export type { NetworkRequest } from './networks.ts';
export { findMissingPolicySupport } from './policy/support.ts';
export { ListenerHistory } from './diagnostics/listener-history.ts';
export { listenersIn, probeAll, probeHalfOpen } from './diagnostics/probe.ts';
export { waitsIn, withServices } from './diagnostics/waits.ts';
export { gatewayNetworkName, isGatewayName } from './records.ts';
export type { NetworkRecord } from './records.ts';
export { repairCounts } from './namespaces/repair-counts.ts';
export * from './types.ts';
