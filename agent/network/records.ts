import { iccOption, isTurnedOff } from '../../proto/model/network/network-options.ts';
import { familyOf, type Family } from './ip.ts';
import type { AttachmentRequest, Endpoint, NameServerHandle, PortBinding, SandboxRequest } from './types.ts';

/** PURE. The stored records of networks and containers. */

export const drivers = ['bridge', 'macvlan', 'overlay', 'host', 'none'] as const;
export type Driver = (typeof drivers)[number];

export interface SubnetRecord {
  readonly cidr: string;
  /** The gateway's address, without a prefix length. */
  readonly gateway: string;
  /** Part of the subnet from which containers get their addresses; empty for all of it. */
  readonly range: string;
  /** Auxiliary addresses by name, which are never allocated to containers. */
  readonly reserved?: Readonly<Record<string, string>>;
}

export interface NetworkRecord {
  readonly id: string;
  readonly name: string;
  readonly driver: Driver;
  /** `cluster` networks are made and removed by the managers. */
  readonly scope: 'local' | 'cluster';
  readonly createdAtMs: number;
  readonly subnets: readonly SubnetRecord[];
  readonly internal: boolean;
  readonly attachable: boolean;
  readonly options: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  /** The name of a bridge network's bridge, or of a macvlan network's parent interface. It is empty for other drivers. */
  readonly device: string;
  /** The VXLAN network identifier of an overlay network, or 0 for other drivers. */
  readonly vni: number;
  /** The network's configured MTU, or 0 to follow the underlying interface. */
  readonly mtu: number;
  /** Set for an overlay network that is encrypted regardless of the cluster's setting. */
  readonly encrypted?: true;
  /** Set for an overlay network with the layout `compose`; see `Network.singleInterface`. */
  readonly singleInterface?: boolean;
}

export interface EndpointRecord {
  readonly endpoint: Endpoint;
  /** The name of the bridge port, which is the outer end of the container's veth. It is empty for macvlan, and for an outer endpoint. */
  readonly port: string;
  readonly attachment: AttachmentRequest;
  /**
   * The endpoint on a gateway bridge that stands for this one outside its overlay network. It has only addresses, and neither an
   * interface nor a bridge port: the host routes them to the network's gateway, which translates them.
   */
  readonly outer?: EndpointRecord;
}

export interface SandboxRecord {
  readonly request: SandboxRequest;
  /** The path of the network namespace, or empty if the container uses the host's. */
  readonly path: string;
  readonly endpoints: readonly EndpointRecord[];
  readonly ports: readonly PortBinding[];
  /** The container's name server. Absent if the container has no network namespace of its own. */
  readonly nameServer?: NameServerHandle;
  /** The service whose published ports this container serves. */
  readonly serving?: string;
  /** Set if the container is not healthy, and gets connections only while no other task of the service is healthy. */
  readonly isFallback?: boolean;
}

export { gatewayNetworkName, isGatewayName } from '../../proto/model/network/gateway-bridge.ts';
export const defaultNetworkName = 'bridge';

/** Whether the network gives its containers a default route and published ports. */
export function providesGateway(network: NetworkRecord): boolean {
  return network.driver === 'bridge' && !network.internal;
}

export function isBridge(network: NetworkRecord): boolean {
  return network.driver === 'bridge';
}

export const isOverlay = (network: NetworkRecord): boolean => network.driver === 'overlay';

/** Whether each host answers for the overlay network's gateway address, and routes its containers' outside traffic. */
export const isRouted = (network: NetworkRecord): boolean => network.singleInterface === true && !network.internal;

export function gatewayOf({ subnets }: NetworkRecord, family: Family): string {
  return subnets.find(({ cidr }) => familyOf(cidr) === family)?.gateway ?? '';
}

/** The endpoint as the host sees it. */
export const outerOf = (record: EndpointRecord): EndpointRecord => record.outer ?? record;

/** The endpoints on one network, including the outer endpoints on a gateway bridge. */
export function endpointsOf(
  networkId: string,
  sandboxes: Iterable<Pick<SandboxRecord, 'endpoints'>>,
): EndpointRecord[] {
  const found: EndpointRecord[] = [];
  for (const { endpoints } of sandboxes)
    for (const record of endpoints) {
      if (record.endpoint.networkId === networkId) found.push(record);
      else if (record.outer?.endpoint.networkId === networkId) found.push(record.outer);
    }
  return found;
}

/** The endpoints in the order in which they compete for the default route: by gateway priority, and then as they were attached. */
export function byGatewayPriority(endpoints: readonly EndpointRecord[]): EndpointRecord[] {
  const priority = ({ attachment }: EndpointRecord): number => attachment.gatewayPriority ?? 0;
  return endpoints.toSorted((one, other) => priority(other) - priority(one));
}

/** Whether the network's containers may connect to each other. */
export function isIccEnabled({ options }: NetworkRecord): boolean {
  return !isTurnedOff(options[iccOption]);
}

export const withoutPrefixLength = (address: string): string => address.split('/')[0] ?? '';

/** An endpoint's addresses, without prefix lengths. */
export const addressesOf = ({ ipv4, ipv6 }: Endpoint): string[] =>
  [ipv4, ipv6].filter(Boolean).map(withoutPrefixLength);
