import type { Agent, IncomingHttpHeaders, IncomingMessage, RequestOptions } from 'node:http';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import type { SecureContext } from 'node:tls';
import { describeCause } from '../base/cause.ts';
import { allowSlowConnections } from '../base/slow-connections.ts';
import { AppError } from '../rpc/error.ts';
import { proxyFor, type Environment } from './proxy.ts';

/*
 * Load `node:http` without an import, which would evaluate all its exports and so load fetch and WebSocket. Those would add a quarter of a
 * worker thread's memory and start time.
 */
const http = process.getBuiltinModule('node:http');

/** The timeout for connecting. An unreachable server may never refuse the connection. */
const connectMsMax = 10_000;
/** A peer that sends nothing for this long is considered dead. */
const idleMsMax = 30_000;
/**
 * How long an idle keep-alive connection stays in the pool. The limit is short because a server or a NAT gateway may drop an idle
 * connection. The next request on that connection would fail, and not every request can be repeated.
 */
const unusedMsMax = 4000;
const redirectsMax = 10;
/** The maximum number of connections per host. It is enough to fill a link by downloading several image layers at once. */
const connectionsMax = 8;

/** TLS certificates and the client's private key, in PEM format. */
interface Certificates {
  readonly caCertificates?: string | undefined;
  readonly clientCertificate?: string | undefined;
  readonly clientKey?: string | undefined;
  /** Saves parsing the trust store, for a caller that neither verifies nor reads `socket.authorized`. */
  readonly skipsTrustStore?: boolean;
}

export interface HttpRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | Readable;
  readonly signal?: AbortSignal | undefined;
  /** How long the server may send nothing. */
  readonly idleMs?: number;
  /** Whether to follow redirects. The default is true for GET and HEAD, and false for other methods. */
  readonly followsRedirects?: boolean;
  /** Connects to this IP address instead of resolving the URL's host. No proxy is used, because it would choose the address. */
  readonly address?: string;
  /** Connects to this Unix socket instead of the URL's host. No proxy is used. */
  readonly socketPath?: string;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The response body. The caller must read it to the end or destroy it. */
  readonly body: IncomingMessage;
  /** Where the answer came from, after redirects. */
  readonly url: URL;
}

/** HTTP(S) to servers outside the cluster, with keep-alive, one set of certificates and the environment's proxies. */
export class Transport {
  /** The HTTP agents (connection pools), keyed by protocol and proxy. */
  readonly #agents = new Map<string, Agent>();
  readonly #setting: Certificates;
  readonly #verify: boolean;
  readonly #environment: Environment;

  /** `environment` holds the proxy variables. Node 20 cannot use a proxy, so tsctl must pass none there. */
  constructor(setting: Certificates, verify: boolean, environment: Environment = process.env) {
    allowSlowConnections();
    this.#setting = setting;
    this.#verify = verify;
    this.#environment = environment;
  }

  /**
   * Sends a request. By default it follows the redirects of GET and HEAD, and drops the credentials when a redirect leads to another host.
   * Node's errors are thrown without conversion.
   */
  async send(request: HttpRequest): Promise<HttpResponse> {
    const { followsRedirects = ['GET', 'HEAD'].includes(request.method) } = request;
    let { url, headers = {} } = request;
    for (let redirects = 0; ; redirects++) {
      const body = await this.#sendOnce({ ...request, url, headers });
      const status = body.statusCode ?? 0;
      const location = body.headers.location;
      const redirected = [301, 302, 303, 307, 308].includes(status) && location !== undefined;
      if (!redirected || !followsRedirects) return { status, headers: body.headers, body, url };
      body.destroy();
      if (redirects === redirectsMax) throw new Error(`${request.url.host} returned too many redirects`);
      const next = new URL(location, url);
      if (next.host !== url.host) headers = withoutCredentials(headers);
      url = next;
    }
  }

  close(): void {
    for (const agent of this.#agents.values()) agent.destroy();
  }

  #sendOnce({
    method,
    url,
    headers,
    body,
    signal,
    address,
    socketPath,
    idleMs = idleMsMax,
  }: HttpRequest): Promise<IncomingMessage> {
    const proxy = (address ?? socketPath) === undefined ? proxyFor(url, this.#environment) : undefined;
    const agent = this.#agentFor(url.protocol, proxy);
    return new Promise((resolve, reject) => {
      const options: RequestOptions = {
        method,
        agent,
        ...(socketPath !== undefined && { socketPath }),
        ...(address !== undefined && { hostname: address }),
        headers: {
          'user-agent': 'tallship',
          ...(address !== undefined && { host: url.host }),
          // Node leaves out the length of a DELETE request's body, which the server would then not read.
          ...(body instanceof Uint8Array && { 'content-length': body.length }),
          ...headers,
        },
        signal,
        timeout: connectMsMax,
      };
      const request = (url.protocol === 'https:' ? process.getBuiltinModule('node:https') : http).request(url, options);
      request.on('response', resolve);
      request.on('error', (error) => reject(proxy === undefined ? error : namingProxy(error, proxy)));
      // The idle timeout replaces the connection timeout once the socket is connected.
      request.setTimeout(idleMs, () => {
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

  /** Returns the HTTP agent for a protocol and proxy. Agents are created on first use, because loading TLS is slow. */
  #agentFor(protocol: string, proxy: URL | undefined): Agent {
    const key = `${protocol} ${proxy?.href}`;
    const known = this.#agents.get(key);
    if (known !== undefined) return known;
    const options = {
      keepAlive: true,
      maxSockets: connectionsMax,
      proxyEnv: proxy && { HTTP_PROXY: proxy.href, HTTPS_PROXY: proxy.href },
    };
    const agent =
      protocol === 'https:'
        ? new (process.getBuiltinModule('node:https').Agent)({
            ...options,
            rejectUnauthorized: this.#verify,
            secureContext: secureContextOf(this.#setting),
          })
        : new http.Agent(options);
    // Set a timeout on each idle pooled connection, so that the HTTP agent closes it. The agent's own `timeout` option would also apply to
    // connecting.
    agent.on('free', (socket: Socket) => socket.setTimeout(unusedMsMax));
    this.#agents.set(key, agent);
    return agent;
  }
}

/** Adds the proxy's host to an error's message, and removes the proxy's password, which Node puts into messages. */
function namingProxy(error: Error, proxy: URL): Error {
  if (error.name === 'AbortError') return error;
  const hide = (text: string): string => text.replaceAll(proxy.href, proxy.origin);
  return Object.assign(error, {
    message: `${hide(describeCause(error))} (through the proxy ${proxy.host})`,
    stack: hide(error.stack ?? ''),
  });
}

/** The TLS context for each configured set of certificates. Contexts are cached because parsing the trust store blocks the thread. */
const secureContexts = new Map<string, SecureContext>();

/**
 * Trusts Node's built-in CAs, the host's trust store and the registry's own CA. A transport that does not verify needs them too,
 * because its caller may read `socket.authorized`. `skipsTrustStore` leaves them out, unless there is a client certificate.
 */
function secureContextOf({
  caCertificates,
  clientCertificate: cert,
  clientKey: key,
  skipsTrustStore,
}: Certificates): SecureContext {
  const tls = process.getBuiltinModule('node:tls');
  // A client certificate still needs the CAs, because OpenSSL completes its chain from them.
  if (skipsTrustStore === true && cert === undefined) return tls.createSecureContext({ ca: [] });
  const id = JSON.stringify([caCertificates, cert, key]);
  const known = secureContexts.get(id);
  if (known !== undefined) return known;
  // Node before 22.15 cannot list the host's trust store. Only tsctl runs on those versions, and it then uses Node's default CAs.
  const trusted =
    'getCACertificates' in tls ? [...tls.getCACertificates('default'), ...tls.getCACertificates('system')] : [];
  const ca = [...new Set([...trusted, ...(caCertificates === undefined ? [] : [caCertificates])])];
  const context = tls.createSecureContext({ ...(ca.length > 0 && { ca }), cert, key });
  secureContexts.set(id, context);
  return context;
}

function withoutCredentials(headers: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => name !== 'authorization'));
}

/** Reads a whole response. Throws if it is longer than `bytesMax`. */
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
