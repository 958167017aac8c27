import type { TunnelFrame, TunnelFrameInput } from '../../../proto/gen/tallship/v1/TunnelFrame.ts';
import { versionOf } from '../../../proto/model/format.ts';
import type { Node } from '../../../proto/model/index.ts';
import { AppError, type Duplex } from '../../../proto/rpc/index.ts';
import { deniedToReadOnly, readOnlyHeader } from '../../../proto/rpc/read-only.ts';
import { readableTarget } from '../../legacy/readable-paths.ts';

type Frames = Duplex<TunnelFrame, TunnelFrameInput>;

const headBytesMax = 64 * 1024;

/** Limits a tunnel to one GET request, which the agent checks against its route's role. `resolve` finds the target node. */
export async function readOnlyTunnel(client: Frames, resolve?: (reference: string) => Node): Promise<Frames> {
  const frames = client[Symbol.asyncIterator]();
  const next = async (): Promise<TunnelFrame | undefined> => (await frames.next()).value;
  const target = (await next())?.target;
  if (target === undefined) throw new AppError('invalid', 'the first frame of a tunnel must specify its target');
  if (target.address !== '') throw deniedToReadOnly('connect to the ports of tasks');
  const head = await readHead(next);
  const node = resolve?.(target.node);
  const data = Buffer.from(readOnlyRequest(head, node !== undefined && versionOf(node) >= 3));
  const empty = { data: Buffer.alloc(0), end: false, error: '' };
  return {
    write: (frame) => client.write(frame),
    async *[Symbol.asyncIterator]() {
      yield { ...empty, target: { ...target, node: node?.id ?? target.node } };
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
export function readOnlyRequest(head: string, enforcesRoles = false): string {
  const [, method, target] = /^([A-Z]+) (\/[!-~]*) HTTP\/1\.[01]\r\n/.exec(head) ?? [];
  if (target === undefined) throw new AppError('invalid', 'malformed HTTP request');
  const url = new URL(`http://tallship${target}`);
  if (method !== 'GET') throw deniedToReadOnly(`${method} ${url.pathname.replace(/^\/v[\d.]+(?=\/)/, '')}`);
  const [path, role] = enforcesRoles
    ? [url.pathname + url.search, `${readOnlyHeader}: 1\r\n`]
    : [readableTarget(url), ''];
  const login = /\r\n(x-registry-auth: [\w+/=-]+\r\n)/i.exec(head)?.[1] ?? '';
  return `GET ${path} HTTP/1.1\r\nHost: tallship\r\nConnection: close\r\n${role}${login}\r\n`;
}
