import { systemClock, untilAborted, type Clock } from '../../proto/base/index.ts';
import { proxyFor } from '../../proto/http/proxy.ts';
import { Transport } from '../../proto/http/transport.ts';
import { AppError } from '../../proto/rpc/index.ts';
import type { WebhookRequest } from './render.ts';

/** Gives the reason for a failure, in words that hold no part of the URL, or undefined on success. Throws only when aborted. */
export type SendWebhook = (request: WebhookRequest, signal: AbortSignal) => Promise<string | undefined>;

const timeoutMs = 10_000;

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network unreachable',
  ENOTFOUND: 'host name not found',
  EAI_AGAIN: 'DNS lookup failed',
  EPROTO: 'TLS handshake failed',
  ERR_PROXY_TUNNEL: 'tunnel refused',
};

export async function sendWebhook(
  { method, url, headers, body }: WebhookRequest,
  signal: AbortSignal,
  clock: Clock = systemClock,
): Promise<string | undefined> {
  const transport = new Transport({}, true);
  const timeout = new AbortController();
  const cancel = clock.after(timeoutMs, () => timeout.abort());
  const either = AbortSignal.any([signal, timeout.signal]);
  let route = '';
  try {
    const request = { method, url: new URL(url), headers, signal: either, followsRedirects: false };
    if (proxyFor(request.url, process.env) !== undefined) route = ' (through the proxy)';
    const sent = transport.send(body === undefined ? request : { ...request, body: Buffer.from(body) });
    const { status, body: response } = await untilAborted(sent, either);
    // Servers quote the path in their error pages, so the body is never read.
    response.destroy();
    return status >= 200 && status < 300 ? undefined : describeStatus(status) + route;
  } catch (error) {
    signal.throwIfAborted();
    return (timeout.signal.aborted ? `no response within ${timeoutMs / 1000}s` : describeError(error)) + route;
  } finally {
    cancel();
    transport.close();
  }
}

function describeStatus(status: number): string {
  const text = `HTTP ${status} ${process.getBuiltinModule('node:http').STATUS_CODES[status] ?? ''}`.trim();
  return status >= 300 && status < 400 ? `${text}; redirects are not followed, so set the final URL` : text;
}

/** Node's messages name the host, so only the code is used. */
function describeError(error: unknown): string {
  if (error instanceof AppError) return error.code === 'timeout' ? 'connection timed out' : error.message;
  const code = error instanceof Error && 'code' in error ? String(error.code) : 'unknown error';
  if (/CERT|_VERIFY_/.test(code)) return `the server's certificate is not trusted (${code})`;
  return reasons[code] ?? `request failed (${code})`;
}
