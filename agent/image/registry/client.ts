import type { Readable } from 'node:stream';
import { errorText } from '../../../proto/http/error-text.ts';
import { isTransient, isTransientStatus, TransientError } from '../../../proto/http/retry.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import type { RegistryAuth, RegistrySetting } from '../types.ts';
import { Endpoint } from './endpoint.ts';
import type { EndpointRequest } from './endpoint.ts';
import { digestOf, readBody } from '../../host/index.ts';
import type { HttpResponse } from '../../host/index.ts';

/** Connection settings for a registry. Plain data, so that they can be passed to a worker thread. */
export interface RegistryAccess {
  readonly registry: string;
  readonly setting: RegistrySetting;
  readonly auth: RegistryAuth;
  readonly mirrors: readonly { readonly url: string; readonly setting: RegistrySetting }[];
}

export interface RemoteManifest {
  readonly body: Buffer;
  /** The Content-Type that the registry sent. The manifest's own `mediaType` takes precedence. */
  readonly mediaType: string;
  readonly digest: string;
}

export interface RemoteBlob {
  readonly body: Readable;
  /** The requested offset, or 0 if the registry does not support ranges. */
  readonly offset: number;
}

interface ReadTarget {
  readonly kind: 'manifests' | 'blobs';
  readonly reference: string;
  readonly method?: 'GET' | 'HEAD';
}

/** The size limit for a manifest, which is the same limit that registries enforce. */
const manifestBytesMax = 4 << 20;

const manifestTypes = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.docker.distribution.manifest.v2+json',
];

/**
 * An OCI distribution client for one registry; reads try its mirrors first. Throws `AppError`s with Docker's messages, of
 * which `unavailable` is retryable.
 */
export class RegistryClient implements Disposable {
  readonly #registry: string;
  readonly #main: Endpoint;
  readonly #mirrors: readonly Endpoint[];

  constructor({ registry, setting, auth, mirrors }: RegistryAccess) {
    this.#registry = registry;
    this.#main = new Endpoint(setting.url ?? registry, setting, auth);
    // Give the mirrors no credentials, because they are third-party servers.
    this.#mirrors = mirrors.map((mirror) => new Endpoint(mirror.url, mirror.setting, {}));
  }

  async fetchManifest(repository: string, tagOrDigest: string, signal?: AbortSignal): Promise<RemoteManifest> {
    return await this.#read(
      repository,
      { kind: 'manifests', reference: tagOrDigest },
      signal,
      { accept: manifestTypes.join(', ') },
      async (response) => {
        const body = await readBody(response.body, manifestBytesMax);
        const digest = digestOf(body);
        if (tagOrDigest.startsWith('sha256:') && digest !== tagOrDigest) {
          throw new AppError(
            'unavailable',
            `${response.url.host} returned a manifest with the wrong digest: expected ${tagOrDigest}, got ${digest}`,
          );
        }
        return { body, digest, mediaType: response.headers['content-type'] ?? '' };
      },
    );
  }

  /**
   * Asks for a manifest's digest with a HEAD request, which Docker Hub does not count as a pull. Returns undefined if the registry states
   * no digest or refuses the request. `fetchManifest` then gets the manifest, or the reason, which the response to HEAD cannot carry.
   */
  async manifestDigest(repository: string, tagOrDigest: string, signal?: AbortSignal): Promise<string | undefined> {
    return await this.#read(
      repository,
      { kind: 'manifests', reference: tagOrDigest, method: 'HEAD' },
      signal,
      { accept: manifestTypes.join(', ') },
      ({ status, headers, body }) => {
        body.resume();
        const digest = headers['docker-content-digest'];
        return Promise.resolve(status === 200 && typeof digest === 'string' ? digest : undefined);
      },
    );
  }

  /** Opens a blob at an offset. The caller checks the digest, and reads or destroys the body. */
  async openBlob(repository: string, digest: string, offset: number, signal?: AbortSignal): Promise<RemoteBlob> {
    const headers: Record<string, string> = offset === 0 ? {} : { range: `bytes=${offset}-` };
    return await this.#read(repository, { kind: 'blobs', reference: digest }, signal, headers, (response) =>
      Promise.resolve({ body: response.body, offset: response.status === 206 ? offset : 0 }),
    );
  }

  async hasBlob(repository: string, digest: string, signal?: AbortSignal): Promise<boolean> {
    const request = { method: 'HEAD', path: `/v2/${repository}/blobs/${digest}`, scope: pushScope(repository) };
    const response = await this.#send(this.#main, request, signal);
    if (isTransientStatus(response.status)) throw await this.#responseError(response, repository);
    response.body.resume();
    return response.status === 200;
  }

  /**
   * Starts an upload and returns the URL for `finishUpload`. With `from`, tries a cross-repository mount first, and returns
   * undefined if that succeeds.
   */
  async startUpload(
    repository: string,
    digest: string,
    from: string | undefined,
    signal?: AbortSignal,
  ): Promise<string | undefined> {
    const query = from === undefined ? '' : `?${new URLSearchParams({ mount: digest, from }).toString()}`;
    const scope = pushScope(repository) + (from === undefined ? '' : ` ${pullScope(from)}`);
    const path = `/v2/${repository}/blobs/uploads/${query}`;
    const response = await this.#write(
      { method: 'POST', path, scope, headers: { 'content-length': '0' } },
      repository,
      signal,
    );
    if (response.status === 201) return undefined;
    const location = response.headers.location;
    if (location === undefined) throw new AppError('unavailable', `${this.#registry} returned no upload location`);
    return new URL(location, response.url).href;
  }

  async finishUpload(
    repository: string,
    url: string,
    digest: string,
    body: Readable,
    size: number,
    signal?: AbortSignal,
  ): Promise<void> {
    const target = new URL(url);
    target.searchParams.set('digest', digest);
    const headers = { 'content-type': 'application/octet-stream', 'content-length': String(size) };
    await this.#write(
      { method: 'PUT', path: target.href, scope: pushScope(repository), headers, body },
      repository,
      signal,
    );
  }

  async putManifest(
    repository: string,
    tagOrDigest: string,
    mediaType: string,
    body: Buffer,
    signal?: AbortSignal,
  ): Promise<void> {
    const path = `/v2/${repository}/manifests/${tagOrDigest}`;
    const headers = { 'content-type': mediaType, 'content-length': String(body.length) };
    await this.#write({ method: 'PUT', path, scope: pushScope(repository), headers, body }, repository, signal);
  }

  /** Asks whether the registry accepts the credentials (`docker login`). */
  async checkLogin(signal?: AbortSignal): Promise<void> {
    const response = await this.#send(this.#main, { method: 'GET', path: '/v2/', scope: '' }, signal);
    if (response.status === 401) {
      const text = `login attempt to ${this.#registry} failed with status: 401 Unauthorized`;
      throw new AppError('unauthenticated', [text, await errorText(response.body)].filter(Boolean).join(': '));
    }
    if (response.status !== 200) throw await this.#responseError(response, '');
    response.body.resume();
  }

  /** The first 100,000 repository names, if the registry has a catalog. */
  catalog(signal?: AbortSignal): Promise<string[]> {
    return this.#list({ path: '/v2/_catalog?n=1000', scope: 'registry:catalog:*', key: 'repositories' }, '', signal);
  }

  tags(repository: string, signal?: AbortSignal): Promise<string[]> {
    const path = `/v2/${repository}/tags/list?n=1000`;
    return this.#list({ path, scope: pullScope(repository), key: 'tags' }, repository, signal);
  }

  async #list(
    start: { readonly path: string; readonly scope: string; readonly key: string },
    repository: string,
    signal: AbortSignal | undefined,
  ): Promise<string[]> {
    const { scope, key } = start;
    const found: string[] = [];
    let path: string | undefined = start.path;
    for (let page = 0; page < 100 && path !== undefined; page++) {
      const response = await this.#send(this.#main, { method: 'GET', path, scope }, signal);
      if (response.status !== 200) throw await this.#responseError(response, repository);
      const answer: unknown = JSON.parse((await readBody(response.body, manifestBytesMax)).toString('utf8'));
      const names: unknown = Object(answer)[key];
      if (Array.isArray(names)) found.push(...names.filter((name) => typeof name === 'string'));
      const next = /<([^>]+)>;\s*rel="?next"?/.exec(String(response.headers['link'] ?? ''))?.[1];
      path = next === undefined ? undefined : new URL(next, response.url).href;
    }
    return found;
  }

  [Symbol.dispose](): void {
    for (const endpoint of [...this.#mirrors, this.#main]) endpoint.close();
  }

  /** Tries the mirrors, then falls back to the registry. */
  async #read<T>(
    repository: string,
    { kind, reference, method = 'GET' }: ReadTarget,
    signal: AbortSignal | undefined,
    headers: Readonly<Record<string, string>>,
    use: (response: HttpResponse) => Promise<T>,
  ): Promise<T> {
    const path = `/v2/${repository}/${kind}/${reference}`;
    const request = { method, path, scope: pullScope(repository), headers };
    const readFrom = async (endpoint: Endpoint): Promise<T> => {
      const response = await this.#send(endpoint, request, signal);
      const { status } = response;
      // Pass on every response to HEAD except an outage. Status 501 is no outage here, because it means that the server lacks the method.
      const isUsable =
        method === 'HEAD' ? status === 501 || !isTransientStatus(status) : status === 200 || status === 206;
      if (isUsable) return await use(response);
      throw await this.#responseError(response, repository, `${reference.includes(':') ? '@' : ':'}${reference}`);
    };
    for (const mirror of this.#mirrors) {
      try {
        return await readFrom(mirror);
      } catch {
        signal?.throwIfAborted();
      }
    }
    return await readFrom(this.#main);
  }

  async #write(request: EndpointRequest, repository: string, signal: AbortSignal | undefined): Promise<HttpResponse> {
    const response = await this.#send(this.#main, request, signal);
    if (response.status < 200 || response.status > 299) throw await this.#responseError(response, repository);
    response.body.resume();
    return response;
  }

  async #send(endpoint: Endpoint, request: EndpointRequest, signal: AbortSignal | undefined): Promise<HttpResponse> {
    try {
      return await endpoint.send({ ...request, signal });
    } catch (error) {
      signal?.throwIfAborted();
      const isTimeout = error instanceof AppError && error.code === 'timeout';
      if (!isTimeout && (error instanceof AppError || !isTransient(error))) throw error;
      const text = `cannot reach registry ${this.#registry}: ${toAppError(error).message}`;
      throw new AppError(isTimeout ? 'timeout' : 'unavailable', text, error);
    }
  }

  /** Combines the registry's error with the phrases that Docker clients match. `suffix` is `:TAG` or `@DIGEST`. */
  async #responseError(response: HttpResponse, repository: string, suffix = ''): Promise<AppError> {
    const text = (await errorText(response.body)) || 'no reason given';
    const name = `${this.#registry}/${repository}`;
    switch (response.status) {
      case 401:
        return new AppError(
          'unauthenticated',
          `access denied for ${name}, repository does not exist or may require 'docker login': ${text}`,
        );
      case 403:
        return new AppError('forbidden', `access denied for ${name}: ${text}`);
      case 404:
        return new AppError('notFound', `${name}${suffix} not found: ${text}`);
      default: {
        const message = `registry ${this.#registry} returned HTTP ${response.status}: ${text}`;
        return isTransientStatus(response.status)
          ? new TransientError(message, response.headers['retry-after'])
          : new AppError('invalid', message);
      }
    }
  }
}

function pullScope(repository: string): string {
  return `repository:${repository}:pull`;
}

function pushScope(repository: string): string {
  return `repository:${repository}:pull,push`;
}
