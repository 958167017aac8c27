import { hash } from 'node:crypto';
import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { formatAddress, parseCidr, sizeOf, type Cidr } from '../../../proto/model/network/cidr.ts';
import type { PolicyDirection, PolicyRule } from '../../../proto/model/network/policy.ts';
import { families, type Family } from '../ip.ts';
import { macOf } from './guard.ts';
import { addMap, type Table } from './ruleset.ts';

/**
 * PURE. One `allow-from` or `allow-to` list as nftables rules: a map leads from the peer to a chain with its ports, so a packet takes the
 * same few lookups however long the list is. Only numbers and parsed addresses reach the script.
 */

export const directions: readonly PolicyDirection[] = ['allow-to', 'allow-from'];
export const headerOf = { ipv4: 'ip', ipv6: 'ip6' } as const;
export const addressTypeOf = { ipv4: 'ipv4_addr', ipv6: 'ipv6_addr' } as const;
/** For each direction, the header field with the address of the container that has the rule list, and the field with its peer's address. */
export const fieldsOf = {
  'allow-to': { own: 'saddr', peer: 'daddr' },
  'allow-from': { own: 'daddr', peer: 'saddr' },
} as const;

/** Derives a chain's name from a hash of its contents, so that replicas with equal rules share their chains. */
export const nameFor = (prefix: string, contents: unknown): string =>
  `${prefix}-${hash('sha256', JSON.stringify(contents)).slice(0, 16)}`;

/**
 * Adds a chain that applies the verdict `pass` to the rules' ports and returns for other ports. The result is the `jump` statement to that
 * chain.
 */
export function addPortChain(table: Table, rules: readonly PolicyRule[], pass: string): string {
  const matches = rules.some(({ protocol }) => protocol === '') ? [''] : portMatches(rules);
  const chain = { rules: matches.map((match) => match + pass) };
  const name = nameFor('ports', chain);
  table.chains.set(name, chain);
  return `jump ${name}`;
}

function portMatches(rules: readonly PolicyRule[]): string[] {
  const byProtocol = Map.groupBy(rules, ({ protocol }) => protocol);
  return [
    ...['tcp', 'udp', 'sctp'].flatMap((protocol) => {
      const ranges = mergedRanges(byProtocol.get(protocol) ?? []);
      return ranges.length === 0 ? [] : [`${protocol} dport { ${ranges.join(', ')} } `];
    }),
    ...(byProtocol.has('icmp') ? ['meta l4proto { 1, 58 } '] : []),
  ];
}

/** Merges the rules' overlapping port ranges, because the intervals of an nftables set must not overlap. */
function mergedRanges(rules: readonly PolicyRule[]): string[] {
  const merged: { first: number; last: number }[] = [];
  for (const { firstPort, lastPort } of rules.toSorted((one, other) => one.firstPort - other.firstPort)) {
    const previous = merged.at(-1);
    if (previous !== undefined && firstPort <= previous.last) previous.last = Math.max(previous.last, lastPort);
    else merged.push({ first: firstPort, last: lastPort });
  }
  return merged.map(({ first, last }) => (first === last ? `${first}` : `${first}-${last}`));
}

export type EndpointsByService = ReadonlyMap<string | undefined, readonly NetworkEndpoint[]>;

export interface ServiceRuleOptions {
  /** The name of the list's chain, after which its map is named. */
  readonly name: string;
  readonly direction: PolicyDirection;
  readonly pass: string;
  readonly byService: EndpointsByService;
}

/** Builds the rule for peers that are services on an overlay, and adds its map and port chains to the table. */
export function addServiceRule(table: Table, rules: readonly PolicyRule[], options: ServiceRuleOptions): string {
  const { name, direction, pass, byService } = options;
  const named = Map.groupBy(
    rules.filter(({ kind }) => kind === 'PEER_SERVICE'),
    (rule) => rule.peer,
  );
  const peers = [...named].flatMap(([service, own]) => {
    const jump = addPortChain(table, own, pass);
    return (byService.get(service) ?? []).map((endpoint) => [macOf(endpoint), jump] as const);
  });
  return `ether ${fieldsOf[direction].peer} vmap ${addMap(table, name, 'ether_addr', peers)}`;
}

export interface AddressRuleOptions {
  readonly direction: PolicyDirection;
  readonly isOverlay: boolean;
  readonly pass: string;
}

/** Builds the rules for peers that are not services (subnets, external peers or any peer), and adds their port chains to the table. */
export function addAddressRules(table: Table, rules: readonly PolicyRule[], options: AddressRuleOptions): string[] {
  const { direction, isOverlay, pass } = options;
  const anywhere = rules.filter(({ kind }) => kind === 'PEER_ANY' || (kind === 'PEER_EXTERNAL' && !isOverlay));
  const subnets = rules.flatMap((rule) => {
    const subnet = rule.kind === 'PEER_SUBNET' ? parseCidr(rule.peer) : undefined;
    return subnet === undefined ? [] : [{ rule, subnet }];
  });
  return [
    ...(anywhere.length === 0 ? [] : [addPortChain(table, anywhere, pass)]),
    ...families.flatMap((family) => {
      const entries = disjointRanges(family, subnets).map(
        (one) => `${one.range} : ${addPortChain(table, one.rules, pass)}`,
      );
      return entries.length === 0
        ? []
        : [`${headerOf[family]} ${fieldsOf[direction].peer} vmap { ${entries.join(', ')} }`];
    }),
  ];
}

/** Cuts nested subnets into ranges that do not overlap, each with all the rules that cover it. */
function disjointRanges(
  family: Family,
  all: readonly { readonly rule: PolicyRule; readonly subnet: Cidr }[],
): { readonly range: string; readonly rules: readonly PolicyRule[] }[] {
  const version = family === 'ipv4' ? 4 : 6;
  const spans = all
    .filter(({ subnet }) => subnet.family === version)
    .map(({ rule, subnet }) => ({ rule, start: subnet.base, end: subnet.base + sizeOf(subnet) }));
  const cuts = [...new Set(spans.flatMap(({ start, end }) => [start, end]))].sort((one, other) =>
    one < other ? -1 : 1,
  );
  return cuts.flatMap((first, at) => {
    const rules = spans.filter(({ start, end }) => start <= first && first < end).map(({ rule }) => rule);
    const last = (cuts[at + 1] ?? 0n) - 1n;
    if (rules.length === 0) return [];
    const range = [...new Set([first, last])].map((value) => formatAddress({ family: version, value })).join('-');
    return [{ range, rules }];
  });
}
