import {
  Netlink,
  acceptPacket,
  addAddresses,
  addJump,
  addMappings,
  addSlots,
  addressBytes,
  deleteChain,
  deleteSet,
  deleteTable,
  differsFrom,
  flushChain,
  isNotIn,
  jumpBy,
  loadDestination,
  loadInputInterface,
  loadMapped,
  loadNext,
  loadPort,
  loadProtocol,
  loadRandom,
  loadSource,
  loadValue,
  matches,
  newAddressSet,
  newChain,
  newNumberMap,
  newRule,
  newSlotMap,
  newTable,
  readBalances,
  readMappings,
  redirect,
  refuse,
  removeAddresses,
  removeSlots,
  translateSource,
} from '../../host/index.ts';
import type { KernelRequest, ObservedBalance } from '../../host/index.ts';
import { isLarge, slotRange, type VirtualService, type BalancerStep } from './balancer-plan.ts';
import { families, type Family } from '../ip.ts';
import { memoize } from '../../../proto/base/memoize.ts';
import type { NameServerHandle } from '../types.ts';

/**
 * Turns the steps of a balancer's plan into one nftables transaction. All containers on a network get the same changes, so the requests
 * that do not depend on the container are encoded once.
 */

export const balancerTable = 'tallship';

const partsOf = (family: Family) => {
  const table = { family, name: balancerTable };
  return {
    table,
    /** All virtual addresses. */
    addresses: { table, name: 'addresses' },
    /** Virtual address -> the chain of its service. */
    services: { table, name: 'services' },
    output: { table, name: 'output' },
    /** Balances the connections that the container forwards for others, as a VPN server does. */
    prerouting: { table, name: 'prerouting' },
    idle: { table, name: 'idle' },
    /** Task address -> the virtual address that its connections appear to come from. */
    sources: { table, name: 'sources' },
    input: { table, name: 'input' },
  };
};

export const protocolNumbers = { tcp: 6, udp: 17 } as const;
const destinationNat = -100;
const sourceNat = 100;
const loopbackIndex = Buffer.from(Uint32Array.of(1).buffer);
const nameServerAddress = addressBytes('127.0.0.11');

export function portBytes(port: number): Buffer {
  const bytes = Buffer.alloc(2);
  bytes.writeUInt16BE(port);
  return bytes;
}

/**
 * Converts the steps of a plan to nftables requests. `offset` rotates the backends and differs between containers, so that their first
 * connections do not all go to the same task. `isNew` means that the namespace has no table to replace.
 */
export function balancerRequests(steps: readonly BalancerStep[], offset: number, isNew: boolean): KernelRequest[] {
  let mapId = 1;
  return steps.flatMap((step) => {
    switch (step.do) {
      case 'begin':
        return families.flatMap((family) => [
          ...(isNew ? [] : clearing(family)),
          ...beginning(family, step.nameServer),
        ]);
      case 'add':
        return addition(step.balance, offset, mapId++);
      case 'refill':
        return [sharedRequests(step.balance).flush, ...fill(step.balance, offset, mapId++)];
      case 'patch':
        return [
          ...removeSlots(chainOf(step.balance), step.cleared),
          ...fillSlots(step.balance)(step.filled),
          ...(step.isResized ? [sharedRequests(step.balance).flush, ...drawRules(step.balance)] : []),
        ];
      case 'remove':
        return removal(step.balance);
      case 'translate':
        return translation(step);
    }
  });
}

const chainOf = ({ family, key }: VirtualService) => ({ table: partsOf(family).table, name: key });

/** The virtual IPs and backends in a container's table. */
export async function readBalancer(namespace: string): Promise<ObservedBalance[]> {
  using netlink = Netlink.open(namespace, 'netfilter');
  const lists = await Promise.all(families.map((family) => readBalances(netlink, partsOf(family).services)));
  return lists.flat();
}

/** The task addresses that a container's table translates, each with its virtual IP. */
export async function readTranslations(namespace: string): Promise<Map<string, string>> {
  using netlink = Netlink.open(namespace, 'netfilter');
  const lists = await Promise.all(families.map((family) => readMappings(netlink, partsOf(family).sources)));
  return new Map(lists.flat());
}

function translation(step: Extract<BalancerStep, { do: 'translate' }>): KernelRequest[] {
  const { family, removed, added } = step;
  const { sources, input } = partsOf(family);
  if (step.isLast) return [flushChain(input), deleteChain(input), deleteSet(sources)];
  // Skip SNAT on the loopback interface. A task resolves its name to its own address, so its connections to itself must keep that address.
  const rule = (protocol: number): KernelRequest =>
    newRule(input, [
      loadProtocol,
      matches(Buffer.from([protocol])),
      loadInputInterface,
      differsFrom(loopbackIndex),
      loadSource(family),
      loadMapped(sources.name),
      translateSource(family),
    ]);
  const creation = (): KernelRequest[] => [
    newAddressSet(sources, 'addresses'),
    newChain(input, { type: 'nat', priority: sourceNat, at: 'input' }),
    ...Object.values(protocolNumbers).map(rule),
  ];
  return [
    ...(step.isFirst ? creation() : []),
    ...removeAddresses(sources, removed.map(addressBytes)),
    ...addMappings(
      sources,
      added.map(([task, virtual]) => [addressBytes(task), addressBytes(virtual)]),
    ),
  ];
}

/**
 * Deletes the table, whether or not it exists. A deletion blocks the namespace's next transaction for an RCU grace period, so it is skipped
 * for a starting container.
 */
function clearing(family: Family): KernelRequest[] {
  const { table } = partsOf(family);
  return [newTable(table), deleteTable(table)];
}

/** The requests that are the same for all containers. */
const common = {
  ipv4: { objects: tableObjects('ipv4'), rules: balancingRules('ipv4') },
  ipv6: { objects: tableObjects('ipv6'), rules: [trackingRule(), ...balancingRules('ipv6')] },
};

function beginning(family: Family, nameServer: NameServerHandle): KernelRequest[] {
  const { objects, rules } = common[family];
  return [...objects, ...(family === 'ipv4' ? nameServerRules(nameServer) : []), ...rules];
}

function tableObjects(family: Family): KernelRequest[] {
  const { table, addresses, services, output, prerouting, idle } = partsOf(family);
  return [
    newTable(table),
    newAddressSet(addresses, 'set'),
    newAddressSet(services, 'chains'),
    newChain(output, { type: 'nat', priority: destinationNat }),
    newChain(prerouting, { type: 'nat', priority: destinationNat + 1, at: 'prerouting' }),
    newChain(idle, { type: 'filter', priority: 0 }),
  ];
}

function balancingRules(family: Family): KernelRequest[] {
  const { addresses, services, output, prerouting, idle } = partsOf(family);
  return [
    ...[output, prerouting].map((chain) => newRule(chain, [loadDestination(family), jumpBy(services.name)])),
    // Reject packets that are still addressed to a virtual IP after DNAT, which means that it has no backend. An immediate error is better
    // than a timeout.
    newRule(idle, [loadDestination(family), isNotIn(addresses.name), acceptPacket]),
    // A rejected datagram would fail its `sendto` with EPERM. Let it wait for ARP instead, like one for a stopped container under Docker.
    newRule(idle, [loadProtocol, matches(Buffer.from([protocolNumbers.udp])), acceptPacket]),
    newRule(idle, [loadProtocol, matches(Buffer.from([protocolNumbers.tcp])), refuse(family, 'reset')]),
    newRule(idle, [refuse(family, 'unreachable')]),
  ];
}

/**
 * A NAT rule that matches no packet and only turns on IPv6 connection tracking. The kernel tracks a family's connections only if a rule
 * needs it, and network policies read the conntrack entries.
 */
function trackingRule(): KernelRequest {
  const nowhere = addressBytes('::');
  return newRule(partsOf('ipv6').output, [loadDestination('ipv6'), matches(nowhere), redirect('ipv6')]);
}

const dnsQueries = (['udp', 'tcp'] as const).map((protocol) => ({
  protocol,
  expressions: [
    loadDestination('ipv4'),
    matches(nameServerAddress),
    loadProtocol,
    matches(Buffer.from([protocolNumbers[protocol]])),
    loadPort,
    matches(portBytes(53)),
    loadValue(nameServerAddress),
  ],
}));
const redirectQuery = redirect('ipv4', 'address and port');

/** Redirects 127.0.0.11:53 to the name server, which listens on another port so that the container can bind port 53. */
function nameServerRules(nameServer: NameServerHandle): KernelRequest[] {
  return dnsQueries.map(({ protocol, expressions }) =>
    newRule(partsOf('ipv4').output, [
      ...expressions,
      loadValue(portBytes(nameServer[protocol]), 'port'),
      redirectQuery,
    ]),
  );
}

/** The requests for a service that depend neither on the container nor on the order of the backends. */
const sharedRequests = memoize((balance: VirtualService) => {
  const { addresses, services } = partsOf(balance.family);
  const address = addressBytes(balance.address);
  return {
    create: newChain(chainOf(balance)),
    flush: flushChain(chainOf(balance)),
    register: [...addAddresses(addresses, [address]), ...addJump(services, address, balance.key)],
    /** The round-robin rules that were built so far, by the ID of their map. */
    rules: new Map<number, KernelRequest>(),
  };
});

function addition(balance: VirtualService, offset: number, mapId: number): KernelRequest[] {
  const { create, register } = sharedRequests(balance);
  return [create, ...fill(balance, offset, mapId), ...register];
}

/** Writes backends to the given slots of a large service's map, which has the same name as the service's chain. */
const fillSlots = memoize((balance: VirtualService) =>
  memoize((slots: readonly number[]): readonly KernelRequest[] =>
    addSlots(
      chainOf(balance),
      slots.map((slot) => [slot, addressBytes(balance.backends[slot] ?? '')]),
    ),
  ),
);

const drawsMax = 8;

/**
 * Builds a large service's rules, each of which tries one random slot. Under 0.4% of connections hit an empty slot every time. The last
 * rule sends those to the lower half of the slots, which is always filled.
 */
const drawRules = memoize((balance: VirtualService): readonly KernelRequest[] => {
  const range = slotRange(balance);
  return [...Array.from({ length: drawsMax }, () => range), range / 2].map((count) =>
    newRule(chainOf(balance), [...loadRandom(balance.key, count), redirect(balance.family)]),
  );
});

const fillLarge = memoize((balance: VirtualService): readonly KernelRequest[] => [
  newSlotMap(chainOf(balance)),
  ...fillSlots(balance)([...balance.backends.keys()]),
  ...drawRules(balance),
]);

const backendBytes = memoize(({ backends }: VirtualService): readonly Buffer[] => backends.map(addressBytes));

function fill(balance: VirtualService, offset: number, mapId: number): readonly KernelRequest[] {
  if (isLarge(balance)) return fillLarge(balance);
  const { family } = balance;
  const backends = backendBytes(balance);
  const [only] = backends;
  if (only === undefined) return [];
  if (backends.length === 1) return [newRule(chainOf(balance), [loadValue(only), redirect(family)])];
  const start = offset % backends.length;
  const inTurn = [...backends.slice(start), ...backends.slice(0, start)];
  const { rules } = sharedRequests(balance);
  const rule = rules.get(mapId) ?? newRule(chainOf(balance), [...loadNext(mapId, backends.length), redirect(family)]);
  rules.set(mapId, rule);
  return [...newNumberMap(partsOf(family).table, mapId, inTurn), rule];
}

function removal(balance: VirtualService): KernelRequest[] {
  const { addresses, services } = partsOf(balance.family);
  const address = addressBytes(balance.address);
  return [
    ...removeAddresses(services, [address]),
    ...removeAddresses(addresses, [address]),
    flushChain(chainOf(balance)),
    deleteChain(chainOf(balance)),
    ...(isLarge(balance) ? [deleteSet(chainOf(balance))] : []),
  ];
}
