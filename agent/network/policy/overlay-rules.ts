import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { isProxyEndpoint } from '../../../proto/model/ingress-nodes.ts';
import { policyNameOf, type PolicyDirection, type PolicyRule } from '../../../proto/model/policy.ts';
import { overlayBridge, overlayBridgeMac, tunnelDevice } from '../overlay-plan.ts';
import type { EndpointRecord } from '../records.ts';
import { addCounting } from './counters.ts';
import { bindingRules, isUnicast, macOf, neighbourDiscovery, rulesOf, type Guard } from './guard.ts';
import { addAddressRules, addPortChain, directions, fieldsOf, nameFor } from './rule-list.ts';
import { dynamicSetOf, emptyTable, setOf, verdictMapOf, type Table } from './ruleset.ts';

/** PURE. The policy tables of an overlay's namespace. README.md explains why they use MAC addresses, and no conntrack. */

export interface OverlayPolicies {
  /** On all hosts. */
  readonly endpoints: readonly NetworkEndpoint[];
  /** Those of this host's containers. */
  readonly ports: readonly EndpointRecord[];
  readonly guards: readonly Guard[];
  /** Some host enforces a policy on this network, and relies on the source addresses of this one. */
  readonly isEnforced: boolean;
}

/** As long as conntrack remembers a UDP stream. */
const replyTimeoutSeconds = 120;
const repliesMax = 262_144;
const hasPorts = 'meta l4proto { udp, sctp }';
const ownKey = 'ether saddr . ether daddr . meta l4proto . th sport . th dport';
const replyKey = 'ether daddr . ether saddr . meta l4proto . th dport . th sport';
const passOf = { 'allow-to': 'goto allow-from', 'allow-from': 'goto admit' } as const;

export function overlayTables(policies: OverlayPolicies): Table[] {
  const { guards, isEnforced } = policies;
  const ports = isEnforced ? policies.ports : [];
  if (guards.length === 0 && !isEnforced) return [];
  const table = emptyTable('bridge');
  const pass = guards.length === 0 ? 'accept' : 'goto judge';
  for (const record of ports) table.chains.set(record.port, { rules: bindingRules(record, { pass, linkLocal: pass }) });
  table.sets.set(
    'ports',
    verdictMapOf(
      'ifname',
      ports.map(({ port }) => [`"${port}"`, `goto ${port}`]),
    ),
  );
  // A new port is closed until it has its chain.
  const rules = isEnforced ? [`iifname "${tunnelDevice}" ${pass}`, 'iifname vmap @ports', 'drop'] : [pass];
  table.chains.set('prerouting', { hook: 'prerouting priority 0', rules });
  if (guards.length === 0) return [table];
  addJudging(table, policies);
  addFloodFilter(table, guards);
  return [table, refusalTable()];
}

function addJudging(table: Table, { endpoints, guards }: OverlayPolicies): void {
  const { chains, sets } = table;
  const byService = Map.groupBy(endpoints, policyNameOf);
  sets.set('known', setOf('ether_addr', endpoints.map(macOf)));
  sets.set('proxies', setOf('ether_addr', endpoints.filter(isProxyEndpoint).map(macOf)));
  sets.set(
    'guarded',
    setOf(
      'ether_addr',
      guards.map(({ record }) => macOf(record.endpoint)),
    ),
  );
  const replyType = 'ether_addr . ether_addr . inet_proto . inet_service . inet_service';
  sets.set('replies', dynamicSetOf(replyType, replyTimeoutSeconds, repliesMax));
  chains.set('judge', {
    rules: [
      'tcp flags & (syn | ack) != syn accept',
      'tcp flags & (syn | ack) == syn goto allow-to',
      `${hasPorts} ${ownKey} @replies update @replies { ${ownKey} } accept`,
      'meta protocol arp accept',
      // Only the first fragment has the ports, and the others are useless without it.
      'ip frag-off & 0x1fff != 0 accept',
      'frag frag-off != 0 accept',
      'icmp type { echo-reply, destination-unreachable, time-exceeded, parameter-problem } accept',
      'icmpv6 type { echo-reply, destination-unreachable, packet-too-big, time-exceeded, parameter-problem } accept',
      `${neighbourDiscovery} accept`,
      'goto allow-to',
    ],
  });
  for (const direction of directions) {
    const lists = guards.flatMap((guard) => {
      const rules = rulesOf(guard, direction);
      const list = rules && addList(table, { direction, rules, audit: guard.policy.audit }, byService);
      return list === undefined ? [] : [[macOf(guard.record.endpoint), `goto ${list}`] as const];
    });
    sets.set(direction, verdictMapOf('ether_addr', lists));
    chains.set(direction, { rules: [`ether ${fieldsOf[direction].own} vmap @${direction}`, passOf[direction]] });
  }
  const remember = (end: string): string => `${hasPorts} ether ${end} @guarded update @replies { ${replyKey} } accept`;
  chains.set('admit', { rules: ['meta l4proto tcp accept', remember('saddr'), remember('daddr'), 'accept'] });
}

interface List {
  readonly direction: PolicyDirection;
  readonly rules: readonly PolicyRule[];
  readonly audit: boolean;
}

/** Returns the name of its chain. */
function addList(table: Table, list: List, byService: ReadonlyMap<string | undefined, NetworkEndpoint[]>): string {
  const { direction, rules, audit } = list;
  const name = nameFor(direction, list);
  if (table.chains.has(name)) return name;
  const [pass, peer] = [passOf[direction], `ether ${fieldsOf[direction].peer}`];
  const named = Map.groupBy(
    rules.filter(({ kind }) => kind === 'PEER_SERVICE'),
    (rule) => rule.peer,
  );
  const peers = [...named].flatMap(([service, own]) => {
    const jump = addPortChain(table, own, pass);
    return (byService.get(service) ?? []).map((endpoint) => [macOf(endpoint), jump] as const);
  });
  table.sets.set(name, verdictMapOf('ether_addr', peers));
  const count = addCounting(table, direction, audit);
  table.chains.set(name, {
    rules: [
      `${peer} vmap @${name}`,
      ...(direction === 'allow-from' ? [`${peer} @proxies ${pass}`] : []),
      ...addAddressRules(table, rules, { direction, isOverlay: true, pass }),
      // An unknown peer may be a new task that is allowed. Its retransmission will pass, whereas a refusal would be final.
      `${peer} != @known ${audit ? pass : 'drop'}`,
      ...(audit
        ? [`${hasPorts} ${replyKey} @replies ${pass}`, count, pass]
        : [count, `ether daddr set ${overlayBridgeMac} accept`]),
    ],
  });
  return name;
}

/** Broadcast and multicast frames have no one destination until the bridge has copied them to its ports. */
function addFloodFilter({ chains, sets }: Table, guards: readonly Guard[]): void {
  const closed = guards.filter(({ policy }) => policy.allowFrom !== undefined && !policy.audit);
  sets.set(
    'closed',
    setOf(
      'ifname',
      closed.map(({ record }) => `"${record.port}"`),
    ),
  );
  chains.set('flood', {
    hook: 'forward priority 0',
    rules: [`${isUnicast} accept`, 'meta protocol arp accept', `${neighbourDiscovery} accept`, 'oifname @closed drop'],
  });
}

/**
 * A bridge's table can reject only with a module that many kernels lack, so denied frames are sent to the bridge's own interface. The
 * refusal must not come from that MAC address, which the bridges of other hosts have too.
 */
function refusalTable(): Table {
  const table = emptyTable('netdev');
  table.chains.set('ingress', {
    hook: `ingress device "${overlayBridge}" priority 0`,
    rules: [
      `ether daddr != ${overlayBridgeMac} accept`,
      'ether daddr set 02:74:73:00:00:02',
      'meta l4proto tcp reject with tcp reset',
      'reject with icmpx type admin-prohibited',
    ],
  });
  return table;
}
