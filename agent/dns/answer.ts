import {
  AUTHORITATIVE_ANSWER,
  RECURSION_AVAILABLE,
  RECURSION_DESIRED,
  TRUNCATED_RESPONSE,
  decode,
  encode,
  encodingLength,
} from 'dns-packet';
import type { Answer, DecodedPacket, Question } from 'dns-packet';
import { formatAddress } from '../../proto/model/network/cidr.ts';
import type { NameSource } from '../network/index.ts';

/** The UDP size limit without EDNS (RFC 1035 4.2.1). With EDNS the client's size applies, capped to avoid fragmentation. */
const plainBytesMax = 512;
const extendedBytesMax = 1232;
const streamBytesMax = 65535;
/** The TTL of local DNS records. It is short, because every service update changes the containers' addresses. */
const ttlSeconds = 2;
const headerBytes = 12;
const answerCountOffset = 6;
/** A compression pointer to the question's name, which follows the header (RFC 1035 4.1.4). */
const questionPointer = Buffer.from([0xc0, headerBytes]);

const codes = { ok: 0, serverFailure: 2, noSuchName: 3, notImplemented: 4, refused: 5 } as const;

export interface Query {
  readonly id: number;
  readonly question: Question;
  readonly recursionDesired: boolean;
  readonly bytesMax: number;
}

/** Parses a DNS query with one question. Returns undefined for any other packet, because replying to it would aid reflection attacks. */
export function parseQuery(packet: Buffer, transport: 'udp' | 'tcp'): Query | undefined {
  const decoded = tryDecode(packet);
  const [question, second] = decoded?.questions ?? [];
  if (decoded === undefined || question === undefined || second !== undefined || decoded.type !== 'query')
    return undefined;
  return {
    id: decoded.id ?? 0,
    question,
    recursionDesired: decoded.flag_rd,
    bytesMax: transport === 'tcp' ? streamBytesMax : datagramBytes(decoded),
  };
}

function tryDecode(packet: Buffer): DecodedPacket | undefined {
  try {
    return decode(packet);
  } catch {
    return undefined;
  }
}

function datagramBytes({ additionals = [] }: DecodedPacket): number {
  const options = additionals.find((record) => record.type === 'OPT');
  if (options === undefined || !('udpPayloadSize' in options)) return plainBytesMax;
  return Math.min(Math.max(options.udpPayloadSize, plainBytesMax), extendedBytesMax);
}

/** Answers from local records; undefined for other names. `offset` rotates the addresses. */
export function answerOwn(query: Query, names: NameSource, offset: number): Buffer | undefined {
  const { question } = query;
  const name = question.name.replace(/\.$/, '');
  if (question.type === 'PTR') {
    const address = reverseAddress(name);
    const owner = address === undefined ? undefined : names.reverse(address);
    return owner === undefined
      ? undefined
      : respond(query, [{ type: 'PTR', name: question.name, ttl: ttlSeconds, data: owner }]);
  }
  const found = names.lookup(name);
  if (found === undefined) return undefined;
  const wanted: string = question.type;
  const wants = (type: string): boolean => wanted === type || wanted === 'ANY';
  const common = { name: question.name, ttl: ttlSeconds };
  return respond(query, [
    ...(wants('A') ? rotate(found.ipv4, offset).map((data): Answer => ({ ...common, type: 'A', data })) : []),
    ...(wants('AAAA') ? rotate(found.ipv6, offset).map((data): Answer => ({ ...common, type: 'AAAA', data })) : []),
  ]);
}

function rotate<T>(list: readonly T[], offset: number): T[] {
  const start = list.length === 0 ? 0 : offset % list.length;
  return [...list.slice(start), ...list.slice(0, start)];
}

/**
 * Encodes a response with as many answers as fit the size limit. The TC bit of a truncated response makes clients retry over TCP, and
 * clients that cannot retry still get some answers.
 */
function respond(query: Query, answers: readonly Answer[]): Buffer {
  const records: Buffer[] = [];
  let bytes = encodingLength({ questions: [query.question] });
  for (const answer of answers) {
    const record = encodeRecord(answer);
    bytes += record.length;
    if (bytes > query.bytesMax) break;
    records.push(record);
  }
  return encodeResponse(query, records, codes.ok, records.length < answers.length);
}

/** Encodes a record of the question's name. dns-packet cannot compress, so it encodes the one-byte root name, which the pointer replaces. */
function encodeRecord(answer: Answer): Buffer {
  const packet = encode({ answers: [{ ...answer, name: '.' }] });
  return Buffer.concat([questionPointer, packet.subarray(headerBytes + 1)]);
}

function encodeResponse(query: Query, records: readonly Buffer[], code: number, truncated: boolean): Buffer {
  const flags = RECURSION_AVAILABLE | (query.recursionDesired ? RECURSION_DESIRED : 0);
  const own = code === codes.ok ? AUTHORITATIVE_ANSWER : 0;
  const head = encode({
    type: 'response',
    id: query.id,
    flags: flags | own | (truncated ? TRUNCATED_RESPONSE : 0) | code,
    questions: [query.question],
  });
  head.writeUInt16BE(records.length, answerCountOffset);
  return Buffer.concat([head, ...records]);
}

export const refuseName = (query: Query): Buffer => encodeResponse(query, [], codes.noSuchName, false);
export const reportFailure = (query: Query): Buffer => encodeResponse(query, [], codes.serverFailure, false);

/** Whether a DNS response is inconclusive (SERVFAIL, NOTIMP or REFUSED), so that another server should be tried. */
export function isFailure(answer: Buffer): boolean {
  const code = answer.readUInt8(3) & 0x0f;
  return code === codes.serverFailure || code === codes.notImplemented || code === codes.refused;
}

/** `7.1.0.10.in-addr.arpa` -> `10.0.1.7`; undefined unless the name is a complete address. */
export function reverseAddress(name: string): string | undefined {
  const lower = name.toLowerCase();
  const parts = lower.split('.').slice(0, -2).reverse();
  if (lower.endsWith('.in-addr.arpa')) {
    const valid = parts.length === 4 && parts.every((part) => /^\d{1,3}$/.test(part) && Number(part) < 256);
    return valid ? parts.map(Number).join('.') : undefined;
  }
  if (!lower.endsWith('.ip6.arpa') || parts.length !== 32 || !parts.every((part) => /^[0-9a-f]$/.test(part)))
    return undefined;
  return formatAddress({ family: 6, value: BigInt(`0x${parts.join('')}`) });
}

/** The names of the DNS response codes, indexed by number (RFC 1035, section 4.1.1). */
const codeNames: readonly string[] = ['NOERROR', 'FORMERR', 'SERVFAIL', 'NXDOMAIN', 'NOTIMP', 'REFUSED'];

export function responseCode(answer: Buffer): string {
  const number = answer.readUInt8(3) & 0x0f;
  return codeNames[number] ?? `RCODE${number}`;
}
