import { matchesPeer, type PolicyDirection, type PolicyRule } from '../../../proto/model/network/policy.ts';
import { ingressAddresses, ingressDevice, type Cluster } from '../namespaces/host-plan.ts';
import { families, type Family } from '../ip.ts';
import { gatewayPrefix, translationsOf } from '../gateway/addresses.ts';
import { withoutPrefixLength } from '../records.ts';
import { addCounting } from './counters.ts';
import { advertisedAddress, asNumber, bindingRules, macOf, neighbourDiscovery, rulesOf } from './guard.ts';
import type { Guard } from './guard.ts';
import { addAddressRules, addressTypeOf, directions, fieldsOf, headerOf, nameFor } from './rule-list.ts';
import { addMap, emptyTable, flowSetOf, setOf, type Chain, type Table } from './ruleset.ts';

/** PURE. The policy tables of the host's namespace, for the containers' interfaces on the gateway bridges. */

const gateways = `"${gatewayPrefix}*"`;
const isUndecided = 'ct state new,invalid,untracked';
const isForged = `iifname "ts*" iifname != "${ingressDevice}" fib saddr . iif oif missing`;

export type Nodes = Pick<Cluster, 'self' | 'peers'>;

export function gatewayTables(guards: readonly Guard[], nodes: Nodes = { peers: [] }): Table[] {
  const enforced = guards.filter(({ policy }) => !policy.audit);
  return [
    ...(guards.length === 0 ? [] : [judgingTable(guards, enforced, nodes)]),
    ...(enforced.length === 0 ? [] : [bindingTable(enforced)]),
  ];
}

const addressesOf = (guards: readonly Guard[], family: Family): string[] =>
  guards.flatMap(({ record }) => withoutPrefixLength(record.endpoint[family]) || []);

function addGuardedSets({ sets }: Table, guards: readonly Guard[]): void {
  // Leave out the outer endpoints. They have their uplink's MAC address, so routed packets would match as if they were bridged.
  const macs = guards.filter(({ record }) => record.port !== '').map(({ record }) => macOf(record.endpoint));
  sets.set('guarded', setOf('ether_addr', macs));
  for (const family of families)
    sets.set(`guarded-${family}`, setOf(addressTypeOf[family], addressesOf(guards, family)));
}

/**
 * The base chains for each policy direction. Packets of established connections and of other interfaces leave them without a set lookup.
 */
const baseChains: Record<PolicyDirection, Record<string, Chain>> = {
  // `allow-to` is checked before DNAT, so it sees the original destination.
  'allow-to': {
    prerouting: { hook: 'prerouting priority -110', rules: [`iifname ${gateways} ${isUndecided} goto allow-to`] },
  },
  // `allow-from` is checked after DNAT. It also runs after iptables, so that packets which iptables drops are not counted as denials.
  'allow-from': {
    forward: {
      hook: 'forward priority 10',
      rules: [`oifname ${gateways} ${isUndecided} goto forwarded`, `iifname ${gateways} ct state new goto ended`],
    },
    ended: {
      rules: families.map((family) => {
        const key = `${headerOf[family]} saddr . ${headerOf[family]} daddr . meta l4proto . th sport . th dport`;
        return `meta l4proto { tcp, udp, sctp } ${key} @ended-${family} update @ended-${family} { ${key} } drop`;
      }),
    },
    output: {
      hook: 'output priority 10',
      // Match `lo` too, because the host's own connection to a published port still has the output interface of its original destination.
      rules: ['oif lo', `oifname ${gateways}`].map((match) => `${match} ${isUndecided} goto allow-from`),
    },
    forwarded: {
      rules: [
        // Drop packets with a forged source address. Containers without a policy are not bound to their addresses, and must not pose as a
        // client from an allowed subnet.
        ...families.map((family) => `${headerOf[family]} daddr @guarded-${family} ${isForged} drop`),
        'goto allow-from',
      ],
    },
  },
};

function judgingTable(guards: readonly Guard[], enforced: readonly Guard[], nodes: Nodes): Table {
  const table = emptyTable('inet');
  addGuardedSets(table, enforced);
  for (const family of families) table.sets.set(`ended-${family}`, flowSetOf(addressTypeOf[family]));
  for (const direction of directions) {
    const lists = guards.flatMap((guard) => {
      const rules = gatewayRulesOf(guard, direction, nodes);
      return rules === undefined ? [] : [{ guard, name: addList(table, direction, rules, guard.policy.audit) }];
    });
    if (lists.length === 0) continue;
    const rules = families.map((family) => {
      const entries = lists.flatMap(({ guard, name }) =>
        addressesOf([guard], family).map((one) => [one, `goto ${name}`] as const),
      );
      const map = addMap(table, `${direction}-${family}`, addressTypeOf[family], entries);
      return `${headerOf[family]} ${fieldsOf[direction].own} vmap ${map}`;
    });
    for (const [name, chain] of Object.entries({ ...baseChains[direction], [direction]: { rules } }))
      table.chains.set(name, chain);
  }
  return table;
}

export function gatewayRulesOf(
  guard: Guard,
  direction: PolicyDirection,
  nodes: Nodes,
): readonly PolicyRule[] | undefined {
  const rules = rulesOf(guard, direction);
  return (
    rules && [...rules, ...hostRules(rules, guard), ...(direction === 'allow-from' ? meshRules(rules, nodes) : [])]
  );
}

const subnetRulesFor = (rules: readonly PolicyRule[], address = ''): PolicyRule[] =>
  rules.filter((rule) => rule.kind === 'PEER_SUBNET' && matchesPeer(rule, { address }, false));

const forAddress = (rule: PolicyRule, address: string): PolicyRule => ({
  ...rule,
  peer: `${address}/${address.includes(':') ? 128 : 32}`,
});

/** Repeats the rules that cover the network's gateway address for the address that the host has in its place. */
function hostRules(rules: readonly PolicyRule[], { sandbox, record }: Guard): PolicyRule[] {
  const translations = translationsOf(sandbox.endpoints.filter(({ outer }) => outer === record));
  return [...translations.values()]
    .filter(({ isHost }) => isHost)
    .flatMap(({ inner, outer }) => subnetRulesFor(rules, inner).map((rule) => forAddress(rule, outer)));
}

/**
 * Builds extra `allow-from` rules for connections that arrive through the routing mesh. Each peer's ingress address is admitted to the
 * ports that the policy opens to both that peer and this node; see `PolicyParty.sharedBy`.
 */
function meshRules(rules: readonly PolicyRule[], { self, peers }: Nodes): PolicyRule[] {
  const own = subnetRulesFor(rules, self?.network.vtepAddress);
  return (own.length === 0 ? [] : peers).flatMap(({ network }) => {
    const shared = subnetRulesFor(rules, network.vtepAddress).flatMap((theirs) =>
      own.flatMap((one) => sharedPorts(one, theirs)),
    );
    return ingressAddresses(network).flatMap((address) => shared.map((rule) => forAddress(rule, address)));
  });
}

function sharedPorts(a: PolicyRule, b: PolicyRule): PolicyRule[] {
  if (a.protocol === '' || b.protocol === '') return [a.protocol === '' ? b : a];
  const [firstPort, lastPort] = [Math.max(a.firstPort, b.firstPort), Math.min(a.lastPort, b.lastPort)];
  return a.protocol === b.protocol && firstPort <= lastPort ? [{ ...a, firstPort, lastPort }] : [];
}

/** Adds the chain for one `allow-to` or `allow-from` list to the table, and returns the chain's name. */
function addList(table: Table, direction: PolicyDirection, rules: readonly PolicyRule[], audit: boolean): string {
  const name = nameFor(direction, [rules, audit]);
  if (table.chains.has(name)) return name;
  const refusal = [
    // Reject with ICMP if br_netfilter has bridged a neighbouring container's connection to a published port. A TCP reset would skip NAT
    // and come from the wrong address.
    ...(direction === 'allow-from'
      ? [`ether daddr @guarded meta l4proto tcp reject with icmpx type port-unreachable`]
      : []),
    'meta l4proto tcp reject with tcp reset',
    'reject with icmpx type admin-prohibited',
  ];
  table.chains.set(name, {
    rules: [
      ...addAddressRules(table, rules, { direction, isOverlay: false, pass: 'accept' }),
      `${neighbourDiscovery} accept`,
      // Never reject an invalid packet. Conntrack marks a segment outside the TCP window as invalid, and a reset would end its connection.
      `ct state invalid ${audit ? 'accept' : 'drop'}`,
      addCounting(table, direction, audit),
      ...(audit ? [] : refusal),
    ],
  });
  return name;
}

/**
 * Builds the bridge table that binds containers with a policy to their addresses, and keeps other containers from diverting their traffic.
 * It also drops IPv6 between containers, because with `bridge-nf-call-iptables` the bridge does not isolate its ports, and ip6tables may
 * not see the frames.
 */
function bindingTable(guards: readonly Guard[]): Table {
  const table = emptyTable('bridge');
  const { chains } = table;
  // An outer endpoint needs no chain, because its container is bound on the overlay, and its gateway sends only for its own containers.
  const attached = guards.filter(({ record }) => record.port !== '');
  for (const { record } of attached)
    chains.set(record.port, { rules: bindingRules(record, 'meta pkttype host accept') });
  const ports = addMap(
    table,
    'ports',
    'ifname',
    attached.map(({ record: { port } }) => [`"${port}"`, `goto ${port}`]),
  );
  const macs = addMap(
    table,
    'macs',
    'ether_addr',
    guards.map(({ record }) => [macOf(record.endpoint), 'drop']),
  );
  addGuardedSets(table, guards);
  chains.set('prerouting', {
    // This chain runs before br_netfilter, which rewrites the addresses of frames for published ports.
    hook: 'prerouting priority -300',
    rules: [
      'iifname != "tsv*" accept',
      `iifname vmap ${ports}`,
      `ether saddr vmap ${macs}`,
      'meta protocol ip accept',
      'arp saddr ip @guarded-ipv4 drop',
      'meta protocol ip6 ether daddr @guarded drop',
      'icmpv6 type nd-neighbor-advert goto advertisements',
      'ip6 saddr @guarded-ipv6 drop',
    ],
  });
  const claims = addressesOf(guards, 'ipv6').map((address) => `${advertisedAddress} ${asNumber(address)} drop`);
  chains.set('advertisements', { rules: claims });
  return table;
}
