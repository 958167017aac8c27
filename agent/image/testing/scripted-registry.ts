import { createServer } from 'node:http';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { digestOf } from '../../host/index.ts';
import type { TestImage } from './images.ts';

/** Answers a request itself and says so by `true`, or leaves it to the registry. */
export type Script = (request: IncomingMessage, response: ServerResponse) => boolean | Promise<boolean>;

/** A registry that misbehaves as a test tells it to, which a real one would never do. Serves every image under any name. */
export interface ScriptedRegistry {
  readonly host: string;
  /** Paths of all requests, oldest first. */
  readonly requests: string[];
  add(tag: string, image: TestImage): void;
  stop(): Promise<void>;
}

export async function startScriptedRegistry(script: Script = () => false): Promise<ScriptedRegistry> {
  const manifests = new Map<string, Buffer>();
  const blobs = new Map<string, Buffer>();
  const requests: string[] = [];
  const answer = (request: IncomingMessage, response: ServerResponse): void => {
    const [kind = '', name = ''] = (request.url ?? '').split('/').slice(-2);
    if (request.url === '/v2/') return void response.end('{}');
    const data = kind === 'manifests' ? manifests.get(name) : blobs.get(name);
    if (data === undefined) {
      response.writeHead(404).end('{"errors":[{"code":"MANIFEST_UNKNOWN","message":"manifest unknown"}]}');
      return;
    }
    sendRange(request, response, data);
  };
  const server = createServer((request, response) => {
    requests.push(`${request.method} ${request.url}`);
    void Promise.resolve(script(request, response)).then((done) => {
      if (!done) answer(request, response);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  return {
    host: `127.0.0.1:${port}`,
    requests,
    add: (tag, image) => {
      manifests.set(tag, image.manifest);
      manifests.set(digestOf(image.manifest), image.manifest);
      for (const [digest, data] of image.blobs) blobs.set(digest, data);
    },
    stop: async () => {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

export function sendRange(request: IncomingMessage, response: ServerResponse, data: Buffer): void {
  const start = Number(/bytes=(\d+)-/.exec(request.headers.range ?? '')?.[1] ?? 0);
  response.writeHead(start > 0 ? 206 : 200, { 'content-length': data.length - start });
  response.end(data.subarray(start));
}
