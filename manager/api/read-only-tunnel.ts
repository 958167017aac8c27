import type { TunnelFrame, TunnelFrameInput } from '../../proto/gen/tallship/v1/TunnelFrame.ts';
import { AppError, type Duplex } from '../../proto/rpc/index.ts';

type Frames = Duplex<TunnelFrame, TunnelFrameInput>;

const headBytesMax = 64 * 1024;

/**
 * Engine API paths that reveal no files, tokens or keys. GET alone is not enough: `/swarm` has the join tokens, `archive`,
 * `export` and `get` return files, `attach/ws` accepts input, and `top` runs ps on the host with the client's arguments.
 */
const readablePaths = [
  /^\/(_ping|version|info|events|metrics|system\/df)$/,
  /^\/(containers|images)\/json$/,
  /^\/containers\/[^/]+\/(json|logs|stats)$/,
  /^\/(images|distribution)\/.+\/json$/,
  /^\/(networks|volumes|nodes|services|tasks|secrets|configs)(\/[^/]*)?$/,
  /^\/(services|tasks)\/[^/]+\/logs$/,
  /^\/tallship\/network$/,
  /^\/content\/host$/,
];

/** Limits a tunnel to one readable Engine API request. Throws `forbidden` before anything reaches a node. */
export async function readOnlyTunnel(client: Frames): Promise<Frames> {
  const frames = client[Symbol.asyncIterator]();
  const next = async (): Promise<TunnelFrame | undefined> => (await frames.next()).value;
  const target = (await next())?.target;
  if (target === undefined) throw new AppError('invalid', 'the first frame of a tunnel must specify its target');
  if (target.address !== '') throw denied('connect to the ports of tasks');
  const data = Buffer.from(readOnlyRequest(await readHead(next)));
  const empty = { data: Buffer.alloc(0), end: false, error: '' };
  return {
    write: (frame) => client.write(frame),
    async *[Symbol.asyncIterator]() {
      yield { ...empty, target };
      yield { ...empty, data };
      // A body or a second request is dropped.
      let frame = await next();
      while (frame?.end === false) frame = await next();
      yield { ...empty, end: true };
    },
  };
}

async function readHead(next: () => Promise<TunnelFrame | undefined>): Promise<string> {
  let head = '';
  while (!head.includes('\r\n\r\n')) {
    const frame = head.length > headBytesMax ? undefined : await next();
    if (frame === undefined) throw new AppError('invalid', 'the HTTP request header is incomplete or too large');
    head += Buffer.from(frame.data.subarray(0, headBytesMax)).toString('latin1');
  }
  return head;
}

/** Builds a new request from the parts that were checked, so that the agent cannot parse it differently. */
export function readOnlyRequest(head: string): string {
  const [, method, target] = /^([A-Z]+) (\/[!-~]*) HTTP\/1\.[01]\r\n/.exec(head) ?? [];
  if (target === undefined) throw new AppError('invalid', 'malformed HTTP request');
  const { pathname, search } = new URL(`http://tallship${target}`);
  const path = pathname.replace(/^\/v\d+\.\d+(?=\/)/, '');
  if (method !== 'GET' || !readablePaths.some((pattern) => pattern.test(path))) throw denied(`${method} ${path}`);
  // With the client's query, this route would tell which files exist on the host.
  const query = path === '/content/host' ? '' : search;
  const login = /\r\n(x-registry-auth: [\w+/=-]+\r\n)/i.exec(head)?.[1] ?? '';
  return `GET ${pathname}${query} HTTP/1.1\r\nHost: tallship\r\nConnection: close\r\n${login}\r\n`;
}

function denied(action: string): AppError {
  return new AppError('forbidden', `permission denied: a read-only credential cannot ${action}`);
}
