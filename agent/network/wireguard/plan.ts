import type { NodeAddress } from '../../../proto/gen/tallship/v1/NodeAddress.ts';
import { wireguardPortOf } from '../../../proto/model/network/encryption.ts';
import { encryptsAll, isEncrypted, type Cluster } from '../namespaces/host-plan.ts';
import { canonical, isAddress } from '../ip.ts';
import { memoize } from '../../../proto/base/memoize.ts';
import type { NetworkRecord } from '../records.ts';
import { tunnelAddressOf, wireguardMtu } from './addressing.ts';

/** PURE. The desired state of the WireGuard interface, and the changes to its peers that lead there. */

export interface TunnelPeer {
  readonly nodeId: string;
  readonly vtep: string;
  readonly tunnelAddress: string;
  /** The node's WireGuard public key, or empty if it has published no valid key. */
  readonly publicKey: string;
  /** The advertised `address:port`. */
  readonly endpoint: string;
}

export interface TunnelState {
  readonly port: number;
  readonly tunnelAddress: string;
  readonly mtu: number;
  readonly networkIds: readonly string[];
  readonly peers: readonly TunnelPeer[];
}

export interface PeerConfig {
  readonly publicKey: string;
  readonly endpoint: string;
  /** The peer's allowed IPs in CIDR notation, sorted. */
  readonly allowedIps: readonly string[];
}

export interface PeerStatus extends PeerConfig {
  readonly lastHandshakeAtMs: number;
  readonly receivedBytes: number;
  readonly sentBytes: number;
}

export interface PeerChanges {
  readonly remove: readonly string[];
  readonly set: readonly PeerConfig[];
}

/** WireGuard's persistent keepalive interval. Keepalives hold NAT mappings open, and make a newly added peer start a handshake at once. */
export const keepaliveSeconds = 25;
/**
 * The maximum age of a healthy peer's last handshake. A session expires after 180 s, and is renewed by the next keepalive at the latest.
 */
const handshakeAgeMaxMs = 210_000;
/** Matches a WireGuard key, which is 32 bytes in canonical base64. */
const keyPattern = /^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/;

export const isRecent = (handshakeAtMs: number, nowMs: number): boolean => nowMs - handshakeAtMs < handshakeAgeMaxMs;

/** Computes the desired state of the WireGuard interface, or undefined if nothing on this host is encrypted. */
export function tunnelState(cluster: Cluster, networks: Iterable<NetworkRecord>): TunnelState | undefined {
  const { self, peers, states, underlayMtu } = cluster;
  const networkIds = [...networks].filter((network) => isEncrypted(network, cluster)).map(({ id }) => id);
  const all = encryptsAll(cluster);
  if (self === undefined || (!all && networkIds.length === 0)) return undefined;
  const port = wireguardPortOf(self.network.vtepPort);
  // Peer only with the nodes that share an encrypted network, because other nodes may not run WireGuard at all.
  const shares = ({ nodeId }: NodeAddress): boolean =>
    all || networkIds.some((id) => states.get(id)?.byNode.has(nodeId) === true);
  return {
    port,
    tunnelAddress: tunnelAddressOf(self.network),
    mtu: wireguardMtu(underlayMtu, self.network.vtepAddress),
    networkIds,
    peers: peers.filter(shares).flatMap(tunnelPeer),
  };
}

/**
 * Validates a node's address and key, and converts them to a WireGuard peer. Nodes report these values themselves, and one malformed value
 * would fail the configuration of all peers.
 */
const tunnelPeer = memoize(({ nodeId, network, encryption }: NodeAddress): TunnelPeer[] => {
  const vtep = network.vtepAddress;
  if (!isAddress(vtep)) return [];
  const publicKey = keyPattern.exec(encryption?.publicKey ?? '')?.[0] ?? '';
  const endpoint = `${vtep.includes(':') ? `[${canonical(vtep)}]` : vtep}:${wireguardPortOf(network.vtepPort)}`;
  return [{ nodeId, vtep, tunnelAddress: tunnelAddressOf(network), publicKey, endpoint }];
});

export function planPeers(desired: readonly TunnelPeer[], observed: readonly PeerConfig[]): PeerChanges {
  const wanted = new Map<string, PeerConfig>();
  for (const { publicKey, endpoint, tunnelAddress } of desired.filter((peer) => peer.publicKey !== '')) {
    // If two nodes have the same key, keep the first node's endpoint, so that a node cannot displace another by publishing its key.
    const first = wanted.get(publicKey) ?? { publicKey, endpoint, allowedIps: [] };
    wanted.set(publicKey, { ...first, allowedIps: [...first.allowedIps, `${tunnelAddress}/32`].sort() });
  }
  const textOf = ({ publicKey, endpoint, allowedIps }: PeerConfig): string =>
    [publicKey, endpoint, ...allowedIps].join();
  const present = new Set(observed.map(textOf));
  return {
    remove: observed.map(({ publicKey }) => publicKey).filter((key) => !wanted.has(key)),
    set: [...wanted.values()].filter((peer) => !present.has(textOf(peer))),
  };
}

/**
 * Remembers the peer endpoints that WireGuard has learned from incoming packets. This keeps a peer behind NAT reachable when a key changes
 * or wireguard-go restarts.
 */
export class LearnedEndpoints {
  /** Each peer's advertised endpoint and last status, keyed by tunnel address, which stays the same when keys change. */
  readonly #known = new Map<string, { readonly advertised: string; readonly status: PeerStatus | undefined }>();

  /**
   * Returns the peers with the endpoint to configure for each. That is the learned endpoint, unless its last handshake is too old or the
   * node advertises a new address.
   */
  resolve(peers: readonly TunnelPeer[], observed: readonly PeerStatus[], nowMs: number): TunnelPeer[] {
    const connected = observed.filter(({ lastHandshakeAtMs }) => lastHandshakeAtMs > 0);
    const statuses = new Map(connected.flatMap((status) => status.allowedIps.map((ip) => [ip, status] as const)));
    return peers.map((peer) => {
      const known = this.#known.get(peer.tunnelAddress);
      const hasMoved = known !== undefined && known.advertised !== peer.endpoint;
      const status = hasMoved ? undefined : (statuses.get(`${peer.tunnelAddress}/32`) ?? known?.status);
      this.#known.set(peer.tunnelAddress, { advertised: peer.endpoint, status });
      return status !== undefined && isRecent(status.lastHandshakeAtMs, nowMs)
        ? { ...peer, endpoint: status.endpoint }
        : peer;
    });
  }
}
