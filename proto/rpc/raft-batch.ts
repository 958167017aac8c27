import type { RaftBatch, RaftBatchInput } from '../gen/tallship/v1/RaftBatch.ts';

/**
 * A `RaftBatch` that holds nothing but messages, which is all but the first of a stream, in protobuf's format
 * (https://protobuf.dev/programming-guides/encoding). Every write to the store passes here four times while somebody
 * waits for it, and protobufjs goes a long way for each.
 */

/** Field 3, of a kind that tells its length. */
const messagesTag = (3 << 3) | 2;
const lengthBytesMax = 5;

/** `undefined`: it holds something else. */
export function encodeMessages({ messages = [], clusterId, epoch, sender }: RaftBatchInput): Buffer | undefined {
  if (clusterId !== undefined || epoch !== undefined || sender !== undefined) return undefined;
  let room = 0;
  for (const message of messages) room += 1 + lengthBytesMax + message.length;
  const buffer = Buffer.allocUnsafe(room);
  let at = 0;
  for (const message of messages) {
    // As texts they would be in base64.
    if (typeof message === 'string') return undefined;
    buffer[at++] = messagesTag;
    let rest = message.length;
    for (; rest >= 0x80; rest >>>= 7) buffer[at++] = (rest & 0x7f) | 0x80;
    buffer[at++] = rest;
    buffer.set(message, at);
    at += message.length;
  }
  return buffer.subarray(0, at);
}

/** `undefined`: it holds something else, or is damaged. */
export function decodeMessages(bytes: Buffer): RaftBatch | undefined {
  const messages: Buffer[] = [];
  for (let at = 0; at < bytes.length;) {
    if (bytes[at++] !== messagesTag) return undefined;
    let length = 0;
    for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
      byte = bytes[at++] ?? 0x80;
      if (shift === 7 * lengthBytesMax) return undefined;
      length += (byte & 0x7f) * 2 ** shift;
    }
    if (at + length > bytes.length) return undefined;
    messages.push(bytes.subarray(at, at + length));
    at += length;
  }
  return { clusterId: '', epoch: 0, protocolVersion: 0, messages };
}
