import type { HopObservation, PathQuality } from './observation.ts';

/** Requests and responses of the agent's diagnostic routes under `/tallship/network`. */

/** The request of `…/probe`: one attempt to reach an address. Older agents read only `address` and `port`. */
export interface ProbeTarget {
  readonly address: string;
  /** A TCP port, or 0 for an ICMP echo request. */
  readonly port: number;
  /** The TCP source port or ICMP identifier. It survives NAT, so captures on any host recognize the probe by it. */
  readonly token?: number | undefined;
  /** The number of echo requests, if `port` is 0. */
  readonly count?: number | undefined;
  /** Also measure loss, round-trip time and MTU, with this many echo requests. */
  readonly samples?: number | undefined;
  /** The number of connections to make, one after the other, stopping at the first failure. The result describes the last connection. */
  readonly connections?: number | undefined;
}

/** The body of `…/tcp-client` and `…/tcp-server`, which starts the measurement. */
export interface TcpMeasureRequest {
  /** The number of samples to measure. 0 ends the request without a measurement. */
  readonly samples: number;
  /**
   * In a `…/tcp-server` request, the first TCP sequence number of the client's end of the connection. The client's agent reports it in the
   * `Tallship-Sequence` header of its `…/tcp-client` response.
   */
  readonly sequence?: number | undefined;
}

/**
 * The response of `…/tcp-client` and `…/tcp-server`: the path quality that one end of a connection measured for the packets that it sends.
 */
export interface TcpMeasurement {
  /** The container that made the measurement, or empty if the host made it. */
  readonly containerId: string;
  readonly quality: PathQuality;
}

/** The request of `…/tracers`, which sends marked packets through the tunnel to another node. */
export interface TracerRequest {
  readonly nodeId: string;
  readonly encrypted: boolean;
  readonly token: number;
  readonly count: number;
}

/** The response of `…/watch` for a request with a probe token: where the probe's packets were seen, and where they were dropped. */
export interface CaptureResult {
  readonly hops: readonly HopObservation[];
  readonly drops: readonly PacketDrop[];
  /** The source addresses of the traced packets that reached the host's firewall, including the encrypted WireGuard packets. */
  readonly sources?: readonly string[];
}

/** Evidence of why a host or container dropped a probe. */
export interface PacketDrop {
  /** The container that dropped the probe, or empty if the host or a gateway dropped it. */
  readonly containerId: string;
  /** The overlay network whose gateway dropped the probe, if one did. */
  readonly networkId?: string;
  /**
   * The kind of evidence. `rule` means that the kernel traced the probe to a firewall rule. `counter` means that a drop counter rose during
   * the probe, possibly because of other traffic.
   */
  readonly evidence: 'rule' | 'counter';
  /** The firewall rule as its tool (such as nft) prints it, or a description of the cause. */
  readonly cause: string;
  /** The nftables family and table of `chain`, such as `inet filter`. */
  readonly table?: string;
  readonly chain?: string;
  /** The source address of the dropped packet. */
  readonly source?: string;
}

/** `…/audit`: faults that a host can find by itself. */
export interface HostAudit {
  readonly resolvers: readonly ResolverTest[];
  readonly problems: readonly string[];
  /** Parallel to `problems`: the destination address if the problem concerns the flows to one address, and otherwise an empty string. */
  readonly destinations?: readonly string[];
}

export interface ResolverTest {
  /** The name of a container that forwards its DNS queries to `servers`. */
  readonly container: string;
  /** Whether the DNS servers were set for the container rather than inherited from the host. */
  readonly explicit: boolean;
  /** `status` is a DNS response code, such as NXDOMAIN, and is absent without a response. */
  readonly servers: readonly { readonly address: string; readonly status?: string }[];
}
