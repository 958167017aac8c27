/**
 * Lets restic read a repository as it was at an earlier time, and writes nothing to the bucket. `rclone serve restic --s3-version-at` does
 * the same, but a restore would then depend on a program that hosts lack, and that is too old for this flag on Ubuntu 22.04.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { posix } from 'node:path';
import { pipeline } from 'node:stream/promises';
import type { S3Target } from '../../../proto/gen/tallship/v1/S3Target.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { openRestPort, type RestPort } from '../rest-port.ts';
import { Bucket } from './bucket.ts';
import { filesAt, historyError, listVersions, type FileVersion } from './versions.ts';

const route = /^\/(?:config|(data|index|keys|locks|snapshots)\/([\da-f]{64})?)$/;

export async function openPastRepository(target: S3Target, asOfMs: number, signal: AbortSignal): Promise<RestPort> {
  const closed = new AbortController();
  const bucket = new Bucket(target, AbortSignal.any([signal, closed.signal]));
  const close = (): void => {
    closed.abort();
    bucket[Symbol.dispose]();
  };
  const repository = new PastRepository(bucket, asOfMs);
  try {
    await repository.requireAccess();
    return await openRestPort((request, response) => {
      repository.respond(request, response).catch((error: unknown) => {
        // Put the reason in the status line, because restic prints that but not the body.
        if (response.headersSent) response.destroy();
        else response.writeHead(502, toAppError(error).message.replaceAll(/[^ -~]/g, ' ')).end();
      });
    }, close);
  } catch (error) {
    close();
    throw error;
  }
}

class PastRepository {
  readonly #bucket: Bucket;
  readonly #asOfMs: number;
  /** The files by the start of their paths. A directory is listed when restic first needs it, so that small steps stay cheap. */
  readonly #listings = new Map<string, Promise<Map<string, FileVersion>>>();

  constructor(bucket: Bucket, asOfMs: number) {
    this.#bucket = bucket;
    this.#asOfMs = asOfMs;
  }

  /** Throws if the key may not list or read versions. restic would retry such a failure, and then report it less clearly. */
  async requireAccess(): Promise<void> {
    const config = (await this.#list('config')).get('config');
    if (config === undefined) return;
    const { error } = await this.#bucket.ask({ method: 'GET', file: 'config', query: { versionId: config.versionId } });
    if (error !== '') throw historyError('read', error);
  }

  /** Answers a request of restic's REST protocol, version 2. */
  async respond({ method, url = '', headers }: IncomingMessage, response: ServerResponse): Promise<void> {
    const [match, type, id] = route.exec(url) ?? [];
    if (method !== 'GET' && method !== 'HEAD') return void response.writeHead(403).end();
    if (match === undefined) return void response.writeHead(404).end();
    if (type !== undefined && id === undefined) {
      const files = [...(await this.#list(`${type}/`)).values()]
        .map(({ file, bytes }) => ({ name: posix.basename(file), size: bytes }))
        .filter(({ name }) => /^[\da-f]{64}$/.test(name));
      const contentType = 'application/vnd.x.restic.rest.v2';
      return void response.writeHead(200, { 'content-type': contentType }).end(JSON.stringify(files));
    }
    const start = id === undefined ? 'config' : type === 'data' ? `data/${id.slice(0, 2)}/` : `${type}/`;
    const version = (await this.#list(start)).get(start + (id ?? ''));
    if (version === undefined) response.writeHead(404).end();
    else if (method === 'HEAD') response.writeHead(200, { 'content-length': version.bytes }).end();
    else await this.#send(version, headers.range, response);
  }

  async #send({ file, versionId }: FileVersion, range: string | undefined, response: ServerResponse): Promise<void> {
    const request = { file, query: { versionId }, headers: range === undefined ? {} : { range } };
    const { status, headers, body } = await this.#bucket.send({ method: 'GET', ...request });
    const length = headers['content-length'];
    await pipeline(body, response.writeHead(status, length === undefined ? {} : { 'content-length': length }));
  }

  #list(start: string): Promise<Map<string, FileVersion>> {
    const known = this.#listings.get(start);
    if (known !== undefined) return known;
    const listing = filesAt(listVersions(this.#bucket, start), this.#asOfMs);
    this.#listings.set(start, listing);
    // Forget a failure, so that restic's retry asks the server again.
    listing.catch(() => this.#listings.delete(start));
    return listing;
  }
}
