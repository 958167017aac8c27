import type { PolicyDirection, PolicyRule } from '../../../proto/model/policy.ts';
import { ingressDevice } from '../host-plan.ts';
import { families, type Family } from '../ip.ts';
import { gatewayNetworkName, withoutPrefixLength } from '../records.ts';
import { addCounting } from './counters.ts';
import { advertisedAddress, asNumber, bindingRules, isUnicast, macOf, neighbourDiscovery, rulesOf } from './guard.ts';
import type { Guard } from './guard.ts';
import { addAddressRules, addressTypeOf, directions, fieldsOf, headerOf, nameFor } from './rule-list.ts';
import { emptyTable, setOf, verdictMapOf, type Table } from './ruleset.ts';

/** PURE. The policy tables of the host's namespace, for the containers' interfaces on the gateway bridges. */

const gateways = `"${gatewayNetworkName}*"`;
const isUndecided = 'ct state new,invalid,untracked';

export function gatewayTables(guards: readonly Guard[]): Table[] {
  const enforced = guards.filter(({ policy }) => !policy.audit);
  return [
    ...(guards.length === 0 ? [] : [judgingTable(guards, enforced)]),
    ...(enforced.length === 0 ? [] : [bindingTable(enforced)]),
  ];
}

const addressesOf = (guards: readonly Guard[], family: Family): string[] =>
  guards.flatMap(({ record }) => withoutPrefixLength(record.endpoint[family]) || []);

function addAddressSets({ sets }: Table, guards: readonly Guard[]): void {
  const macs = guards.map(({ record }) => macOf(record.endpoint));
  sets.set('guarded', setOf('ether_addr', macs));
  for (const family of families)
    sets.set(`guarded-${family}`, setOf(addressTypeOf[family], addressesOf(guards, family)));
}

/** Each base chain has one rule, at which established connections and other interfaces leave. */
function judgingTable(guards: readonly Guard[], enforced: readonly Guard[]): Table {
  const table = emptyTable('inet');
  const { chains, sets } = table;
  // `allow-to` comes before DNAT, and `allow-from` after it and after iptables, whose drops are not denials.
  const hooks = {
    prerouting: `iifname ${gateways} ${isUndecided} goto allow-to`,
    forward: `oifname ${gateways} ${isUndecided} goto forwarded`,
    output: `${isUndecided} goto allow-from`,
  };
  for (const [at, rule] of Object.entries(hooks))
    chains.set(at, { hook: `${at} priority ${at === 'prerouting' ? -110 : 10}`, rules: [rule] });
  addAddressSets(table, enforced);
  // Other containers of this host are not bound to their addresses, and must not pose as a client from an allowed subnet.
  const isForged = `iifname "ts*" iifname != "${ingressDevice}" fib saddr . iif oif missing`;
  chains.set('forwarded', {
    rules: [
      ...families.map((family) => `${headerOf[family]} daddr @guarded-${family} ${isForged} drop`),
      'goto allow-from',
    ],
  });
  for (const direction of directions) {
    const lists = guards.flatMap((guard) => {
      const rules = rulesOf(guard, direction);
      return rules === undefined ? [] : [{ guard, name: addList(table, direction, rules, guard.policy.audit) }];
    });
    for (const family of families) {
      const entries = lists.flatMap(({ guard, name }) =>
        addressesOf([guard], family).map((one) => [one, `goto ${name}`] as const),
      );
      sets.set(`${direction}-${family}`, verdictMapOf(addressTypeOf[family], entries));
    }
    const rules = families.map(
      (family) => `${headerOf[family]} ${fieldsOf[direction].own} vmap @${direction}-${family}`,
    );
    chains.set(direction, { rules });
  }
  return table;
}

/** Returns the name of its chain. */
function addList(table: Table, direction: PolicyDirection, rules: readonly PolicyRule[], audit: boolean): string {
  const name = nameFor(direction, [rules, audit]);
  if (table.chains.has(name)) return name;
  const refusal = [
    // br_netfilter bridges a neighbour's connection to a published port. A reset would skip NAT, and come from the wrong address.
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
      // A segment outside the window is invalid, and a reset would end its connection.
      `ct state invalid ${audit ? 'accept' : 'drop'}`,
      addCounting(table, direction, audit),
      ...(audit ? [] : refusal),
    ],
  });
  return name;
}

/**
 * Ties the guarded containers to their addresses, and keeps others from using them. They can exchange frames only with the host:
 * with `bridge-nf-call-iptables` the bridge does not isolate its ports, and ip6tables may not see them.
 */
function bindingTable(guards: readonly Guard[]): Table {
  const table = emptyTable('bridge');
  const { chains, sets } = table;
  const verdicts = { pass: 'accept', linkLocal: `${neighbourDiscovery} accept` };
  for (const { record } of guards)
    chains.set(record.port, { rules: ['meta pkttype other drop', ...bindingRules(record, verdicts)] });
  const ports = guards.map(({ record }) => record.port);
  sets.set(
    'ports',
    verdictMapOf(
      'ifname',
      ports.map((port) => [`"${port}"`, `goto ${port}`]),
    ),
  );
  sets.set(
    'closed',
    setOf(
      'ifname',
      ports.map((port) => `"${port}"`),
    ),
  );
  addAddressSets(table, guards);
  chains.set('prerouting', {
    // Before br_netfilter, which readdresses the frames of published ports.
    hook: 'prerouting priority -300',
    rules: [
      'iifname != "tsv*" accept',
      'iifname vmap @ports',
      'ether saddr @guarded drop',
      'ether daddr @guarded drop',
      'ip saddr != @guarded-ipv4 accept',
      'meta protocol ip drop',
      'ip6 saddr @guarded-ipv6 drop',
      'arp saddr ip @guarded-ipv4 drop',
      'icmpv6 type nd-neighbor-advert goto advertisements',
    ],
  });
  const claims = addressesOf(guards, 'ipv6').map((address) => `${advertisedAddress} ${asNumber(address)} drop`);
  chains.set('advertisements', { rules: claims });
  chains.set('flood', {
    hook: 'forward priority 0',
    rules: [`${isUnicast} accept`, 'iifname @closed drop', 'oifname @closed drop'],
  });
  return table;
}
