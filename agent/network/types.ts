/**
 * What the runtime asks of the network, and what it gets back. The runtime knows nothing of bridges or tunnels: it hands in
 * wishes and gets a network namespace that is ready before the container's first process starts.
 */

import type { Input } from '../../proto/base/index.ts';
import type { IdMap } from '../host/index.ts';

/** How a container is joined to a network, as a user or the cluster asked for it. */
export interface AttachmentRequest {
  /** Name or id of the network on this host. */
  readonly network: string;
  /** Extra names by which other containers of that network find this one. */
  readonly aliases: readonly string[];
  /** Names by which this container alone finds others of that network, each with the other's name. */
  readonly links?: Readonly<Record<string, string>>;
  /** Fixed addresses without prefix length, e.g. `10.0.1.7` and `fd00::7`; chosen by the network's own pool when absent. */
  readonly ipv4?: string;
  readonly ipv6?: string;
  /** `02:42:…`; unique per endpoint and never derived from the address when absent. */
  readonly mac?: string;
  /** Given by the cluster's allocator for overlay networks; absent for networks of this host alone. */
  readonly endpointId?: string;
  /** `rate`: most that the endpoint sends and receives, e.g. `10mbit`. Others mean nothing here. */
  readonly driverOptions?: Readonly<Record<string, string>>;
  /** The network with the highest number gives the default route; 0 when absent. */
  readonly gatewayPriority?: number;
}

/** A port of the container that the host answers on. */
export interface PortBinding {
  readonly protocol: 'tcp' | 'udp' | 'sctp';
  readonly containerPort: number;
  /** 0 asks for a free port of the ephemeral range. */
  readonly hostPort: number;
  /** The end of a range that begins with `hostPort`: the first of them that is free is taken. */
  readonly lastHostPort?: number;
  /** Empty for all addresses of the host, both families. */
  readonly hostIp: string;
}

export interface SandboxRequest {
  readonly containerId: string;
  readonly containerName: string;
  readonly hostname: string;
  /**
   * `networks`: a namespace of its own with the attachments (none of them: loopback only); `host`: the host's;
   * `container`: that of the running container `joins`.
   */
  readonly mode: 'networks' | 'host' | 'container';
  readonly joins?: string;
  readonly attachments: readonly AttachmentRequest[];
  readonly ports: readonly PortBinding[];
  /** Name servers, search domains and options the user set for this container; the host's where empty. */
  readonly dns: {
    readonly servers: readonly string[];
    readonly search: readonly string[];
    readonly options: readonly string[];
  };
  /** `name:address` lines for /etc/hosts; the address `host-gateway` stands for the host. */
  readonly extraHosts: readonly string[];
  /** `net.*` sysctls, written inside the namespace. */
  readonly sysctls: Readonly<Record<string, string>>;
  /** Ids of the user namespace that the network is to belong to; the host's when absent. */
  readonly idMap?: IdMap | undefined;
  /** The container may change its devices and routes (`CAP_NET_ADMIN`): what it takes away is not put back. */
  readonly ownMaster?: boolean;
}

/** One live attachment, as `docker inspect` shows it. */
export interface Endpoint {
  readonly networkId: string;
  readonly networkName: string;
  readonly endpointId: string;
  /** Name of the device inside the container, e.g. `eth0`; empty on host networks. */
  readonly device: string;
  readonly mac: string;
  /** With prefix length, e.g. `10.0.1.7/24`; empty where the family is absent. */
  readonly ipv4: string;
  readonly ipv6: string;
  readonly gatewayIpv4: string;
  readonly gatewayIpv6: string;
  readonly aliases: readonly string[];
  /** Every name by which DNS answers for this endpoint. */
  readonly dnsNames: readonly string[];
}

export interface Sandbox {
  /** Path of the namespace for the OCI bundle; empty for the host's own. */
  readonly namespacePath: string;
  readonly endpoints: readonly Endpoint[];
  /** The request's ports with the host ports that were really taken. */
  readonly ports: readonly PortBinding[];
  /** Complete text for the container's /etc/resolv.conf and /etc/hosts. */
  readonly resolvConf: string;
  readonly hosts: string;
}

/** The port by which runtime and worker reach the network. Every call is idempotent: after a crash it can be made again. */
export interface ContainerNetwork {
  /** Throws an `AppError` that names the network, port or address when the request cannot be met; leaves nothing behind then. */
  setUp(request: SandboxRequest): Promise<Sandbox>;
  /** Takes namespace, links, rules, ports and names away; does nothing for an unknown container. */
  tearDown(containerId: string): Promise<void>;
  /** Joins a live container to one more network, or takes it out (`docker network connect|disconnect`). */
  connect(containerId: string, attachment: AttachmentRequest): Promise<Endpoint>;
  disconnect(containerId: string, network: string): Promise<void>;
  /** From now on a live container answers to its new name in place of the old one. */
  rename(containerId: string, name: string): Promise<void>;
  sandbox(containerId: string): Sandbox | undefined;
  /** Reports that the `resolvConf` of sandboxes may have changed. */
  readonly resolverChanges?: Input;
}

/** Who a name stands for on the networks of one container. */
export interface NameSource {
  /** Addresses by family, without prefix length; undefined for a name that is none of ours. */
  lookup(name: string): { readonly ipv4: readonly string[]; readonly ipv6: readonly string[] } | undefined;
  /** The name of an address; undefined when it is none of ours. */
  reverse(address: string): string | undefined;
}

export interface ForwardServer {
  readonly address: string;
  /** Ask from the container's namespace: the server may be another container. Else from the host's. */
  readonly inside: boolean;
}

export interface NameServerOptions {
  readonly containerId: string;
  /** Path of the network namespace where it listens, on 127.0.0.11. */
  readonly namespace: string;
  readonly names: NameSource;
  /** The servers for all other names, in order; none on internal networks. Called per query, because the host's resolver can change. */
  readonly forwardTo: () => readonly ForwardServer[];
  /** What `start` returned before the agent was restarted: the same sockets are served again. */
  readonly previous?: NameServerHandle;
}

/** Where a container's name server listens, on 127.0.0.11. Port 53 belongs to the container. */
export interface NameServerHandle {
  readonly udp: number;
  readonly tcp: number;
  /** Process that keeps the sockets open while the agent is restarted. */
  readonly holder: number;
}

/** The port by which the network gives each container a name server; `agent/dns` has it. */
export interface NameServers {
  /** Listens when it returns. */
  start(requested: NameServerOptions): Promise<NameServerHandle>;
  /** Ends the name server for good; `previous` names one that an earlier agent started. */
  stop(containerId: string, previous?: NameServerHandle): void;
  /** Ends serving, but lets questions wait for the next agent. */
  leave(): void;
}
