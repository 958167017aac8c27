import type { AttachmentRequest, Endpoint, NameServerHandle, PortBinding, SandboxRequest } from './types.ts';

/** PURE. What the agent remembers of networks and containers, as it is written to disk. */

export const drivers = ['bridge', 'macvlan', 'overlay', 'host', 'none'] as const;
export type Driver = (typeof drivers)[number];

export interface SubnetRecord {
  readonly cidr: string;
  /** Without prefix length. */
  readonly gateway: string;
  /** Part of the subnet from which containers get their addresses; empty for all of it. */
  readonly range: string;
  /** Addresses that are other machines', by name: containers do not get them. */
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
  /** The bridge of a bridge network, the parent of a macvlan; empty for others. */
  readonly device: string;
  /** VXLAN id of an overlay; 0 for others. */
  readonly vni: number;
  /** 0 for what the devices below allow. */
  readonly mtu: number;
  /** An overlay that is encrypted whatever the cluster's setting. */
  readonly encrypted?: true;
}

/** A live attachment with what only the agent needs to know of it. */
export interface EndpointRecord {
  readonly endpoint: Endpoint;
  /** The other end of the container's device, in a bridge; empty where there is none (macvlan). */
  readonly port: string;
  readonly attachment: AttachmentRequest;
}

export interface SandboxRecord {
  readonly request: SandboxRequest;
  /** Path of the namespace; empty for the host's. */
  readonly path: string;
  readonly endpoints: readonly EndpointRecord[];
  readonly ports: readonly PortBinding[];
  /** Where the name server listens inside, on 127.0.0.11; absent where the container has no namespace of its own. */
  readonly nameServer?: NameServerHandle;
  /** The service whose published ports this container answers now. */
  readonly serving?: string;
}

/** The bridge by which containers of overlay networks reach the world, and are reached by published ports. */
export const gatewayNetworkName = 'ts_gwbridge';
export const defaultNetworkName = 'bridge';

/** Containers of this network find the way out, and the way in for published ports. */
export function providesGateway(network: NetworkRecord): boolean {
  return network.driver === 'bridge' && !network.internal;
}

export function isBridge(network: NetworkRecord): boolean {
  return network.driver === 'bridge';
}

export const isOverlay = (network: NetworkRecord): boolean => network.driver === 'overlay';

export const iccOption = 'com.docker.network.bridge.enable_icc';

/** Whether containers of this network may talk to each other. */
export function isIccEnabled({ options }: NetworkRecord): boolean {
  return options[iccOption] !== 'false';
}

export const withoutPrefixLength = (address: string): string => address.split('/')[0] ?? '';
