import { crc32 } from 'node:zlib';

/**
 * What one write to the log looks like on disk: a header, then the payload. There is never more than one frame on its
 * way to the disk, which is what lets a reader tell a write that a crash cut off (nothing valid follows) from damage to
 * something that was safe (valid frames follow).
 *
 * Header: magic u32, payload length u32, sequence number u64, payload crc u32, header crc u32; little endian. The
 * header's crc starts from the segment's salt, so that bytes that a user stored never look like a frame.
 */

export const frameHeaderBytes = 24;
/** Frames start at multiples of this. */
const frameAlignment = 8;

const magic = Buffer.from('TsLf');
const headerCrcAt = 20;

export interface Frame {
  readonly sequence: number;
  readonly payload: Buffer;
  /** Where the next frame starts. */
  readonly end: number;
}

export function alignUp(offset: number): number {
  return Math.ceil(offset / frameAlignment) * frameAlignment;
}

export function encodeHeader(salt: number, sequence: number, payload: Uint8Array): Buffer {
  const header = Buffer.alloc(frameHeaderBytes);
  magic.copy(header);
  header.writeUInt32LE(payload.length, 4);
  // The last two of eight bytes stay zero.
  header.writeUIntLE(sequence, 8, 6);
  header.writeUInt32LE(crc32(payload), 16);
  header.writeUInt32LE(crc32(header.subarray(0, headerCrcAt), salt), headerCrcAt);
  return header;
}

/** The frame at `offset`, or `undefined` if there is none that is whole. */
export function readFrame(file: Buffer, offset: number, salt: number): Frame | undefined {
  const header = file.subarray(offset, offset + frameHeaderBytes);
  if (header.length < frameHeaderBytes || !header.subarray(0, magic.length).equals(magic)) return undefined;
  if (crc32(header.subarray(0, headerCrcAt), salt) !== header.readUInt32LE(headerCrcAt)) return undefined;
  const end = offset + frameHeaderBytes + header.readUInt32LE(4);
  const payload = file.subarray(offset + frameHeaderBytes, end);
  if (end > file.length || crc32(payload) !== header.readUInt32LE(16)) return undefined;
  return { sequence: Number(header.readBigUInt64LE(8)), payload, end: alignUp(end) };
}

/** Where the first whole frame behind `offset` starts. */
export function findFrame(file: Buffer, offset: number, salt: number): number | undefined {
  for (let at = file.indexOf(magic, offset); at !== -1; at = file.indexOf(magic, at + 1)) {
    if (at % frameAlignment === 0 && readFrame(file, at, salt) !== undefined) return at;
  }
  return undefined;
}

const sectorBytes = 512;

/**
 * Whether what is at `offset` was written whole and has changed since. A write that was torn lacks at least one sector,
 * and where there was nothing there are zeros; so without any such sector it is damage.
 */
export function isCorrupt(file: Buffer, offset: number, salt: number): boolean {
  const header = file.subarray(offset, offset + frameHeaderBytes);
  if (header.length < frameHeaderBytes) return false;
  const isHeaderWhole = crc32(header.subarray(0, headerCrcAt), salt) === header.readUInt32LE(headerCrcAt);
  const end = offset + frameHeaderBytes + (isHeaderWhole ? header.readUInt32LE(4) : 0);
  // A process that was killed in the middle of a write leaves its beginning.
  if (end > file.length || file[end - 1] === 0) return false;
  for (let at = offset; at < end;) {
    const next = Math.min(end, at + sectorBytes - (at % sectorBytes));
    if (file.subarray(at, next).every((byte) => byte === 0)) return false;
    at = next;
  }
  return true;
}
