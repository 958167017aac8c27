import type { IncomingHttpHeaders, IncomingMessage, RequestOptions } from 'node:http';
import type { Agent as HttpsAgent } from 'node:https';
import type { Readable } from 'node:stream';
import type { SecureContext } from 'node:tls';
import { AppError } from '../../../proto/rpc/error.ts';
import type { RegistrySetting } from '../types.ts';

/*
 * Not imported: an import of `node:http` touches all that it exports, and so loads Node's whole fetch and WebSocket. In a helper
 * thread that makes up a quarter of the memory, and of the start.
 */
const http = process.getBuiltinModule('node:http');

/** A registry behind a broken line says nothing, not even no. */
const connectMsMax = 10_000;
/** A peer that sends nothing for this long is taken for dead. */
const silenceMsMax = 30_000;
const redirectsMax = 5;
/** Connections per host: enough to fill a link from several layers at once. */
const connectionsMax = 8;

export interface HttpRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | Readable;
  readonly signal?: AbortSignal | undefined;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** Must be read to its end or destroyed. */
  readonly body: IncomingMessage;
  /** Where the answer came from, after redirects. */
  readonly url: URL;
}

/** HTTP(S) with kept connections and one registry's certificates. Proxies are taken from the environment, as usual. */
export class Transport {
  readonly #http = new http.Agent({ keepAlive: true, maxSockets: connectionsMax, proxyEnv: process.env });
  #https: HttpsAgent | undefined;
  readonly #setting: RegistrySetting;
  readonly #verify: boolean;

  constructor(setting: RegistrySetting, verify: boolean) {
    this.#setting = setting;
    this.#verify = verify;
  }

  /** Follows redirects of reads, without credentials when they lead to another host. Throws what Node throws. */
  async send(request: HttpRequest): Promise<HttpResponse> {
    let { url, headers = {} } = request;
    for (let redirects = 0; ; redirects++) {
      const body = await this.#sendOnce({ ...request, url, headers });
      const status = body.statusCode ?? 0;
      const location = body.headers.location;
      const redirected = [301, 302, 303, 307, 308].includes(status) && location !== undefined;
      if (!redirected || !['GET', 'HEAD'].includes(request.method)) return { status, headers: body.headers, body, url };
      body.destroy();
      if (redirects === redirectsMax) throw new Error(`${request.url.host} returned too many redirects`);
      const next = new URL(location, url);
      if (next.host !== url.host) headers = withoutCredentials(headers);
      url = next;
    }
  }

  close(): void {
    this.#http.destroy();
    this.#https?.destroy();
  }

  #sendOnce({ method, url, headers, body, signal }: HttpRequest): Promise<IncomingMessage> {
    const secure = url.protocol === 'https:' ? this.#secureAgent() : undefined;
    return new Promise((resolve, reject) => {
      const options: RequestOptions = {
        method,
        headers: { 'user-agent': 'tallship', ...headers },
        signal,
        timeout: connectMsMax,
      };
      const request =
        secure === undefined
          ? http.request(url, { ...options, agent: this.#http })
          : process.getBuiltinModule('node:https').request(url, { ...options, agent: secure });
      request.on('response', resolve);
      request.on('error', reject);
      // It counts from the connection on: until then the limit above holds.
      request.setTimeout(silenceMsMax, () => {
        const text = `${url.host} did not respond in time`;
        request.destroy(request.socket?.connecting === true ? new AppError('timeout', text) : new Error(text));
      });
      if (body === undefined || body instanceof Uint8Array) request.end(body);
      else {
        body.on('error', (error) => request.destroy(error));
        body.pipe(request);
      }
    });
  }

  /** Created on first use, because loading TLS is slow. */
  #secureAgent(): HttpsAgent {
    const { Agent } = process.getBuiltinModule('node:https');
    this.#https ??= new Agent({
      keepAlive: true,
      maxSockets: connectionsMax,
      proxyEnv: process.env,
      rejectUnauthorized: this.#verify,
      secureContext: secureContextOf(this.#setting),
    });
    return this.#https;
  }
}

/** Parsing the trust store blocks the thread, so each configured set of certificates is parsed once. */
const secureContexts = new Map<string, SecureContext>();

/** Trusts Node's built-in CAs, the host's trust store and the registry's own CA. */
function secureContextOf({ caCertificates, clientCertificate: cert, clientKey: key }: RegistrySetting): SecureContext {
  const id = JSON.stringify([caCertificates, cert, key]);
  const known = secureContexts.get(id);
  if (known !== undefined) return known;
  const tls = process.getBuiltinModule('node:tls');
  const ca = new Set([...tls.getCACertificates('default'), ...tls.getCACertificates('system')]);
  if (caCertificates !== undefined) ca.add(caCertificates);
  const context = tls.createSecureContext({ ca: [...ca], cert, key });
  secureContexts.set(id, context);
  return context;
}

function withoutCredentials(headers: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => name !== 'authorization'));
}

/** Reads a small answer in whole. Throws when it is longer than `bytesMax`. */
export async function readBody(body: Readable, bytesMax: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of body as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > bytesMax) throw new AppError('invalid', `the response is longer than ${bytesMax} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
