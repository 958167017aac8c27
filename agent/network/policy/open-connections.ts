import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { isProxyEndpoint } from '../../../proto/model/routes/ingress-nodes.ts';
import { judgeConnection, policyNameOf } from '../../../proto/model/network/policy.ts';
import type { NetworkPolicy, PolicyDirection, PolicyParty, PolicyRule } from '../../../proto/model/network/policy.ts';
import {
  Netlink,
  abortConnections,
  deleteConntrackEntries,
  isNamespace,
  readConntrackEntries,
  type ConntrackEntry,
  type SocketEnds,
} from '../../host/index.ts';
import { socketOf } from '../connections/socket-ends.ts';
import { innerAddress } from '../gateway/addresses.ts';
import { canonical, familyOf } from '../ip.ts';
import type { NetworkIndex } from '../network-index.ts';
import { addressesOf } from '../records.ts';
import { gatewayRulesOf, type Nodes } from './gateway-rules.ts';
import { endpointUsing, linkLocalOf } from './endpoint-addresses.ts';
import { macOf, rulesOf, type Guard } from './guard.ts';
import { addElement, removeElement, reported } from './ruleset.ts';

/**
 * The result of checking open connections after a container's policy has changed. The nftables rules see only the packets that open a
 * connection, so connections that the new policy denies must be found and ended separately.
 */

export interface Review {
  /** The `nft` commands that update the dynamic sets of flows. */
  readonly commands: readonly string[];
  /** Ends the denied connections, once the rules and `commands` are in the kernel. */
  readonly end: () => Promise<void>;
}

const [udp, sctp] = [17, 132];
const protocolNames: Readonly<Record<number, string>> = { 1: 'icmp', 58: 'icmp', 6: 'tcp', 17: 'udp', 132: 'sctp' };

/**
 * Whether a flow has the same port at both ends, as in gossip protocols. The server's packets may then be requests of its own, which the
 * policy rules must still check.
 */
const isSymmetric = ({ sourcePort, replySourcePort }: ConntrackEntry): boolean => sourcePort === replySourcePort;

function policyFrom(
  audit: boolean,
  rulesFor: (direction: PolicyDirection) => readonly PolicyRule[] | undefined,
): NetworkPolicy {
  const [to, from] = [rulesFor('allow-to'), rulesFor('allow-from')];
  return { audit, ...(to && { allowTo: { rules: [...to] } }), ...(from && { allowFrom: { rules: [...from] } }) };
}

function isDenied(
  source: PolicyParty,
  destination: PolicyParty,
  how: { protocol: number; port: number; isOverlay: boolean },
): boolean {
  const protocol = protocolNames[how.protocol] ?? `${how.protocol}`;
  return judgeConnection({ ...how, source, destination, protocol }).outcome === 'denied';
}

/**
 * Checks the open overlay connections of the `changed` containers. It reads each container's own conntrack table, which shows who opened a
 * connection and which task is behind a virtual IP. Only the policies of this host's containers (`guards`) count, because this host's copy
 * of another host's rules may be older than the rules that admitted the connection.
 */
export async function reviewOverlay(
  changed: readonly Guard[],
  guards: readonly Guard[],
  index: NetworkIndex | undefined,
): Promise<Review> {
  const policies = new Map(
    guards.map((guard) => [guard.task.id, policyFrom(guard.policy.audit, (one) => rulesOf(guard, one))]),
  );
  const partyOf = (endpoint: NetworkEndpoint, address: string): PolicyParty => ({
    address,
    service: policyNameOf(endpoint),
    policy: policies.get(endpoint.id),
    isProxy: isProxyEndpoint(endpoint),
  });
  const commands: string[] = [];
  const denied = new Map<string, SocketEnds[]>();
  for (const { sandbox, record, task } of changed) {
    // Skip a container that has just stopped, so that it does not delay the check of the other containers.
    if (!isNamespace(sandbox.path)) continue;
    const own = [...addressesOf(record.endpoint).map(canonical), linkLocalOf(task)];
    const endpointAt = (address: string): NetworkEndpoint | undefined => {
      if (own.includes(address)) return task;
      return index && endpointUsing(index, address);
    };
    const sockets: SocketEnds[] = [];
    using netlink = Netlink.open(sandbox.path, 'netfilter');
    for (const entry of await readConntrackEntries(netlink)) {
      const { protocol, source, replySource, replySourcePort } = entry;
      const [client, server] = [endpointAt(source), endpointAt(replySource)];
      if (!client || !server || (client === task) === (server === task)) continue;
      const [clientPort, port] =
        client === task ? [entry.replyDestinationPort, replySourcePort] : [entry.sourcePort, entry.port];
      const ends = isDenied(partyOf(client, source), partyOf(server, replySource), { protocol, port, isOverlay: true });
      if (ends) sockets.push(...socketOf(entry, client === task));
      if (protocol !== udp && protocol !== sctp) continue;
      const request = [macOf(client), macOf(server), protocol, clientPort, port];
      const reply = [macOf(server), macOf(client), protocol, port, clientPort];
      // Add an allowed UDP or SCTP flow to the `replies` set, so that its replies pass. When a container gets its first policy, its open
      // flows are not in that set yet.
      if (!ends) commands.push(addElement('bridge', 'replies', reply));
      else if (isSymmetric(entry)) commands.push(...removeElement('bridge', 'replies', reply));
      else
        commands.push(
          ...[request, reply].flatMap((key) => removeElement('bridge', 'replies', key)),
          addElement('bridge', 'ended', reply),
        );
    }
    denied.set(sandbox.path, sockets);
  }
  return { commands: reported('bridge', commands), end: () => abortAll(denied) };
}

/**
 * Checks the open connections through the gateway bridges, using the host's conntrack table. Once a denied connection's entry is deleted,
 * its next packet is checked as a new connection, whatever the container does.
 */
export async function reviewGateway(changed: readonly Guard[], nodes: Nodes): Promise<Review> {
  const parties = new Map(
    changed.flatMap((guard) => {
      const policy = policyFrom(guard.policy.audit, (direction) => gatewayRulesOf(guard, direction, nodes));
      return addressesOf(guard.record.endpoint).map((one) => [canonical(one), { policy, guard }]);
    }),
  );
  // As in the tables, `allow-to` applies before DNAT and `allow-from` after it.
  const deniedEnds = ({ protocol, source, destination, port, replySource, replySourcePort }: ConntrackEntry) => {
    const [client, server] = [parties.get(source), parties.get(replySource)];
    const how = { protocol, port, isOverlay: false };
    return [
      ...(client && isDenied({ ...client, address: source }, { address: destination }, how)
        ? [{ ...client, isClient: true }]
        : []),
      ...(server &&
      isDenied({ address: source }, { ...server, address: replySource }, { ...how, port: replySourcePort })
        ? [{ ...server, isClient: false }]
        : []),
    ];
  };
  const commands: string[] = [];
  const denied = new Map<string, SocketEnds[]>();
  using netlink = Netlink.open(undefined, 'netfilter');
  for (const entry of await readConntrackEntries(netlink))
    for (const { guard, isClient } of deniedEnds(entry)) {
      const { path, endpoints } = guard.sandbox;
      // Translate with this endpoint's gateway alone, because the host has another address on each of the container's networks.
      const inner = (address: string): string =>
        innerAddress(
          endpoints.filter(({ outer }) => outer === guard.record),
          address,
        );
      const { protocol, replySource, replyDestination, replySourcePort, replyDestinationPort } = entry;
      denied
        .set(path, denied.get(path) ?? [])
        .get(path)
        ?.push(
          ...socketOf(entry, isClient).map((one) => ({ ...one, address: inner(one.address), peer: inner(one.peer) })),
        );
      if (isClient || isSymmetric(entry)) continue;
      const reply = [replySource, replyDestination, protocol, replySourcePort, replyDestinationPort];
      commands.push(addElement('inet', `ended-${familyOf(replySource)}`, reply));
    }
  const end = async (): Promise<void> => {
    if (denied.size === 0) return;
    try {
      // Abort the sockets before deleting the conntrack entries, because the TCP resets need those entries to pass NAT.
      await abortAll(denied);
    } finally {
      using host = Netlink.open(undefined, 'netfilter');
      await deleteConntrackEntries(host, (entry) => !entry.isRelated && deniedEnds(entry).length > 0, 'all');
    }
  };
  return { commands: reported('inet', commands), end };
}

/** Aborts TCP connections in several containers. `sockets` is keyed by the path of each container's network namespace. */
async function abortAll(sockets: ReadonlyMap<string, readonly SocketEnds[]>): Promise<void> {
  const runs = [...sockets].map(([path, own]) => abortConnections(path, own));
  await Promise.allSettled(runs);
  await Promise.all(runs);
}
