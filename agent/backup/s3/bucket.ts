/** The S3 requests that restic cannot make, because they concern the versions of objects and the settings of the bucket. */
import { hash } from 'node:crypto';
import { posix } from 'node:path';
import { AwsV4Signer } from 'aws4fetch';
import { XMLParser } from 'fast-xml-parser';
import { describeCause } from '../../../proto/base/cause.ts';
import type { S3Target } from '../../../proto/gen/tallship/v1/S3Target.ts';
import { isTransientStatus, retryOutage, TransientError } from '../../../proto/http/retry.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { readBody, Transport, type HttpResponse } from '../../host/index.ts';

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** The object's path in the repository. Without it, the request is for the bucket. */
  readonly file?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

export interface S3Answer extends Pick<HttpResponse, 'status' | 'headers'> {
  readonly text: string;
  /** S3's error code, such as `AccessDenied`, or else the HTTP status. Empty if the request succeeded. */
  readonly error: string;
}

const answerBytesMax = 16 * 1024 * 1024;
const lists = new Set(['Version', 'DeleteMarker', 'Rule']);
const parser = new XMLParser({
  parseTagValue: false,
  trimValues: false,
  htmlEntities: true,
  // The default limit of 1000 is too low for one page of a listing, in which every ETag has two entities.
  processEntities: { enabled: true, maxTotalExpansions: answerBytesMax },
  isArray: (name) => lists.has(name),
});

/** The content of an XML document's root element, or undefined if the root has another name. */
export function parseXml<Content>(text: string, root: string): Partial<Content> | undefined {
  const content: Partial<Content> | string | undefined = parser.parse(text)[root];
  return typeof content === 'string' ? {} : content;
}

/** The bucket of an S3 repository. It signs with the target's key, and never looks for other credentials. */
export class Bucket implements Disposable {
  /** What the keys of the repository's objects begin with. It is empty, or ends with a slash. */
  readonly prefix: string;
  readonly #target: S3Target;
  readonly #signal: AbortSignal;
  readonly #transport: Transport;
  readonly #name: string;
  #origin: string;
  #region: string;

  constructor(target: S3Target, signal: AbortSignal) {
    const [, origin = '', name = '', path = ''] = /^(\w+:\/\/[^/]+)\/([^/]+)(.*)$/.exec(target.url) ?? [];
    // restic cleans the prefix in the same way.
    this.prefix = posix.normalize(`/${path}/`).slice(1);
    this.#target = target;
    this.#signal = signal;
    this.#transport = new Transport({ caCertificates: target.caCertificate || undefined }, true);
    this.#name = name;
    this.#origin = origin;
    this.#region = target.region;
  }

  [Symbol.dispose](): void {
    this.#transport.close();
  }

  /** Sends a request that is safe to repeat, and reads the answer. Throws only if the server cannot be reached or keeps failing. */
  async ask(request: S3Request): Promise<S3Answer> {
    const answer = await this.#askThroughOutage(request);
    const region = regionNamedBy(answer);
    if (region === undefined || region === this.#region) return answer;
    // restic finds the region by itself, so the target need not name it.
    this.#region = region;
    this.#origin = this.#origin.replace(/(?<=\/\/)s3\.(?:[\w-]+\.)?(?=amazonaws\.com$)/, `s3.${region}.`);
    return this.#askThroughOutage(request);
  }

  /** Sends a request once. The caller must read the response's body to the end, or destroy it. */
  async send({ method, file, query = {}, headers = {}, body }: S3Request): Promise<HttpResponse> {
    const key = file === undefined ? [] : (this.prefix + file).split('/');
    const path = [this.#name, ...key].map(encodeURIComponent).join('/');
    const search = Object.entries(query).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    const { accessKeyId, secretAccessKey } = this.#target;
    const signed = await new AwsV4Signer({
      method,
      url: `${this.#origin}/${path}${search.length === 0 ? '' : '?'}${search.join('&')}`,
      headers: {
        ...headers,
        'x-amz-content-sha256': hash('sha256', body ?? ''),
        ...(body !== undefined && { 'content-md5': hash('md5', body, 'base64') }),
      },
      accessKeyId,
      secretAccessKey,
      service: 's3',
      region: this.#region,
    }).sign();
    return this.#transport.send({
      method,
      url: signed.url,
      headers: Object.fromEntries(signed.headers),
      ...(body !== undefined && { body: Buffer.from(body) }),
      followsRedirects: false,
      signal: this.#signal,
    });
  }

  async #askThroughOutage(request: S3Request): Promise<S3Answer> {
    const attempt = async (): Promise<S3Answer> => {
      const { status, headers, body } = await this.send(request);
      const text = (await readBody(body, answerBytesMax)).toString();
      const error = status < 300 ? '' : (/<Code>([\w.]{1,64})<\/Code>/.exec(text)?.[1] ?? `HTTP ${status}`);
      if (isTransientStatus(status) && status !== 501) throw new TransientError(error);
      return { status, headers, text, error };
    };
    return retryOutage({ signal: this.#signal }, attempt).catch((error: unknown) => {
      this.#signal.throwIfAborted();
      throw new AppError('unavailable', `a request to ${this.#origin} failed: ${describeCause(error)}`, error);
    });
  }
}

/** The bucket's region, if the server has rejected a request because it was meant for another one. */
function regionNamedBy({ status, headers, text }: S3Answer): string | undefined {
  if (![301, 307, 400].includes(status)) return undefined;
  const region = /<Region>([^<]*)<\/Region>/.exec(text)?.[1] ?? headers['x-amz-bucket-region'];
  return typeof region === 'string' && /^[\w-]+$/.test(region) ? region : undefined;
}
