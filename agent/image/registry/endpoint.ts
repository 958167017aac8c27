import type { Readable } from 'node:stream';
import { codesOf } from '../../../proto/base/cause.ts';
import type { RegistryAuth, RegistrySetting } from '../types.ts';
import { Authenticator } from './authenticator.ts';
import { Transport } from '../../host/index.ts';
import type { HttpResponse } from '../../host/index.ts';

export interface EndpointRequest {
  readonly method: string;
  /** A path below the base URL, such as `/v2/shop/web/manifests/latest`, or a full URL that the registry returned. */
  readonly path: string;
  /** The token scope, e.g. `repository:shop/web:pull`. */
  readonly scope: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | Readable;
  readonly signal?: AbortSignal | undefined;
}

/** Whether a registry is on this machine. As in Docker, such a registry needs no TLS certificate. */
function isLoopback(registry: string): boolean {
  const host = registry.replace(/:\d+$/, '');
  return host === 'localhost' || host === '[::1]' || /^127\.\d+\.\d+\.\d+$/.test(host);
}

/** The HTTP endpoint of a registry or mirror. For an insecure registry, it detects whether the server uses TLS. */
export class Endpoint {
  readonly #candidates: readonly string[];
  readonly #transport: Transport;
  readonly #authenticator: Authenticator;
  #base: Promise<string> | undefined;

  constructor(address: string, setting: RegistrySetting, auth: RegistryAuth) {
    const host = address.replace(/^https?:\/\//, '').replace(/\/.*$/, '');
    const loopback = isLoopback(host);
    const insecure = loopback || setting.insecure === true;
    this.#candidates = candidatesOf(address, insecure, loopback);
    this.#transport = new Transport({ ...setting, skipsTrustStore: insecure }, !insecure);
    this.#authenticator = new Authenticator(this.#transport, auth);
  }

  /** Sends a request and answers authentication challenges. A streamed body cannot be resent, so its token must already be cached. */
  async send(request: EndpointRequest): Promise<HttpResponse> {
    const attemptsMax = request.body === undefined || request.body instanceof Uint8Array ? 3 : 1;
    for (let attempt = 1; ; attempt++) {
      const authorization = this.#authenticator.authorization(request.scope);
      const response = await this.#sendOnce(request, authorization);
      if (response.status !== 401 || attempt === attemptsMax) return response;
      const challenge = response.headers['www-authenticate'];
      const retry = await this.#authenticator
        .answer(challenge, request.scope, authorization, request.signal)
        .catch((error: unknown) => {
          // Drain the response, which would otherwise occupy one of the few pooled connections.
          response.body.resume();
          throw error;
        });
      if (!retry) return response;
      response.body.resume();
    }
  }

  close(): void {
    this.#transport.close();
  }

  async #sendOnce(
    { path, headers, ...rest }: EndpointRequest,
    authorization: string | undefined,
  ): Promise<HttpResponse> {
    const base = await this.#findBase();
    const url = /^https?:\/\//.test(path) ? new URL(path) : new URL(base + path);
    // Send credentials only to the registry's own host. Some registries direct uploads to another server, which must not see them.
    const credentials = authorization !== undefined && url.host === new URL(base).host ? { authorization } : {};
    return await this.#transport.send({ ...rest, url, headers: { ...headers, ...credentials } });
  }

  async #findBase(): Promise<string> {
    const [first = '', ...others] = this.#candidates;
    if (others.length === 0) return first;
    this.#base ??= this.#probe();
    try {
      return await this.#base;
    } catch (error) {
      this.#base = undefined;
      throw error;
    }
  }

  async #probe(): Promise<string> {
    let failure: unknown;
    for (const base of this.#candidates) {
      try {
        const { status, body } = await this.#transport.send({ method: 'GET', url: new URL(`${base}/v2/`) });
        body.resume();
        // Try the next scheme on status 400, which is how a TLS server answers plain HTTP.
        if (status !== 400) return base;
      } catch (error) {
        // Prefer the plain HTTP error to a TLS handshake error, because a server without TLS always fails the handshake.
        if (failure === undefined || codesOf(failure).includes('EPROTO')) failure = error;
      }
    }
    throw failure ?? new Error('the server does not implement the registry API');
  }
}

/**
 * The base URLs to try for a registry, in order. On loopback, plain HTTP comes first, because it exposes nothing there and loading TLS is
 * slow.
 */
function candidatesOf(address: string, insecure: boolean, loopback: boolean): string[] {
  if (/^https?:\/\//.test(address)) return [address.replace(/\/+$/, '')];
  if (!insecure) return [`https://${address}`];
  return loopback ? [`http://${address}`, `https://${address}`] : [`https://${address}`, `http://${address}`];
}
