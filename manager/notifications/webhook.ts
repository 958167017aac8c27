import { unescape } from 'node:querystring';
import { codesOf, isCertificateCode } from '../../proto/base/cause.ts';
import { systemClock, untilAborted, type Clock } from '../../proto/base/index.ts';
import { errorText } from '../../proto/http/error-text.ts';
import { proxyFor } from '../../proto/http/proxy.ts';
import { Transport } from '../../proto/http/transport.ts';
import { AppError } from '../../proto/rpc/index.ts';
import type { WebhookRequest } from './render.ts';

export interface Failure {
  /** The reason, in words that hold no part of the URL. */
  readonly reason: string;
  /** Whether the target refused this message, would have refused any, or may have done either, as with a 500 or a timeout. */
  readonly blames: 'message' | 'target' | 'unknown';
  readonly isTimeout?: boolean;
}

/** Returns undefined if the target accepted the request. Throws only when aborted. */
export type SendWebhook = (request: WebhookRequest, signal: AbortSignal) => Promise<Failure | undefined>;

const timeoutMs = 10_000;

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset',
  ETIMEDOUT: 'connection timed out',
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
): Promise<Failure | undefined> {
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
    if (status >= 200 && status < 300) return void response.destroy();
    const said = await errorText(response);
    const detail = said === '' || quotesRequest(said, { url, headers }) ? '' : `: ${said}`;
    return { reason: describeStatus(status) + detail + route, blames: blameOf(status) };
  } catch (error) {
    signal.throwIfAborted();
    if (timeout.signal.aborted)
      return { reason: `no response within ${timeoutMs / 1000}s${route}`, blames: 'unknown', isTimeout: true };
    // A receiver that crashes on a message resets the connection. Any other error comes before the receiver has seen the message.
    return {
      reason: describeError(error) + route,
      blames: codesOf(error).includes('ECONNRESET') ? 'unknown' : 'target',
    };
  } finally {
    cancel();
    transport.close();
  }
}

function blameOf(status: number): Failure['blames'] {
  if ([400, 413, 422].includes(status)) return 'message';
  return status < 400 || [401, 410, 429].includes(status) ? 'target' : 'unknown';
}

function describeStatus(status: number): string {
  const text = `HTTP ${status} ${process.getBuiltinModule('node:http').STATUS_CODES[status] ?? ''}`.trim();
  return status >= 300 && status < 400 ? `${text}; redirects are not followed, so set the final URL` : text;
}

/** Describes a failed request by its error code alone, because Node.js's messages contain the host from the URL. */
function describeError(error: unknown): string {
  if (error instanceof AppError) return error.code === 'timeout' ? 'connection timed out' : error.message;
  return codesOf(error).map(describeCode).join('; ') || 'request failed';
}

function describeCode(code: string): string {
  return isCertificateCode(code)
    ? `the server's certificate is not trusted (${code})`
    : (reasons[code] ?? `request failed (${code})`);
}

/** Whether a server's error text quotes part of the request's URL or headers, which hold secrets. */
function quotesRequest(text: string, { url, headers }: Pick<WebhookRequest, 'url' | 'headers'>): boolean {
  const { username, password } = new URL(url);
  const login = Buffer.from(unescape(`${username}:${password}`)).toString('base64');
  const parts = [url, unescape(url), login, ...Object.values(headers)].join(' ').match(/[a-z\d]{3,}/gi) ?? [];
  return parts.some((part) => text.includes(part));
}
