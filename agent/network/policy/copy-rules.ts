import { memoize } from '../../../proto/base/memoize.ts';
import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { matchesPeer, policyNameOf, type PolicyRule } from '../../../proto/model/network/policy.ts';
import { families } from '../ip.ts';
import { floodDevice } from '../multicast/flood-plan.ts';
import { overlayBridgeMac } from '../namespaces/overlay-plan.ts';
import { withoutPrefixLength, type EndpointRecord } from '../records.ts';
import { laterFragments, macOf, neighbourDiscovery, type Guard } from './guard.ts';
import { addAddressRules, addPortChain, addServiceRule, headerOf, nameFor } from './rule-list.ts';
import type { EndpointsByService } from './rule-list.ts';
import { addMap, setOf, type Table } from './ruleset.ts';

/** PURE. The rules that judge each copy of a multicast or broadcast frame on an overlay. README.md describes them. */

export const isForGroup = 'ether daddr & 01:00:00:00:00:00 == 01:00:00:00:00:00';
export const isForOne = 'ether daddr & 01:00:00:00:00:00 == 00:00:00:00:00:00';

interface Members {
  readonly endpoints: readonly NetworkEndpoint[];
  readonly ports: readonly EndpointRecord[];
  readonly guards: readonly Guard[];
}

/** A container on this host. */
interface Receiver {
  readonly record: EndpointRecord;
  readonly service: string | undefined;
  readonly allowFrom: readonly PolicyRule[] | undefined;
}

const enforcedRules = (task: NetworkEndpoint | undefined, list: 'allowTo' | 'allowFrom'): PolicyRule[] | undefined =>
  task?.policy?.audit === false ? task.policy[list]?.rules : undefined;

/** Cached, because every change of a network plans the rules for all of its senders again. */
const chainNamesOf = memoize((rules: readonly PolicyRule[]) => ({
  allowTo: nameFor('copy-to', rules),
  sealing: nameFor('copy-seal', rules),
}));

/**
 * Adds the chains for copies, unless no policy can deny one on this host. Returns the entry of the map of bridge ports for the frames that
 * other hosts flood.
 */
export function addCopyRules(table: Table, { endpoints, ports, guards }: Members): readonly [string, string] {
  const tasks = new Map([...endpoints, ...guards.map(({ task }) => task)].map((task) => [task.id, task]));
  const senders = [...tasks.values()].flatMap((task) => {
    const rules = enforcedRules(task, 'allowTo');
    return rules === undefined ? [] : [{ mac: macOf(task), rules }];
  });
  const receivers = ports.map((record): Receiver => {
    const task = tasks.get(record.endpoint.endpointId);
    return { record, service: task && policyNameOf(task), allowFrom: enforcedRules(task, 'allowFrom') };
  });
  const { chains, sets } = table;
  const entry = [`"${floodDevice}"`, 'goto flooded'] as const;
  sets.set(
    'sealed',
    setOf(
      'ether_addr',
      senders.map(({ mac }) => mac),
    ),
  );
  // Change the packet type too, or the gateway would route its copy of the frame.
  const unseal = 'meta pkttype set broadcast ether daddr set ff:ff:ff:ff:ff:ff';
  chains.set('flooded', { rules: [`${isForGroup} accept`, `ether saddr @sealed ${unseal} accept`, 'drop'] });
  if (senders.length === 0 && receivers.every(({ allowFrom }) => allowFrom === undefined)) return entry;

  const bySender = (name: string, addList: (rules: readonly PolicyRule[]) => string): string => {
    const entries = senders.map(({ mac, rules }) => [mac, `goto ${addList(rules)}`] as const);
    return `ether saddr vmap ${addMap(table, name, 'ether_addr', entries)}`;
  };
  const byService = Map.groupBy(endpoints, policyNameOf);
  const admissions = receivers.map(
    ({ record, allowFrom }) =>
      [`"${record.port}"`, allowFrom ? `goto ${addAllowFrom(table, allowFrom, byService)}` : 'accept'] as const,
  );
  chains.set('forward', { hook: 'forward priority 0', rules: [`${isForGroup} goto copy`] });
  chains.set('copy', {
    rules: [
      `oifname "${floodDevice}" goto copy-tunnel`,
      ...['meta protocol arp', neighbourDiscovery, ...laterFragments].map((match) => `${match} accept`),
      bySender('copy-senders', (rules) => addAllowTo(table, rules, receivers)),
      'goto copy-from',
    ],
  });
  // A port that is not in the map yet may belong to a container with a policy.
  chains.set('copy-from', { rules: [`oifname vmap ${addMap(table, 'copy-receivers', 'ifname', admissions)}`, 'drop'] });
  chains.set('copy-tunnel', { rules: [bySender('tunnel-senders', (rules) => addSealing(table, rules))] });
  chains.set('seal', { rules: [`ether daddr set ${overlayBridgeMac} accept`] });
  return entry;
}

/** Adds a sender's `allow-to` list. The frame names only a group, so the rules are matched against each receiver in advance. */
function addAllowTo(table: Table, rules: readonly PolicyRule[], receivers: readonly Receiver[]): string {
  const name = chainNamesOf(rules).allowTo;
  if (table.chains.has(name)) return name;
  const lookups = families.map((family) => {
    const entries = receivers.flatMap(({ record: { port, endpoint }, service }) => {
      const party = { service, address: withoutPrefixLength(endpoint[family]) };
      const own = rules.filter((rule) => matchesPeer(rule, party, true));
      return own.length === 0 ? [] : [[`"${port}"`, addPortChain(table, own, 'goto copy-from')] as const];
    });
    return `meta protocol ${headerOf[family]} oifname vmap ${addMap(table, `${name}-${family}`, 'ifname', entries)}`;
  });
  table.chains.set(name, { rules: [...lookups, 'drop'] });
  return name;
}

function addAllowFrom(table: Table, rules: readonly PolicyRule[], byService: EndpointsByService): string {
  const name = nameFor('copy-from', rules);
  if (table.chains.has(name)) return name;
  const options = { name, direction: 'allow-from', pass: 'accept', isOverlay: true, byService } as const;
  table.chains.set(name, {
    rules: [addServiceRule(table, rules, options), ...addAddressRules(table, rules, options), 'drop'],
  });
  return name;
}

/** Adds the chain that seals a sender's frame for the other hosts, if its `allow-to` list has the frame's port for any peer. */
function addSealing(table: Table, rules: readonly PolicyRule[]): string {
  const name = chainNamesOf(rules).sealing;
  if (table.chains.has(name)) return name;
  const own = rules.filter(({ kind }) => kind !== 'PEER_EXTERNAL');
  const passing =
    own.length === 0 ? [] : [addPortChain(table, own, 'goto seal'), ...laterFragments.map((one) => `${one} goto seal`)];
  table.chains.set(name, { rules: [...passing, 'drop'] });
  return name;
}
