import { KernelError } from '../libc.ts';
import { requestFlag } from './socket.ts';
import type { KernelRequest, Netlink } from './socket.ts';
import {
  decodeAttributes,
  decodeList,
  encodeAttributes,
  familyNumber,
  findText,
  nestedFlag,
  putU32,
  readAddress,
  readText,
  text,
  u32,
  u8,
} from './wire.ts';
import type { Attribute, Message } from './wire.ts';

/**
 * nftables objects and expressions as netlink messages, for `Netlink.transact`. Only what load balancing and the gateways need is covered. Numbers
 * are in network byte order.
 */

export interface NftTable {
  readonly family: 'ipv4' | 'ipv6';
  readonly name: string;
}

/**
 * A table of any family. Tables of the families `inet`, `bridge` and `netdev` are written with the `nft` program, and are only read over
 * netlink.
 */
export interface AnyNftTable {
  readonly family: NftTable['family'] | 'inet' | 'bridge' | 'netdev';
  readonly name: string;
}

export interface NftChain {
  readonly table: NftTable;
  readonly name: string;
}

/** An expression of a rule. It is already encoded, so that an expression which many rules share is encoded only once. */
export type NftExpression = Attribute;

const subsystem = 10 << 8;
const message = {
  newTable: 0,
  deleteTable: 2,
  newChain: 3,
  deleteChain: 5,
  newRule: 6,
  deleteRule: 8,
  newSet: 9,
  deleteSet: 11,
  newElements: 12,
  deleteElements: 14,
} as const;
const hookNumbers = { prerouting: 0, input: 1, forward: 2, output: 3, postrouting: 4 } as const;
const setFlag = { anonymous: 1, constant: 2, map: 8 };
/** Data types by which `nft` prints values. The kernel interprets only verdicts. */
const valueType = { number: 4, ipv4: 7, ipv6: 8, verdict: 0xffffff00 } as const;
const verdictRegister = 0;
export const register = 1;
export const secondRegister = 2;
const jumpCode = -3;

const u32be = (value: number): Uint8Array => Uint8Array.of(value >>> 24, value >>> 16, value >>> 8, value);

export const named = (type: number, name: string): Attribute => ({ type, value: text(name) });

/** struct nfgenmsg, then the table's name, which is the first attribute of every message. */
export function messageBody({ family, name }: AnyNftTable, attributes: readonly Attribute[]): Buffer {
  return encodeAttributes([named(1, name), ...attributes], [familyNumber[family], 0, 0, 0]);
}

export function change(
  kind: keyof typeof message,
  table: NftTable,
  what: string,
  attributes: readonly Attribute[],
): KernelRequest {
  const creates = kind.startsWith('new');
  const append = kind === 'newRule' ? requestFlag.append : 0;
  return {
    action: `change ${what} of table ${table.name} (${table.family})`,
    type: subsystem | message[kind],
    flags: creates ? requestFlag.create | append : 0,
    body: messageBody(table, attributes),
  };
}

export const newTable = (table: NftTable): KernelRequest => change('newTable', table, 'itself', []);

export const deleteTable = (table: NftTable): KernelRequest => change('deleteTable', table, 'itself', []);

export interface NftHook {
  readonly type: 'nat' | 'filter';
  readonly priority: number;
  /** The netfilter hook that the chain attaches to (default: `output`). */
  readonly at?: keyof typeof hookNumbers;
}

/** Creates a chain. If `hook` is given, the chain is a base chain. */
export function newChain({ table, name }: NftChain, hook?: NftHook): KernelRequest {
  const hooked =
    hook === undefined
      ? []
      : [{ type: 4, value: numbered([1, hookNumbers[hook.at ?? 'output']], [2, hook.priority]) }, named(7, hook.type)];
  return change('newChain', table, `chain ${name}`, [named(3, name), ...hooked]);
}

export const deleteChain = ({ table, name }: NftChain): KernelRequest =>
  change('deleteChain', table, `chain ${name}`, [named(3, name)]);

export const flushChain = ({ table, name }: NftChain): KernelRequest =>
  change('deleteRule', table, `chain ${name}`, [named(2, name)]);

export function newRule({ table, name }: NftChain, expressions: readonly NftExpression[]): KernelRequest {
  return change('newRule', table, `chain ${name}`, [named(2, name), { type: 4, value: expressions }]);
}

export interface NftSet {
  readonly table: NftTable;
  readonly name: string;
}

const addressBytesOf = { ipv4: 4, ipv6: 16 } as const;

/** A set of addresses, or a map from addresses to chains or to other addresses. */
export function newAddressSet({ table, name }: NftSet, kind: 'set' | 'chains' | 'addresses'): KernelRequest {
  const values = {
    set: [],
    chains: numbered([3, setFlag.map], [6, valueType.verdict], [7, 0]),
    addresses: numbered([3, setFlag.map], [6, valueType[table.family]], [7, addressBytesOf[table.family]]),
  };
  return change('newSet', table, `set ${name}`, [
    named(2, name),
    ...numbered([4, valueType[table.family]], [5, addressBytesOf[table.family]], [10, 0]),
    ...values[kind],
  ]);
}

/** User data that tells `nft` to print the keys in host byte order. */
const hostByteOrder = Buffer.from([0, 4, 1, 0, 0, 0]);

/** The name of an anonymous map. The kernel replaces `%d` with a free number. */
const unnamed = '__map%d';

/** The offset of an encoded element's key, which follows the headers of three nested attributes. */
const keyOffset = 12;

/**
 * An unnamed map from 0, 1, 2 ... to at most `elementsMax` addresses, for one rule of the same transaction. Every container needs such a map
 * for each change of a service, so one element is encoded, and its copies are filled in.
 */
export function newNumberMap(table: NftTable, id: number, addresses: readonly Uint8Array[]): KernelRequest[] {
  const value = new Uint8Array(addressBytesOf[table.family]);
  const blank = encodeAttributes([elementOf({ key: slotKey(0), data: [{ type: 1, value }] })]);
  const list = Buffer.allocUnsafe(addresses.length * blank.length).fill(blank);
  addresses.forEach((address, slot) => {
    putU32(list, slot * blank.length + keyOffset, slot);
    list.set(address, (slot + 1) * blank.length - value.length);
  });
  const attributes = [named(2, unnamed), { type: 3 | nestedFlag, value: list }, ...numbered([4, id])];
  return [newSlotMap({ table, name: unnamed }, id), change('newElements', table, `set ${unnamed}`, attributes)];
}

/** Creates an empty map from slot numbers (0, 1, 2 ...) to addresses. The rest of the transaction refers to an unnamed map by `id`. */
export function newSlotMap({ table, name }: NftSet, id = 0): KernelRequest {
  return change('newSet', table, 'a map', [
    named(2, name),
    ...numbered([3, setFlag.map | (name === unnamed ? setFlag.anonymous | setFlag.constant : 0)]),
    ...numbered(
      [4, valueType.number],
      [5, 4],
      [6, valueType[table.family]],
      [7, addressBytesOf[table.family]],
      [10, id],
    ),
    { type: 13, value: hostByteOrder },
  ]);
}

/** Encodes a slot number as a map key, in host byte order because `numgen` generates its numbers in that order. */
const slotKey = (slot: number): Uint8Array => u32(slot);

export const addSlots = (map: NftSet, slots: readonly (readonly [number, Uint8Array])[]): KernelRequest[] =>
  addMappings(
    map,
    slots.map(([slot, value]) => [slotKey(slot), value]),
  );

export const addMappings = (map: NftSet, pairs: readonly (readonly [Uint8Array, Uint8Array])[]): KernelRequest[] =>
  elements(
    'newElements',
    map,
    pairs.map(([key, value]) => ({ key, data: [{ type: 1, value }] })),
  );

export const removeSlots = (map: NftSet, slots: readonly number[]): KernelRequest[] =>
  removeAddresses(map, slots.map(slotKey));

export const deleteSet = ({ table, name }: NftSet): KernelRequest =>
  change('deleteSet', table, `set ${name}`, [named(2, name)]);

/** Loads the address in a randomly chosen slot among the first `count` slots of a named map. The rule ends if that slot is empty. */
export function loadRandom(map: string, count: number): NftExpression[] {
  return [expression('numgen', numbered([1, register], [2, count], [3, 1])), loadMapped(map)];
}

/** Replaces the register with its value in a named map. The rule ends if it has none. */
export const loadMapped = (map: string): NftExpression =>
  expression('lookup', [named(1, map), ...numbered([2, register], [3, register])]);

interface Element {
  readonly key: Uint8Array;
  readonly data?: readonly Attribute[];
}

const elementOf = ({ key, data }: Element): Attribute => ({
  type: 1,
  value: [{ type: 1, value: [{ type: 1, value: key }] }, ...(data === undefined ? [] : [{ type: 2, value: data }])],
});

/** The maximum number of set elements in one request, because a nested netlink attribute holds at most 64 KiB. */
const elementsMax = 500;

function elements(kind: 'newElements' | 'deleteElements', set: NftSet, all: readonly Element[]): KernelRequest[] {
  const requests: KernelRequest[] = [];
  for (let start = 0; start < all.length; start += elementsMax) {
    const list = all.slice(start, start + elementsMax).map(elementOf);
    requests.push(change(kind, set.table, `set ${set.name}`, [named(2, set.name), { type: 3, value: list }]));
  }
  return requests;
}

export const addAddresses = (set: NftSet, addresses: readonly Uint8Array[]): KernelRequest[] =>
  elements(
    'newElements',
    set,
    addresses.map((key) => ({ key })),
  );

/** Removes addresses from a set, or the entries with these keys from a map. */
export const removeAddresses = (set: NftSet, addresses: readonly Uint8Array[]): KernelRequest[] =>
  elements(
    'deleteElements',
    set,
    addresses.map((key) => ({ key })),
  );

export function addJump(map: NftSet, address: Uint8Array, chain: string): KernelRequest[] {
  const verdict = [{ type: 2, value: [...numbered([1, jumpCode]), named(2, chain)] }];
  return elements('newElements', map, [{ key: address, data: verdict }]);
}

export function expression(name: string, attributes: readonly Attribute[]): NftExpression {
  return { type: 1 | nestedFlag, value: encodeAttributes([named(1, name), { type: 2, value: attributes }]) };
}

export const numbered = (...values: readonly (readonly [type: number, value: number])[]): Attribute[] =>
  values.map(([type, value]) => ({ type, value: u32be(value) }));

export function loadDestination(family: 'ipv4' | 'ipv6'): NftExpression {
  const [networkHeader, offset] = [1, family === 'ipv4' ? 16 : 24];
  return expression('payload', numbered([1, register], [2, networkHeader], [3, offset], [4, addressBytesOf[family]]));
}

/** Loads the destination port of TCP and UDP. */
export const loadPort: NftExpression = expression('payload', numbered([1, register], [2, 2], [3, 2], [4, 2]));

/** Loads the number of the transport protocol. */
export const loadProtocol: NftExpression = expression('meta', numbered([1, register], [2, 16]));

/** Loads the index of the interface that received the packet, in host byte order. */
export const loadInputInterface: NftExpression = expression('meta', numbered([1, register], [2, 4]));

/** `socket transparent`, which loads 0 or 1, and ends the rule if the packet has no socket. */
export const loadTransparent: NftExpression = expression('socket', numbered([1, 0], [2, register]));

/** Matches if the register equals these bytes. */
export function matches(value: Uint8Array): NftExpression {
  return expression('cmp', [...numbered([1, register], [2, 0]), { type: 3, value: [{ type: 1, value }] }]);
}

/** Matches unless the register is in the set. */
export const isNotIn = (set: string): NftExpression =>
  expression('lookup', [named(1, set), ...numbered([2, register], [5, 1])]);

/** The `jump` verdict. Evaluation returns to the current chain unless the target chain accepts or drops the packet. */
export const jumpTo = (chain: string): NftExpression =>
  expression('immediate', [
    ...numbered([1, verdictRegister]),
    { type: 2, value: [{ type: 2, value: [...numbered([1, jumpCode]), named(2, chain)] }] },
  ]);

/**
 * Looks up the register's value in a verdict map and applies that verdict. If the key is missing, evaluation continues with the next rule.
 */
export const jumpBy = (map: string): NftExpression =>
  expression('lookup', [named(1, map), ...numbered([2, register], [3, verdictRegister])]);

/** Loads the next of the anonymous map's `count` addresses, round-robin. */
export function loadNext(mapId: number, count: number): NftExpression[] {
  return [
    expression('numgen', numbered([1, register], [2, count], [3, 0])),
    expression('lookup', [named(1, unnamed), ...numbered([2, register], [3, register], [4, mapId])]),
  ];
}

/** Loads a constant into the address or port register. */
export const loadValue = (value: Uint8Array, place: 'address' | 'port' = 'address'): NftExpression =>
  expression('immediate', [
    ...numbered([1, place === 'address' ? register : secondRegister]),
    { type: 2, value: [{ type: 1, value }] },
  ]);

/** DNAT to the loaded address, and optionally to the loaded port. */
export function redirect(family: 'ipv4' | 'ipv6', what: 'address' | 'address and port' = 'address'): NftExpression {
  const port = what === 'address' ? [] : numbered([5, secondRegister]);
  return expression('nat', [...numbered([1, 1], [2, familyNumber[family]], [3, register]), ...port]);
}

/** SNAT to the loaded address. */
export const translateSource = (family: 'ipv4' | 'ipv6'): NftExpression =>
  expression('nat', numbered([1, 0], [2, familyNumber[family]], [3, register]));

/** Rejects with a TCP reset or an ICMP host unreachable. */
export function refuse(family: 'ipv4' | 'ipv6', how: 'reset' | 'unreachable'): NftExpression {
  const code = how === 'reset' ? 0 : family === 'ipv4' ? 1 : 3;
  return expression('reject', [...numbered([1, how === 'reset' ? 1 : 0]), { type: 2, value: u8(code) }]);
}

const newGeneration = subsystem | 15;

export const endsTransaction = ({ type }: Message): boolean => type === newGeneration;

/** The table that a netfilter notification is about; undefined for the end of a transaction. */
export function changedTable(notification: Message): string | undefined {
  return endsTransaction(notification) ? undefined : findText(notification.body, 4, 1);
}

/** A load-balanced address and its backends, as read back from nftables. */
export interface ObservedBalance {
  readonly address: string;
  readonly targets: readonly string[];
}

const getRules = subsystem | 7;
export const getElements = subsystem | 13;

/** Reads back a verdict map and its chains: the backends of each address. Needs a `netfilter` socket. Empty if the table does not exist. */
export async function readBalances(netlink: Netlink, map: NftSet): Promise<ObservedBalance[]> {
  const chains = (await readElements(netlink, map.table, map.name)).map(({ key, data }) => {
    const verdict = decodeAttributes(decodeAttributes(data).get(2));
    return { address: readAddress(key), name: readText(verdict.get(2)) };
  });
  const names = new Set(chains.map(({ name }) => name));
  const rules = await dumpTable(netlink, map.table, getRules, []);
  const targetsOf = new Map<string, Promise<readonly string[]>>();
  for (const { body } of rules) {
    const rule = decodeAttributes(body.subarray(4));
    const chain = readText(rule.get(2));
    if (names.has(chain) && !targetsOf.has(chain)) targetsOf.set(chain, readTargets(netlink, map.table, rule.get(4)));
  }
  return Promise.all(
    chains.map(async ({ address, name }) => ({ address, targets: (await targetsOf.get(name)) ?? [] })),
  );
}

/** Reads back a map from addresses to addresses. Empty if it does not exist. */
export async function readMappings(netlink: Netlink, map: NftSet): Promise<[string, string][]> {
  const entries = await readElements(netlink, map.table, map.name);
  return entries.map(({ key, data }) => [readAddress(key), readAddress(decodeAttributes(data).get(1))]);
}

/**
 * Reads the backend addresses of a load-balancing rule. A single backend is a constant in the rule, and several backends are in the rule's
 * anonymous map.
 */
async function readTargets(
  netlink: Netlink,
  table: NftTable,
  expressions: Buffer | undefined,
): Promise<readonly string[]> {
  for (const element of decodeList(expressions)) {
    const parts = decodeAttributes(element);
    const [name, data] = [readText(parts.get(1)), decodeAttributes(parts.get(2))];
    if (name === 'immediate') return [readAddress(decodeAttributes(data.get(2)).get(1))];
    if (name === 'lookup') {
      const entries = await readElements(netlink, table, readText(data.get(1)));
      return entries.map((entry) => readAddress(decodeAttributes(entry.data).get(1)));
    }
  }
  return [];
}

async function readElements(netlink: Netlink, table: NftTable, set: string) {
  const answers = await dumpTable(netlink, table, getElements, [named(2, set)]);
  return answers.flatMap(({ body }) =>
    decodeList(decodeAttributes(body.subarray(4)).get(3)).map((element) => {
      const parts = decodeAttributes(element);
      return { key: decodeAttributes(parts.get(1)).get(1), data: parts.get(2) };
    }),
  );
}

async function dumpTable(netlink: Netlink, table: NftTable, type: number, filter: Attribute[]): Promise<Message[]> {
  try {
    return await netlink.dump(type, messageBody(table, filter), { isLockFree: true });
  } catch (error) {
    if (error instanceof KernelError && error.errno === 'ENOENT') return [];
    throw error;
  }
}
