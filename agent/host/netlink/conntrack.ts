import type { KernelRequest, Netlink } from './socket.ts';
import { decodeAttributes, encodeAttributes, readAddress } from './wire.ts';
import type { Attributes, Message } from './wire.ts';

const subsystem = 1 << 8;
const getEntries = subsystem | 1;
const deleteEntry = subsystem | 2;
const getStatistics = subsystem | 5;
const entryCount = 1;
const tuple = { original: 1, reply: 2, addresses: 1, protocol: 2 };
const part = {
  source: { ipv4: 1, ipv6: 3 },
  destination: { ipv4: 2, ipv6: 4 },
  protocol: 1,
  sourcePort: 2,
  destinationPort: 3,
};
const tcp = 6;
const udp = 17;
const attribute = { status: 3, protocolInfo: 4, id: 12, statusMask: 26 };
const tcpInfo = { tcp: 1, state: 1, established: 3 };
const expected = 1;
const seenReply = 2;

export interface ConntrackEntry {
  readonly id: number;
  readonly isAnswered: boolean;
  /** Whether this is a TCP connection that has completed its handshake, and that neither end has closed. */
  readonly isOpen: boolean;
  /** Whether a conntrack helper expected this connection as part of another connection (the state RELATED). */
  readonly isRelated: boolean;
  readonly protocol: number;
  readonly source: string;
  readonly sourcePort: number;
  /** The original destination. */
  readonly destination: string;
  readonly port: number;
  /** The destination after NAT. */
  readonly replySource: string;
  readonly replySourcePort: number;
  /** The source after NAT. */
  readonly replyDestination: string;
  readonly replyDestinationPort: number;
}

/**
 * Deletes the conntrack entries that `choose` selects, so that their next packet goes through NAT again. Only UDP entries are considered,
 * unless `protocols` is `all`. Returns the deleted entries. Needs a `netfilter` socket.
 */
export async function deleteConntrackEntries(
  netlink: Netlink,
  choose: (conntrackEntry: ConntrackEntry) => boolean,
  protocols: 'udp' | 'all' = 'udp',
): Promise<ConntrackEntry[]> {
  if (await isEmpty(netlink)) return [];
  const chosen = (await netlink.dump(getEntries, Buffer.alloc(4))).flatMap((message) => {
    const entry = parseConntrackEntry(message, protocols === 'udp' ? udp : undefined);
    return entry !== undefined && choose(entry) ? [{ message, entry }] : [];
  });
  const requests = chosen.map(({ message }) => removal(message));
  await netlink.applyAll(requests, ['ENOENT']);
  return chosen.map(({ entry }) => entry);
}

/**
 * Checks cheaply whether the namespace has no conntrack entries. A dump walks the hash table that all namespaces share, which takes
 * milliseconds even if this namespace has no entries.
 */
async function isEmpty(netlink: Netlink): Promise<boolean> {
  const request = { action: 'count conntrack entries', type: getStatistics, flags: 0, body: Buffer.alloc(4) };
  const { body } = await netlink.ask(request);
  return decodeAttributes(body.subarray(4)).get(entryCount)?.readUInt32BE() === 0;
}

/** Reads the conntrack entries of every protocol, except those of RELATED connections. */
export async function readConntrackEntries(netlink: Netlink): Promise<ConntrackEntry[]> {
  const entries = (await isEmpty(netlink)) ? [] : await netlink.dump(getEntries, Buffer.alloc(4));
  return entries.flatMap((entry) => parseConntrackEntry(entry, undefined) ?? []).filter(({ isRelated }) => !isRelated);
}

export async function readUdpEntries(netlink: Netlink): Promise<ConntrackEntry[]> {
  return (await netlink.dump(getEntries, Buffer.alloc(4))).flatMap((entry) => parseConntrackEntry(entry, udp) ?? []);
}

/** TCP connections that have had no reply. Old kernels ignore the status filter and send every entry. */
export async function listUnansweredConnections(netlink: Netlink): Promise<ConntrackEntry[]> {
  const filter = encodeAttributes([
    { type: attribute.status, value: Buffer.alloc(4) },
    { type: attribute.statusMask, value: Buffer.from([0, 0, 0, seenReply]) },
  ]);
  const entries = await netlink.dump(getEntries, Buffer.concat([Buffer.alloc(4), filter]));
  return entries.flatMap((entry) => parseConntrackEntry(entry, tcp) ?? []).filter(({ isAnswered }) => !isAnswered);
}

/** Parses a conntrack entry. Returns undefined if `wanted` is set and the entry has a different IP protocol. */
function parseConntrackEntry({ body }: Message, wanted: number | undefined): ConntrackEntry | undefined {
  const entry = decodeAttributes(body.subarray(4));
  const [original, reply] = [entry.get(tuple.original), entry.get(tuple.reply)].map(decodeAttributes);
  const protocol = decodeAttributes(original?.get(tuple.protocol));
  if (wanted !== undefined && protocol.get(part.protocol)?.[0] !== wanted) return undefined;
  const address = (end: Attributes | undefined, { ipv4, ipv6 }: { readonly ipv4: number; readonly ipv6: number }) => {
    const addresses = decodeAttributes(end?.get(tuple.addresses));
    return readAddress(addresses.get(ipv4) ?? addresses.get(ipv6));
  };
  const status = entry.get(attribute.status)?.readUInt32BE() ?? 0;
  const replyProtocol = decodeAttributes(reply?.get(tuple.protocol));
  const ofTcp = decodeAttributes(decodeAttributes(entry.get(attribute.protocolInfo)).get(tcpInfo.tcp));
  return {
    id: entry.get(attribute.id)?.readUInt32BE() ?? 0,
    isAnswered: (status & seenReply) !== 0,
    isOpen: ofTcp.get(tcpInfo.state)?.[0] === tcpInfo.established,
    isRelated: (status & expected) !== 0,
    protocol: protocol.get(part.protocol)?.[0] ?? 0,
    source: address(original, part.source),
    sourcePort: protocol.get(part.sourcePort)?.readUInt16BE() ?? 0,
    destination: address(original, part.destination),
    port: protocol.get(part.destinationPort)?.readUInt16BE() ?? 0,
    replySource: address(reply, part.source),
    replyDestination: address(reply, part.destination),
    replySourcePort: replyProtocol.get(part.sourcePort)?.readUInt16BE() ?? 0,
    replyDestinationPort: replyProtocol.get(part.destinationPort)?.readUInt16BE() ?? 0,
  };
}

/** Builds the request that deletes a conntrack entry, which the kernel identifies by its original tuple. */
function removal({ body }: Message): KernelRequest {
  const original = decodeAttributes(body.subarray(4)).get(tuple.original) ?? Buffer.alloc(0);
  const nestedFlag = 0x8000;
  return {
    action: 'delete a conntrack entry',
    type: deleteEntry,
    flags: 0,
    body: Buffer.concat([
      body.subarray(0, 4),
      encodeAttributes([{ type: tuple.original | nestedFlag, value: original }]),
    ]),
  };
}
