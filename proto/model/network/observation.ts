import type { ObservedEncryption } from './encryption.ts';
import type { PathHealth } from './path-health.ts';

/** A host's network as its kernel has it: the response to `/tallship/network` in the agent's API. */
export interface Observation {
  readonly nodeId: string;
  /** The address of this host's VXLAN tunnel endpoint (VTEP). Empty outside a cluster. */
  readonly vtep: string;
  /** The cluster's data path port. Absent for older agents, which always use the default. */
  readonly vtepPort?: number;
  readonly networks: readonly ObservedNetwork[];
  readonly containers: readonly ObservedContainer[];
  readonly publishedPorts: readonly ObservedPort[];
  /** The paths to other hosts that are down or have a reduced MTU. Absent in the response of an older agent. */
  readonly poorPaths?: readonly DegradedPath[];
  /** Measured paths to peers; in a large cluster, a sample. Absent for older agents, which also lack the requests in diagnosis.ts. */
  readonly paths?: readonly PathHealth[];
  /** Addresses of the host's own interfaces. */
  readonly addresses?: readonly string[];
  /** This host's addresses in the routing mesh. */
  readonly ingressAddresses?: readonly string[];
  readonly encryption?: ObservedEncryption;
  /** Describes each way in which the kernel's state differs from the desired one: entries that are missing, wrong or superfluous. */
  readonly differences: readonly string[];
}

export interface ObservedNetwork {
  readonly id: string;
  readonly name: string;
  readonly driver: string;
  readonly vni: number;
  readonly subnets: readonly string[];
  readonly internal?: boolean;
  /** Set for an overlay network with the layout `compose`. */
  readonly singleInterface?: true;
  /** The addresses of an overlay network's gateway, which leads to each container's own host. Absent if the network has none. */
  readonly gateways?: readonly string[];
  /** The addresses on the network that this host's gateway should translate, but does not, or translates wrongly. */
  readonly untranslated?: readonly string[];
  /** Devices that are in the network's bridge. */
  readonly ports: readonly string[];
  /** Endpoints on other hosts, as the kernel would reach them. */
  readonly remote: readonly { readonly address: string; readonly mac: string; readonly vtep: string }[];
  /**
   * The service VIPs and their backends, as this host's containers load-balance them. Empty if the host has no container on the network.
   */
  readonly virtualAddresses: readonly { readonly address: string; readonly backends: readonly string[] }[];
}

export interface ObservedContainer {
  readonly id: string;
  readonly name: string;
  readonly devices: readonly ObservedDevice[];
  /** Addresses that were added inside the container rather than assigned to it. */
  readonly unassignedAddresses?: readonly string[];
  /** The other containers that use this one's network namespace. Absent if there are none, and for older agents. */
  readonly sidecars?: readonly Pick<ObservedContainer, 'id' | 'name'>[];
}

export interface ObservedDevice {
  readonly name: string;
  readonly networkId: string;
  readonly mac: string;
  readonly up: boolean;
  /** The device's IP addresses, each with its prefix length. */
  readonly addresses: readonly string[];
  /** How the host knows the device's addresses. Present if the device leads to the gateway of an overlay network. */
  readonly translations?: readonly ObservedTranslation[];
}

export interface ObservedTranslation {
  /** The address inside the container. */
  readonly inner: string;
  /** The address that stands for `inner` outside the network. */
  readonly outer: string;
  /** Whether the container's default route for this address family leads through this gateway. */
  readonly isDefault: boolean;
}

/** A port of this host and where new connections to it go. */
export interface ObservedPort {
  readonly protocol: string;
  /** The host address to which the port is bound. Empty for all addresses of the host. */
  readonly hostIp: string;
  readonly port: number;
  /**
   * The destinations of new connections: a local container, such as `172.18.0.2:80`, or another node's address in the routing mesh, such as
   * `10.255.0.3:8080`.
   */
  readonly targets: readonly string[];
}

/** A faulty path to another host, which is identified by its VXLAN tunnel endpoint (VTEP). */
export interface DegradedPath {
  readonly vtep: string;
  /** The size of the largest packet that gets through, in bytes. It is 0 if nothing comes back through the tunnel. */
  readonly mtu: number;
}

/** A result of `…/watch`: a network device on which packets of a flow arrived or left. */
export interface HopObservation {
  readonly place: 'container' | 'network' | 'host';
  /** The ID of the container or the network that has the device. Empty for a device of the host. */
  readonly id: string;
  readonly device: string;
  readonly leaving: boolean;
  readonly way: 'there' | 'back';
  /** True if the packet was encapsulated, on its way between hosts. */
  readonly tunnelled: boolean;
  /** The destination of requests or the source of replies at this point. DNAT changes it. */
  readonly target?: string;
  readonly packets?: number;
}

/** `…/probe`: what became of an attempt to reach an address from inside a container. */
export interface ProbeResult {
  readonly outcome: 'answered' | 'refused' | 'unreachable' | 'silent';
  readonly tookMs: number;
  /** The source port of the probe's TCP connection, or 0 for an ICMP echo request. */
  readonly localPort: number;
  /**
   * The measured loss, round-trip time and MTU. Present only if the request asked for samples and the address answers ICMP echo requests.
   */
  readonly quality?: PathQuality;
  /** The number of connections attempted, if the request asked for several. An older agent makes one connection, and omits this field. */
  readonly connections?: number;
}

export interface PathQuality extends Pick<PathHealth, 'sent' | 'loss' | 'rttMs'> {
  /** The largest IP packet that passed. Absent if the test was inconclusive. */
  readonly mtu?: number;
  /** Set for an MTU black hole, where large packets are dropped silently. It is the packet size that the sender believes it can use. */
  readonly droppedBytes?: number;
}

/** `…/listeners`: a TCP port that a program in a container listens on. */
export interface Listener {
  readonly port: number;
  /** True if the port is bound to a loopback address, so that only programs in the same container can reach it. */
  readonly loopback: boolean;
}

/** `…/listeners?history=1`: what a container listens on now, and what it has listened on. */
export interface Listening {
  readonly listeners: readonly Listener[];
  /** The ports on which the container has kept a listener, even if that is gone now. Empty while none is known. */
  readonly lastingPorts: readonly number[];
}

/** Reads the response of `…/listeners?history=1`. An older agent ignores the parameter, and sends only the listeners. */
export function toListening(response: Listening | Listener[]): Listening {
  return Array.isArray(response) ? { listeners: response, lastingPorts: [] } : response;
}

/** `…/waits`: a TCP connection on which a container has sent data as the client, and has received nothing since. */
export interface Wait {
  readonly address: string;
  readonly port: number;
  /** The service at `address`, if it is one of those that the request names. */
  readonly serviceId?: string;
  readonly waitedMs: number;
}
