import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { parseAddress } from '../../../proto/model/network/cidr.ts';
import type { NetworkPolicy, PolicyDirection, PolicyRule } from '../../../proto/model/network/policy.ts';
import { innerOf } from '../gateway/addresses.ts';
import { familyOf } from '../ip.ts';
import { withoutPrefixLength, type EndpointRecord, type SandboxRecord } from '../records.ts';

/** PURE. The containers that have a policy, and the rules that tie a container to its addresses. */

/** One interface of a container on this host that has a policy. */
export interface Guard {
  readonly sandbox: SandboxRecord;
  readonly record: EndpointRecord;
  /** One of the task's overlay endpoints. */
  readonly task: NetworkEndpoint;
  readonly policy: NetworkPolicy;
}

/**
 * Returns a container's policy rules for one direction, or undefined if its policy has no such list. An `allow-to` list always includes the
 * container's configured DNS servers.
 */
export function rulesOf({ policy, sandbox }: Guard, direction: PolicyDirection): readonly PolicyRule[] | undefined {
  if (direction === 'allow-from') return policy.allowFrom?.rules;
  const nameServers = sandbox.request.dns.servers.flatMap((address) =>
    ['udp', 'tcp'].map((protocol): PolicyRule => {
      const peer = `${address}/${familyOf(address) === 'ipv4' ? 32 : 128}`;
      return { kind: 'PEER_SUBNET', peer, protocol, firstPort: 53, lastPort: 53 };
    }),
  );
  return policy.allowTo && [...policy.allowTo.rules, ...nameServers];
}

/** Matches neighbour solicitations and advertisements, and the multicast listener reports that they depend on. */
export const neighbourDiscovery = 'icmpv6 type { 131, 135, 136, 143 }';
/** Match the fragments after the first. Only the first fragment has the ports, and the others are useless without it. */
export const laterFragments = ['ip frag-off & 0x1fff != 0', 'frag frag-off != 0'];
/** Matches the target address of a neighbour advertisement by its raw offset, because `nft` before 1.0.9 has no name for that field. */
export const advertisedAddress = 'icmpv6 type nd-neighbor-advert @th,64,128';
export const asNumber = (address: string): string => `0x${parseAddress(address)?.value.toString(16)}`;

/**
 * Normalizes a MAC address to the format in which addresses are read from the kernel. This also sanitizes it, because users can choose a
 * MAC address and it is written into an nft script.
 */
export function macOf({ mac }: { readonly mac: string }): string {
  const digits = mac.toLowerCase().replaceAll(/[^\da-f]/g, '');
  return digits
    .padStart(12, '0')
    .slice(0, 12)
    .replaceAll(/..(?!$)/g, '$&:');
}

/**
 * Builds the anti-spoofing chain of a bridge port. Frames with the container's own addresses get the statement `pass`. Other frames are
 * dropped, as are ARP and neighbour discovery messages that would divert another container's traffic. Link-local addresses are allowed only
 * for neighbour discovery, unless `hasLinkLocal` is set.
 */
export function bindingRules(record: EndpointRecord, pass: string, { hasLinkLocal = false } = {}): string[] {
  const endpoint = innerOf(record);
  const [ipv4, ipv6] = [withoutPrefixLength(endpoint.ipv4), withoutPrefixLength(endpoint.ipv6)];
  const mac = macOf(endpoint);
  return [
    // The fast path, which most frames match. `nft` merges its first two comparisons into one.
    ...(ipv4 === '' ? [] : [`ether saddr ${mac} ether type ip ip saddr ${ipv4} ${pass}`]),
    `ether saddr != ${mac} drop`,
    ...(ipv6 === '' ? [] : [`meta l4proto != 58 ip6 saddr ${ipv6} ${pass}`]),
    ...(ipv4 === '' ? [] : [`arp saddr ip ${ipv4} accept`]),
    'icmpv6 type { nd-router-advert, nd-redirect } drop',
    `${advertisedAddress} != ${asNumber(ipv6 || '::')} @th,64,16 != 0xfe80 drop`,
    `ip6 saddr != { ${['::', 'fe80::/10', ipv6].filter(Boolean).join(', ')} } drop`,
    `${neighbourDiscovery} accept`,
    ...(ipv6 === '' ? [] : [`ip6 saddr ${ipv6} ${pass}`]),
    ...(hasLinkLocal ? [`meta protocol ip6 ${pass}`] : []),
    'drop',
  ];
}
