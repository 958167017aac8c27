/** Divides a tunnel into sections, each closed by a frame with `end`. */
import type { TunnelFrame, TunnelFrameInput } from '../../gen/tallship/v1/TunnelFrame.ts';
import { FaultError } from '../fault-error.ts';
import { knownFault } from '../../model/health/faults/fault.ts';
import { AppError } from '../error.ts';

const frameBytesMax = 256 * 1024;
const sectionBytesMax = 128 << 20;

/**
 * Yields the frames of the next section. Throws `failedPrecondition` with the other side's error, and `unavailable` if the tunnel breaks.
 */
export async function* readSectionFrames(frames: AsyncIterator<TunnelFrame>): AsyncGenerator<TunnelFrame> {
  for (let next = await frames.next(); next.done !== true; next = await frames.next()) {
    const { end, error } = next.value;
    const fault = knownFault(next.value.fault);
    if (fault !== undefined) throw new FaultError('failedPrecondition', fault, { message: error });
    if (error !== '') throw new AppError('failedPrecondition', error);
    yield next.value;
    if (end) return;
  }
  throw new AppError('unavailable', 'the connection to a node was lost');
}

export async function* readSection(frames: AsyncIterator<TunnelFrame>): AsyncGenerator<Uint8Array> {
  for await (const { data } of readSectionFrames(frames)) if (data.length > 0) yield data;
}

export async function readWholeSection(frames: AsyncIterator<TunnelFrame>): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const data of readSection(frames)) {
    bytes += data.length;
    if (bytes > sectionBytesMax)
      throw new AppError('invalid', `a node sent a message larger than ${sectionBytesMax >> 20} MiB`);
    chunks.push(data);
  }
  return Buffer.concat(chunks);
}

export async function writeWholeSection(
  tunnel: { write(frame: TunnelFrameInput): Promise<void> },
  bytes: Buffer,
): Promise<void> {
  let offset = 0;
  for (; bytes.length - offset > frameBytesMax; offset += frameBytesMax) {
    await tunnel.write({ data: bytes.subarray(offset, offset + frameBytesMax) });
  }
  await tunnel.write({ data: bytes.subarray(offset), end: true });
}
