/** Divides a tunnel into sections, each closed by a frame with `end`. */
import { text as readText } from 'node:stream/consumers';
import type { TunnelFrame, TunnelFrameInput } from '../gen/tallship/v1/TunnelFrame.ts';
import { AppError } from './error.ts';

const frameBytesMax = 256 * 1024;

/** Throws `failedPrecondition` with the other side's error, and `unavailable` if the tunnel breaks. */
export async function* readSection(frames: AsyncIterator<TunnelFrame>): AsyncGenerator<Uint8Array> {
  for (let next = await frames.next(); next.done !== true; next = await frames.next()) {
    const { data, end, error } = next.value;
    if (error !== '') throw new AppError('failedPrecondition', error);
    if (data.length > 0) yield data;
    if (end) return;
  }
  throw new AppError('unavailable', 'the connection to a node was lost');
}

export async function readTextSection(frames: AsyncIterator<TunnelFrame>): Promise<string> {
  return readText(readSection(frames));
}

export async function writeTextSection(
  tunnel: { write(frame: TunnelFrameInput): Promise<void> },
  text: string,
): Promise<void> {
  const bytes = Buffer.from(text);
  let offset = 0;
  for (; bytes.length - offset > frameBytesMax; offset += frameBytesMax) {
    await tunnel.write({ data: bytes.subarray(offset, offset + frameBytesMax) });
  }
  await tunnel.write({ data: bytes.subarray(offset), end: true });
}
