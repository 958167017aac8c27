/** The network's interface for the runtime, which gets a configured namespace before a container's first process starts. */

import type { Input } from '../../proto/base/index.ts';
import type { Bandwidth } from '../../proto/model/network/bandwidth.ts';
import type { IdMap } from '../host/index.ts';

/**
 * The sandbox ID of the ingress proxy. That sandbox has only its overlay interfaces, and no gateway, DNS server, DNS names or load
 * balancing.
 */
export const proxySandboxId = 'ingress-proxy';

export interface AttachmentRequest {
  /** Name or id of the network on this host. */
  readonly network: string;
  /** Additional DNS names of the container on that network. */
  readonly aliases: readonly string[];
  /** Aliases that only this container resolves, each with the name that it stands for. */
  readonly links?: Readonly<Record<string, string>>;
  /** Fixed addresses without prefix length, e.g. `10.0.1.7` and `fd00::7`; chosen by the network's own pool when absent. */
  readonly ipv4?: string;
  readonly ipv6?: string;
  /** A fixed MAC address, such as `02:42:0a:00:01:07`. If it is absent, the agent chooses one. */
  readonly mac?: string;
  /** The endpoint's ID, which the cluster's allocator assigns. Absent for local networks. */
  readonly endpointId?: string;
  /**
   * Whether the endpoint has a network policy. If so, the container must not start until this host has received the endpoint, which carries
   * the policy.
   */
  readonly hasPolicy?: boolean;
  /**
   * Driver options for the endpoint. `rate`, e.g. `10mbit`, limits the bandwidth in each direction, and `interfaceNameOption` names the
   * interface. Other options are ignored.
   */
  readonly driverOptions?: Readonly<Record<string, string>>;
  /** The attachment with the highest priority provides the container's default route (default: 0). */
  readonly gatewayPriority?: number;
  /** The stack of a task that uses Compose name resolution. The task's DNS lookups prefer the names in that stack. */
  readonly stack?: string;
}

/** A published port. */
export interface PortBinding {
  readonly protocol: 'tcp' | 'udp' | 'sctp';
  readonly containerPort: number;
  /** The port on the host, or 0 for a free port in the ephemeral range. */
  readonly hostPort: number;
  /** The end of a range that starts at `hostPort`; its first free port is used. */
  readonly lastHostPort?: number;
  /** The host address to publish on, or empty for all of the host's IPv4 and IPv6 addresses. */
  readonly hostIp: string;
}

export interface SandboxRequest {
  readonly containerId: string;
  readonly containerName: string;
  readonly hostname: string;
  /**
   * Selects the network namespace: `networks` creates one with the attachments, `host` uses the host's, and `container` uses that of the
   * running container named by `joins`.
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
  /** The ID map of the user namespace that owns the network namespace; the host's when absent. */
  readonly idMap?: IdMap | undefined;
  /** The container has `CAP_NET_ADMIN`, so addresses and routes that it removes are not restored. */
  readonly ownMaster?: boolean;
  /** The container's bandwidth limits. The field stays present after the limits are lifted, until the container stops. */
  readonly bandwidth?: Bandwidth;
  /** The addresses of earlier runs, by network ID. The container gets them again if they are free. */
  readonly previous?: Readonly<Record<string, EndpointAddresses>> | undefined;
}

export type EndpointAddresses = Pick<Endpoint, 'ipv4' | 'ipv6' | 'mac'>;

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
  /** The endpoints on overlay networks that extend the container's bridge networks across nodes. `inspect` does not show them. */
  readonly hiddenEndpoints?: readonly Endpoint[];
  /** The request's ports, with the host ports that were assigned. */
  readonly ports: readonly PortBinding[];
  /** Complete text for the container's /etc/resolv.conf and /etc/hosts. */
  readonly resolvConf: string;
  readonly hosts: string;
}

/** The network operations that the runtime needs. Every call is idempotent, so it can be repeated after a crash. */
export interface ContainerNetwork {
  /** Sets up a container's network. On failure, it rolls back and throws an `AppError` that names the network, port or address. */
  setUp(request: SandboxRequest): Promise<Sandbox>;
  /** Removes the namespace, interfaces, rules, ports and DNS names. Does nothing for an unknown container. */
  tearDown(containerId: string): Promise<void>;
  /** `docker network connect` and `disconnect` for a running container. */
  connect(containerId: string, attachment: AttachmentRequest): Promise<Endpoint>;
  disconnect(containerId: string, network: string): Promise<void>;
  /** Changes the DNS name of a running container. */
  rename(containerId: string, name: string): Promise<void>;
  /** Replaces the bandwidth limits of a running container. Its connections stay open. */
  limitBandwidth(containerId: string, bandwidth: Bandwidth): Promise<void>;
  sandbox(containerId: string): Sandbox | undefined;
  /** Reports that the `resolvConf` of sandboxes may have changed. */
  readonly resolverChanges?: Input;
}

/** The DNS records of one container's networks. */
export interface NameSource {
  /** Returns a name's addresses by family, without prefix lengths, or undefined for an external name. */
  lookup(name: string): { readonly ipv4: readonly string[]; readonly ipv6: readonly string[] } | undefined;
  /** Returns the name of an address for a PTR query, or undefined for an external address. */
  reverse(address: string): string | undefined;
}

export interface ForwardServer {
  readonly address: string;
  /** Query from the container's namespace instead of the host's, because the server may be another container. */
  readonly inside: boolean;
}

export interface NameServerOptions {
  readonly containerId: string;
  /** The path of the network namespace in which the name server listens on 127.0.0.11. */
  readonly namespace: string;
  readonly names: NameSource;
  /**
   * Returns the upstream servers for external names, in order; there are none on internal networks. It is called for each query, because
   * the host's resolver can change.
   */
  readonly forwardTo: () => readonly ForwardServer[];
  /** What `start` returned to a previous agent, whose sockets are then reused. */
  readonly previous?: NameServerHandle;
}

/** The ports on 127.0.0.11 at which a container's name server listens. They are not port 53, which stays free for the container. */
export interface NameServerHandle {
  readonly udp: number;
  readonly tcp: number;
  /** The PID of the process that keeps the sockets open while the agent restarts. */
  readonly holder: number;
}

/** Runs a name server for each container. `agent/dns` implements it. */
export interface NameServers {
  /** Starts a container's name server, and resolves once it listens. */
  start(requested: NameServerOptions): Promise<NameServerHandle>;
  /** Stops a container's name server and closes its sockets. `previous` identifies a server that a previous agent started. */
  stop(containerId: string, previous?: NameServerHandle): void;
  /** Stops answering, but keeps the sockets open, so that queries wait for the next agent. */
  leave(): void;
}
