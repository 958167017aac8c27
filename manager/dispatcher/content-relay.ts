import type { FetchContentRequest } from '../../proto/gen/tallship/v1/FetchContentRequest.ts';
import type { TunnelFrameInput } from '../../proto/gen/tallship/v1/TunnelFrame.ts';
import { contentTunnelPrefix } from '../../proto/model/content.ts';
import { AppError } from '../../proto/rpc/index.ts';
import type { ContentReplicator } from './content-replicator.ts';
import type { Tunnel } from './tunnels.ts';

export interface RelayContext {
  /** The node that is fetching. */
  readonly nodeId: string;
  readonly signal: AbortSignal;
  readonly replicator: ContentReplicator;
  readonly openTunnel: (nodeId: string, address: string) => Promise<Tunnel>;
}

/** Streams blobs from a holder. Both agents dial the leader, which stores nothing. */
export async function* relayContent(
  { digest, blobs, attempt }: FetchContentRequest,
  { nodeId, signal, replicator, openTunnel }: RelayContext,
): AsyncGenerator<TunnelFrameInput> {
  if (!replicator.mayFetch(nodeId, digest)) throw new AppError('forbidden', `no task on this node needs ${digest}`);
  const holders = replicator.holdersOf(digest).filter((id) => id !== nodeId);
  const holder = holders[attempt % holders.length];
  if (holder === undefined) {
    throw new AppError('unavailable', 'no connected node has a copy; start one that has, or deploy the stack again');
  }
  const tunnel = await openTunnel(holder, `${contentTunnelPrefix}${digest}`);
  const close = (): void => tunnel.close();
  signal.addEventListener('abort', close, { once: true });
  try {
    await tunnel.write({ data: Buffer.from(blobs.join('\n')), end: true });
    for await (const { data, end, error } of tunnel) {
      if (error !== '') throw new AppError('unavailable', `node ${holder}: ${error}`);
      if (data.length > 0) yield { data };
      if (end) return;
    }
    throw new AppError('unavailable', `node ${holder} disconnected during the transfer`);
  } finally {
    signal.removeEventListener('abort', close);
    close();
  }
}
