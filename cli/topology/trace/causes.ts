import type { CaptureResult, PacketDrop } from '../../../proto/model/index.ts';
import { droppingChainOf } from '../../legacy/observations.ts';
import { hostNamed, shortName, type Topology } from '../model.ts';
import { handshakeProblem, tunnelName, unassignedAddress, type Tunnel } from '../paths.ts';

/**
 * The cause of a failed probe. The pure functions in this file find the causes that traces between containers and between nodes have in
 * common.
 */

export interface Diagnosis {
  /**
   * The kind of cause. `user-rule` is a rule in the TS-USER chain, `underlay` means that packets were lost after leaving a node,
   * `unenforced` that they passed although a policy denies them, and `unknown` that only the place of the loss is known.
   */
  readonly cause:
    | 'firewall'
    | 'user-rule'
    | 'kernel'
    | 'underlay'
    | 'address'
    | 'handshake'
    | 'loss'
    | 'mtu'
    | 'listener'
    | 'no-route'
    | 'no-task'
    | 'policy'
    | 'unenforced'
    | 'unknown';
  readonly reason: string;
}

type Captures = ReadonlyMap<string, CaptureResult>;

/** The diagnosis for the firewall rule that dropped the probe, if a host's kernel traced the drop to a rule. */
export function droppingRule(topology: Topology, captures: Captures): Diagnosis | undefined {
  const [drop] = [...captures].flatMap(([host, { drops }]) =>
    drops.filter(({ evidence }) => evidence === 'rule').map((each) => ({ host, ...each })),
  );
  if (drop === undefined) return undefined;
  const { host, chain, source, cause } = drop;
  if (chain?.startsWith('TS-VXLAN') === true) {
    const sender = [...captures.keys()].filter((name) => name !== host).join(' or ');
    const reason = `${host} drops VXLAN from ${sender} because it arrives from ${source}, which is not that node's registered address; if its address changed, run \`tsctl cluster move ${source}\` on it`;
    return { cause: 'address', reason };
  }
  const place = droppingChainOf(drop);
  const isPolicy = drop.containerId === '' && place.table === 'inet tallship-policy';
  const label = isPolicy ? /^allow-(?:from|to)\b/.exec(place.chain)?.[0] : undefined;
  if (label !== undefined) return deniedOn(host, `a service's ${label}`);
  const reason = `the firewall ${placeOf(topology, host, drop)} drops the packets: ${printable(cause)}`;
  return { cause: chain === 'TS-USER' ? 'user-rule' : 'firewall', reason };
}

export const deniedByPolicy = 'denied by policy: ';

/**
 * The diagnosis for a policy denial that is known only from the captured packets, as on a worker, which does not know the services' labels.
 */
export function deniedOn(host: string, rules: string): Diagnosis {
  return { cause: 'policy', reason: `${deniedByPolicy}${rules}, on ${host}` };
}

/**
 * The diagnosis from the kernel drop counters that rose on a host during the probe. Call it only for the host on which the probe
 * disappeared, because other traffic raises the same counters.
 */
export function risenCounter(topology: Topology, captures: Captures, host: string): Diagnosis | undefined {
  const drops = captures.get(host)?.drops ?? [];
  if (drops[0] === undefined) return undefined;
  const causes = drops.map(({ cause }) => printable(cause)).join('; or ');
  const reason = `packets are dropped ${placeOf(topology, host, drops[0])}, and its counters point to ${causes}`;
  return { cause: causes.includes('-A TS-USER ') ? 'user-rule' : 'kernel', reason };
}

export const gatewayOf = (network: string): string => `the gateway of network ${network}`;

function placeOf(topology: Topology, host: string, { containerId, networkId }: PacketDrop): string {
  const { containers = [], networks = [] } = hostNamed(topology, host) ?? {};
  const network = networks.find(({ id }) => id === networkId);
  if (network !== undefined) return `in ${gatewayOf(network.name)} on ${host}`;
  const container = containers.find(({ id }) => id === containerId);
  return container === undefined ? `on ${host}` : `in ${shortName(container.name)}`;
}

/**
 * Replaces control characters in a firewall rule or an interface's name, because a container with CAP_NET_ADMIN chooses its own.
 */
export const printable = (text: string): string => text.replaceAll(/\p{Cc}/gu, '?');

/**
 * Explains why tunnel packets left one host and did not arrive at the other. `underlayAnswers` says whether other traffic passes between
 * their addresses, and is undefined if that was not tested.
 */
export function lostInTransit(topology: Topology, tunnel: Tunnel, underlayAnswers: boolean | undefined): Diagnosis {
  const { from, to, encrypted } = tunnel;
  const vtep = hostNamed(topology, to)?.vtep;
  const lost = `packets from ${from} do not reach ${to}`;
  if (underlayAnswers === undefined) return { cause: 'underlay', reason: lost };
  const name = tunnelName(topology, encrypted);
  if (underlayAnswers) {
    return {
      cause: 'underlay',
      reason: `${name} ${lost}, although ${vtep} answers other traffic: a firewall between them blocks that port`,
    };
  }
  const moved = unassignedAddress(topology, to);
  if (moved !== undefined) return { cause: 'address', reason: `${lost}: ${moved}` };
  const reason = `${encrypted ? 'WireGuard' : 'VXLAN'} ${lost}, and ${vtep} answers neither ICMP nor TCP: the network between them is down, or filters all three`;
  return { cause: 'underlay', reason };
}

/** The diagnosis for a host from which no tunnel packets left. On a shared subnet, this happens when the peer does not answer ARP. */
export function notSent(topology: Topology, from: string, to: string): Diagnosis {
  const moved = unassignedAddress(topology, to);
  const reason = `${from} sends no packets to ${to}: ${moved ?? 'check its route and neighbour entry for that host'}`;
  return { cause: moved === undefined ? 'unknown' : 'address', reason };
}

/**
 * Prefixes a diagnosis with the tunnel's failed WireGuard handshake, if any. If WireGuard could not be configured, that error replaces the
 * diagnosis.
 */
export function withHandshake(topology: Topology, tunnel: Tunnel, diagnosis: Diagnosis): Diagnosis {
  const broken = [tunnel.from, tunnel.to].find((host) => hostNamed(topology, host)?.encryption?.error);
  if (tunnel.encrypted && broken !== undefined)
    return {
      cause: 'handshake',
      reason: `WireGuard could not be configured on ${broken}: ${hostNamed(topology, broken)?.encryption?.error}`,
    };
  const handshake = handshakeProblem(topology, tunnel);
  return handshake === undefined ? diagnosis : { cause: 'handshake', reason: `${handshake}: ${diagnosis.reason}` };
}
