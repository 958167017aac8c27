/**
 * Writes and reads lists of published ports, which are ranges in memory and single ports on the wire. The entries of a range differ only
 * in two numbers, so each one is derived from the bytes of the one before it, and only the first is encoded or decoded.
 */
import protobuf from 'protobufjs';
import { countOf, portMax, sliceOf, type PortRange } from '../../model/network/port-range.ts';
import { Writer } from './wire-writer.ts';

/** The numbers of the fields `target_port` and `published_port`. */
const numberFields: readonly number[] = [2, 3];

/** The bytes of one port in a list, starting with their length. */
class PortEntry {
  readonly bytes: Uint8Array;
  /** The positions of the two port numbers. */
  readonly #numbers: number[] = [];

  constructor(bytes: Uint8Array) {
    this.bytes = new Uint8Array(bytes);
    const reader = protobuf.Reader.create(bytes);
    for (reader.uint32(); reader.pos < reader.len;) {
      const tag = reader.uint32();
      if (numberFields.includes(tag >>> 3)) this.#numbers.push(reader.pos);
      reader.skipType(tag & 7);
    }
  }

  /** Turns the entry into that of the next port. Returns false, and spoils the entry, if the next port's entry has another length. */
  advance(): boolean {
    const [first, second, repeated] = this.#numbers;
    if (first === undefined || second === undefined || repeated !== undefined) return false;
    return incrementVarint(this.bytes, first) && incrementVarint(this.bytes, second);
  }

  /** Moves the reader past its next entry if that has this tag and these bytes, and ends by `end`. */
  skipIn(reader: protobuf.Reader, tag: number, end: number): boolean {
    const { bytes } = this;
    const { buf, pos: start } = reader;
    if (start < end && reader.uint32() === tag && reader.pos + bytes.length <= end) {
      let at = 0;
      while (at < bytes.length && buf[reader.pos + at] === bytes[at]) at++;
      reader.pos += at;
      if (at === bytes.length) return true;
    }
    reader.pos = start;
    return false;
  }
}

/** Adds 1 to a varint in place. Returns false if the sum needs another byte. */
function incrementVarint(bytes: Uint8Array, start: number): boolean {
  let at = start;
  while (bytes[at] === 0xff) bytes[at++] = 0x80;
  const byte = bytes[at] ?? 0;
  bytes[at] = byte + 1;
  return byte !== 0x7f;
}

type PortEncoder = (port: object, writer: Writer) => Writer;

function writeEntry(writer: Writer, port: PortRange, encode: PortEncoder): Writer {
  const start = writer.open();
  encode(port, writer).close(start);
  return writer;
}

/** Writes an entry for each port of a range, or a single entry if the writer keeps ranges. */
export function writeRange(writer: Writer, tag: number, range: PortRange, encode: PortEncoder): void {
  if (range.count === undefined || writer.keepsRanges) return void writeEntry(writer.uint32(tag), range, encode);
  for (let written = 0; written < range.count;) {
    const entry = new PortEntry(writeEntry(new Writer(), sliceOf(range, written), encode).finish());
    do writer.uint32(tag).raw(entry.bytes);
    while (++written < range.count && entry.advance());
  }
}

/** The readers of bytes that this program or the store has written. */
const trusted = new WeakSet<protobuf.Reader>();

/** Lets a reader accept a range that is written as one entry. */
export function acceptRanges(reader: protobuf.Reader): protobuf.Reader {
  trusted.add(reader);
  return reader;
}

interface PortListReading {
  readonly reader: protobuf.Reader;
  readonly tag: number;
  /** The end of the message that has the list. */
  readonly end: number;
  readonly decode: (reader: protobuf.Reader, end: number) => PortRange;
  readonly isStored: boolean;
}

/** Reads the entry after a tag, and any that continue its range, and adds them to `ports`. The caller merges the finished list. */
export function readRange(ports: PortRange[], { reader, tag, end, decode, isStored }: PortListReading): void {
  const start = reader.pos;
  const port = decode(reader, reader.uint32() + reader.pos);
  // Refuse a range from a peer, because nothing has checked its length, and a few bytes could stand for millions of ports.
  if (port.count !== undefined && !isStored && !trusted.has(reader))
    throw new RangeError('PublishedPort.count is only stored; list each port of a range');
  const previous = ports.at(-1);
  // Look ahead only after two neighbouring ports, so that a list without ranges costs nothing more.
  const isNext = previous !== undefined && previous.publishedPort + countOf(previous) === port.publishedPort;
  let count = 1;
  if (isNext && port.count === undefined && port.publishedPort > 0 && port.targetPort > 0) {
    const entry = new PortEntry(reader.buf.subarray(start, reader.pos));
    const countMax = portMax + 1 - Math.max(port.publishedPort, port.targetPort);
    while (count < countMax && entry.advance() && entry.skipIn(reader, tag, end)) count++;
  }
  ports.push(count === 1 ? port : sliceOf(port, 0, count));
}
