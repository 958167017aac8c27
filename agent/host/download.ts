import type { Readable } from 'node:stream';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import { Transport } from '../../proto/http/transport.ts';

export interface Download {
  readonly body: Readable;
  /** Milliseconds since 1970; undefined when the server does not say. */
  readonly modifiedMs: number | undefined;
}

/** A server may have to generate an archive first. */
const idleMs = 300_000;

/** Fetches a file by HTTP. Throws `unavailable` with the address and the reason. */
export async function download(url: string, signal?: AbortSignal): Promise<Download> {
  const transport = new Transport({}, true);
  try {
    const { status, headers, body } = await transport.send({
      method: 'GET',
      url: new URL(url),
      headers: { accept: '*/*' },
      signal,
      idleMs,
    });
    if (status < 200 || status > 299) throw new Error(`HTTP ${status}`);
    body.once('close', () => transport.close());
    const modified = Date.parse(headers['last-modified'] ?? '');
    return { body, modifiedMs: Number.isNaN(modified) ? undefined : modified };
  } catch (error) {
    transport.close();
    signal?.throwIfAborted();
    throw new AppError('unavailable', `cannot fetch ${url}: ${reasonOf(error)}`, error);
  }
}

/** A host with several addresses fails with one error for each. */
function reasonOf(error: unknown): string {
  if (error instanceof AggregateError) return error.errors.map(reasonOf).join('; ');
  return toAppError(error).message;
}
