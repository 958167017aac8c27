import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { isProxyEndpoint } from '../../../proto/model/routes/ingress-nodes.ts';
import { policyNameOf, type PolicyDirection, type PolicyRule } from '../../../proto/model/network/policy.ts';
import { overlayBridge, overlayBridgeMac, tunnelDevice } from '../namespaces/overlay-plan.ts';
import type { EndpointRecord } from '../records.ts';
import { addCopyRules, isForGroup, isForOne } from './copy-rules.ts';
import { addCounting } from './counters.ts';
import { bindingRules, laterFragments, macOf, neighbourDiscovery, rulesOf, type Guard } from './guard.ts';
import { addAddressRules, addServiceRule, fieldsOf, nameFor, type EndpointsByService } from './rule-list.ts';
import { addMap, emptyTable, flowSetOf, setOf, type NamedSet, type Table } from './ruleset.ts';

/** PURE. The policy tables of an overlay's namespace. README.md explains why they use MAC addresses, and no conntrack. */

/** The family of tables in which the kernel can reject a frame. With `none`, denied frames are dropped. */
export type RejectFamily = 'bridge' | 'netdev' | 'none';

export interface OverlayPolicies {
  /** The network's endpoints on all hosts. */
  readonly endpoints: readonly NetworkEndpoint[];
  /** The endpoints of this host's containers on the network. */
  readonly ports: readonly EndpointRecord[];
  readonly guards: readonly Guard[];
  /**
   * Whether any host enforces a policy on this network. That host relies on source addresses, so this host must stop its containers from
   * forging them.
   */
  readonly isEnforced: boolean;
  readonly carriesMulticast: boolean;
  readonly rejectFamily: RejectFamily;
}

const hasPorts = 'meta l4proto { udp, sctp }';
const ownKey = 'ether saddr . ether daddr . meta l4proto . th sport . th dport';
const replyKey = 'ether daddr . ether saddr . meta l4proto . th dport . th sport';
const passOf = { 'allow-to': 'goto allow-from', 'allow-from': 'goto admit' } as const;
/**
 * Rules that accept packets of established connections, so that only packets which open a connection reach the policy lists. They also
 * accept packets for the gateway, which the host's tables judge.
 */
const entryRules = [
  'tcp flags & (syn | ack) != syn accept',
  'meta pkttype host accept',
  'meta l4proto != tcp jump exempt',
];
/** The mark of a denied frame on its way to the netdev table. A container cannot set it, because a veth clears marks. */
const deniedMark = 1;
export const rejectRules = ['meta l4proto tcp reject with tcp reset', 'reject with icmpx type admin-prohibited'];
const denyRules: Record<RejectFamily, readonly string[]> = {
  bridge: rejectRules,
  netdev: [`meta mark set ${deniedMark} ether daddr set ${overlayBridgeMac} accept`],
  none: ['drop'],
};

/**
 * Builds an overlay network's policy tables. A frame passes through its bridge port's chain, then the source's `allow-to` list, and then
 * the destination's `allow-from` list.
 */
export function overlayTables(policies: OverlayPolicies): Table[] {
  const { guards, ports, isEnforced, carriesMulticast, rejectFamily } = policies;
  if (guards.length === 0 && !isEnforced) return [];
  const table = emptyTable('bridge');
  const outbound = guards.length === 0 ? undefined : addJudging(table, policies);
  const inbound = guards.length === 0 ? 'accept' : 'goto arrive';
  const entries = ports.map((record) => {
    const pass = outbound?.get(record.port) ?? inbound;
    if (isEnforced) table.chains.set(record.port, { rules: portRules(record, pass, carriesMulticast) });
    return [`"${record.port}"`, isEnforced ? `goto ${record.port}` : pass] as const;
  });
  const floods = carriesMulticast ? [addCopyRules(table, policies)] : [];
  const map = addMap(table, 'ports', 'ifname', [[`"${tunnelDevice}"`, inbound], ...floods, ...entries]);
  // While policies are enforced, frames from a new bridge port are dropped until the port has its own chain.
  table.chains.set('prerouting', {
    hook: 'prerouting priority 0',
    rules: [`iifname vmap ${map}`, isEnforced ? 'drop' : inbound],
  });
  return guards.length > 0 && rejectFamily === 'netdev' ? [table, refusalTable()] : [table];
}

/** Builds a bridge port's chain. On a network that carries no multicast, it passes only unicast frames, because nothing judges copies. */
function portRules(record: EndpointRecord, pass: string, carriesMulticast: boolean): string[] {
  return bindingRules(record, carriesMulticast ? pass : `${isForOne} ${pass}`, { hasLinkLocal: true });
}

/**
 * Adds the chains and sets that evaluate the policies. Returns, by bridge port name, the verdict that goes to that container's `allow-to`
 * chain.
 */
function addJudging(table: Table, policies: OverlayPolicies): ReadonlyMap<string, string> {
  const { endpoints, guards, carriesMulticast, rejectFamily } = policies;
  const { chains, sets } = table;
  const byService = Map.groupBy(endpoints, policyNameOf);
  const macsOf = (list: readonly { readonly mac: string }[]): NamedSet => setOf('ether_addr', list.map(macOf));
  const listsOf = (direction: PolicyDirection, keyOf: (record: EndpointRecord) => string): [string, string][] =>
    guards.flatMap((guard) => {
      const rules = rulesOf(guard, direction);
      const list = rules && addList(table, { direction, rules, audit: guard.policy.audit }, byService);
      return list === undefined ? [] : [[keyOf(guard.record), `goto ${list}`]];
    });
  sets.set('known', macsOf(endpoints));
  sets.set('proxies', macsOf(endpoints.filter(isProxyEndpoint)));
  sets.set('guarded', macsOf(guards.map(({ record }) => record.endpoint)));
  for (const name of ['replies', 'ended']) sets.set(name, flowSetOf('ether_addr'));
  const targets = addMap(
    table,
    'targets',
    'ether_addr',
    listsOf('allow-from', ({ endpoint }) => macOf(endpoint)),
  );
  const inbound = [`ether daddr vmap ${targets}`, passOf['allow-from']];
  const remember = (end: string): string => `${hasPorts} ether ${end} @guarded update @replies { ${replyKey} } accept`;
  // A multicast or broadcast frame is judged later, once for each copy.
  chains.set('exempt', { rules: carriesMulticast ? [...exemptRules, `${isForGroup} accept`] : exemptRules });
  chains.set('deny', { rules: denyRules[rejectFamily] });
  chains.set('arrive', { rules: [...entryRules, ...inbound] });
  chains.set('allow-from', { rules: inbound });
  chains.set('admit', { rules: ['meta l4proto tcp accept', remember('saddr'), remember('daddr'), 'accept'] });
  return new Map(listsOf('allow-to', ({ port }) => port));
}

const exemptRules = [
  `${hasPorts} ${ownKey} @replies update @replies { ${ownKey} } accept`,
  `${hasPorts} ${ownKey} @ended update @ended { ${ownKey} } goto deny`,
  'meta protocol arp accept',
  ...laterFragments.map((match) => `${match} accept`),
  'icmp type { echo-reply, destination-unreachable, time-exceeded, parameter-problem } accept',
  'icmpv6 type { echo-reply, destination-unreachable, packet-too-big, time-exceeded, parameter-problem } accept',
  `${neighbourDiscovery} accept`,
];

interface List {
  readonly direction: PolicyDirection;
  readonly rules: readonly PolicyRule[];
  readonly audit: boolean;
}

/** Adds the chain for one `allow-to` or `allow-from` list to the table, and returns the chain's name. */
function addList(table: Table, list: List, byService: EndpointsByService): string {
  const { direction, rules, audit } = list;
  const name = nameFor(direction, list);
  if (table.chains.has(name)) return name;
  const [pass, peer] = [passOf[direction], `ether ${fieldsOf[direction].peer}`];
  const count = addCounting(table, direction, audit);
  table.chains.set(name, {
    rules: [
      ...(direction === 'allow-to' ? entryRules : []),
      addServiceRule(table, rules, { name, direction, pass, byService }),
      ...(direction === 'allow-from' ? [`${peer} @proxies ${pass}`] : []),
      ...addAddressRules(table, rules, { direction, isOverlay: true, pass }),
      // Check the exemptions before denying, because ARP and the later fragments of a TCP segment can get this far.
      'jump exempt',
      // Drop instead of rejecting an unknown peer, because it may be a new task that is allowed. Its retransmission will then pass, whereas
      // a rejection would be final.
      `${peer} != @known ${audit ? pass : 'drop'}`,
      ...(audit ? [`${hasPorts} ${replyKey} @replies ${pass}`, count, pass] : [count, 'goto deny']),
    ],
  });
  return name;
}

/**
 * Builds the netdev table that rejects denied frames on kernels whose bridge family cannot reject. The bridge table redirects those frames
 * to the bridge's own interface. The rejection is sent from a different MAC address, because the bridges of other hosts have the same
 * address as this bridge.
 */
function refusalTable(): Table {
  const table = emptyTable('netdev');
  table.chains.set('ingress', {
    hook: `ingress device "${overlayBridge}" priority 0`,
    rules: [`meta mark != ${deniedMark} accept`, 'ether daddr set 02:74:73:00:00:02', ...rejectRules],
  });
  return table;
}
