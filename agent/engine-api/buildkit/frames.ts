import { AppError } from '../../../proto/rpc/error.ts';

/** What one message may have; clients send files in pieces of 32 KiB. */
const messageBytesMax = 16 << 20;

const headBytes = 5;

/** A message as gRPC sends it over HTTP/2: one byte for "not compressed", four for the length. */
export function toFrame(message: Buffer): Buffer {
  const head = Buffer.alloc(headBytes);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

/** The messages of a gRPC stream. Throws `invalid` for what is compressed, cut off or larger than any message should be. */
export async function* readFrames(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let rest: Buffer[] = [];
  let bytes = 0;
  let wanted = headBytes;
  for await (const chunk of source) {
    rest.push(chunk);
    bytes += chunk.length;
    if (bytes < wanted) continue;
    let data = Buffer.concat(rest);
    while ((wanted = frameBytes(data)) <= data.length) {
      yield data.subarray(headBytes, wanted);
      data = data.subarray(wanted);
    }
    rest = [data];
    bytes = data.length;
  }
  if (bytes > 0) throw new AppError('invalid', 'truncated gRPC message');
}

/** Bytes of the frame that the data begins with, as far as its head tells. */
function frameBytes(data: Buffer): number {
  if (data.length < headBytes) return headBytes;
  const length = data.readUInt32BE(1);
  if (data[0] !== 0) throw new AppError('unsupported', 'compressed gRPC messages are not supported');
  if (length > messageBytesMax) throw new AppError('invalid', `a gRPC message of ${length} bytes is too large`);
  return headBytes + length;
}
