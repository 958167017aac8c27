import type { RaftBatch } from '../../../proto/gen/tallship/v1/RaftBatch.ts';
import type { RaftSnapshotChunk } from '../../../proto/gen/tallship/v1/RaftSnapshotChunk.ts';
import type { RaftStreamEnd } from '../../../proto/gen/tallship/v1/RaftStreamEnd.ts';
import { AppError, type CallContext, type Implementation } from '../../../proto/rpc/index.ts';
import { decodeMessage } from '../codec.ts';
import type { Message, PeerMessageType, Snapshot } from '../core/index.ts';
import type { TransportHooks } from '../ports.ts';
import { decodeContent, type SnapshotContent } from '../snapshots/snapshot-file.ts';
import type { RaftPeer } from '../types.ts';
import type { PeerAuthorizer } from './peer-authorizer.ts';
import { Reader } from './reader.ts';
import { refusalOf, type Refusal, type Refusals } from './refusals.ts';
import type { SnapshotReceiver } from './snapshot-receiver.ts';

export interface ServiceOptions extends Pick<
  TransportHooks,
  'step' | 'onBatchEnd' | 'hasCommitted' | 'onStreamLost' | 'onGreeting' | 'describeHistory'
> {
  readonly authorizer: PeerAuthorizer;
  readonly refusals: Refusals;
  readonly receiver: SnapshotReceiver;
  /** Aborted when the member stops. */
  readonly signal: AbortSignal;
  /** Returns the path at which a completely received snapshot is stored before its message is passed to `step`. */
  readonly receivedPath: (snapshot: Snapshot) => string;
  readonly onStreamOpened: (peer: RaftPeer) => void;
  readonly join: Implementation<'RaftTransport'>['Join'];
}

/**
 * The largest Raft message that is accepted. An append contains at most one entry that exceeds the usual batch size, so it stays below this
 * limit.
 */
const messageBytesMax = 12 * 1024 * 1024;

/**
 * The message types that are rejected on the message stream. Only the leader proposes entries and transfers leadership, and snapshots have
 * their own RPC.
 */
const unexpectedTypes: ReadonlySet<Message['type']> = new Set<PeerMessageType>([
  'propose',
  'transferLeader',
  'snapshot',
]);

const normalEnd: RaftStreamEnd = { reason: '', offset: 0 };

/**
 * Creates the receiving side of the `RaftTransport` service. Invalid input from a peer never causes an exception in the Raft core and never
 * changes its state.
 */
export function createService(options: ServiceOptions): Implementation<'RaftTransport'> {
  return {
    Stream: (batches, context) => receiveStream(options, batches, context),
    SendSnapshot: (chunks, context) => receiveSnapshot(options, chunks, context),
    Join: options.join,
    async GetHistory({ raftId }, context) {
      const refusal = options.authorizer.findStranger(context.peer);
      if (refusal !== undefined) throw new AppError('forbidden', refuse(options, context, refusal).reason);
      return options.describeHistory(raftId);
    },
  };
}

function nameOf({ peer, address }: CallContext): string {
  return typeof peer === 'object' ? peer.nodeId : address;
}

function refuse({ refusals }: ServiceOptions, context: CallContext, kind: Refusal): RaftStreamEnd {
  return { reason: refusals.refuse(nameOf(context), kind), offset: 0 };
}

async function receiveStream(
  options: ServiceOptions,
  batches: AsyncIterable<RaftBatch>,
  context: CallContext,
): Promise<RaftStreamEnd> {
  const { authorizer } = options;
  const signal = AbortSignal.any([options.signal, context.signal]);
  const reader = new Reader(batches, signal);
  const first = await reader.next();
  if (first === undefined) return normalEnd;
  const { sender } = first;
  const nodeId = typeof context.peer === 'object' ? context.peer.nodeId : '';
  const foreign = authorizer.findStranger(context.peer) ?? authorizer.findForeign(first);
  if ((foreign === undefined || foreign === 'newerEpoch') && sender !== undefined)
    options.onGreeting({ ...sender, nodeId }, first.epoch);
  const refusal = foreign ?? (sender === undefined ? 'malformed' : authorizer.findImpostor(nodeId, sender.raftId));
  if (refusal !== undefined || sender === undefined) return refuse(options, context, refusal ?? 'malformed');
  options.onStreamOpened({ ...sender, nodeId });
  try {
    return await receiveBatches(options, first, reader, sender.raftId, context);
  } finally {
    if (!options.signal.aborted) options.onStreamLost(sender.raftId);
  }
}

async function receiveBatches(
  options: ServiceOptions,
  first: RaftBatch,
  reader: Reader<RaftBatch>,
  raftId: number,
  context: CallContext,
): Promise<RaftStreamEnd> {
  for (let batch: RaftBatch | undefined = first; batch !== undefined;) {
    // Authorize the sender again for each batch, because it may be removed from the cluster while the stream is open.
    const refusal = options.authorizer.findImpostor(nameOf(context), raftId);
    if (refusal !== undefined) return refuse(options, context, refusal);
    for (const bytes of batch.messages) takeMessage(options, bytes, raftId, context);
    options.onBatchEnd();
    batch = await reader.next();
  }
  return normalEnd;
}

function takeMessage(options: ServiceOptions, bytes: Buffer, raftId: number, context: CallContext): void {
  const result = bytes.length > messageBytesMax ? 'oversized' : takeDecoded(options, decodeMessage(bytes), raftId);
  if (result !== undefined) refuse(options, context, result);
}

function takeDecoded(options: ServiceOptions, message: Message | undefined, raftId: number): Refusal | undefined {
  if (message === undefined) return 'malformed';
  if (message.from !== raftId) return 'foreignId';
  if (unexpectedTypes.has(message.type)) return 'unexpectedType';
  return refusalOf(options.step(message));
}

async function receiveSnapshot(
  options: ServiceOptions,
  chunks: AsyncIterable<RaftSnapshotChunk>,
  context: CallContext,
): Promise<RaftStreamEnd> {
  const { authorizer } = options;
  const signal = AbortSignal.any([options.signal, context.signal]);
  const reader = new Reader(chunks, signal);
  const first = await reader.next();
  if (first === undefined) return normalEnd;
  const refusal = authorizer.findStranger(context.peer) ?? authorizer.findForeign(first);
  if (refusal !== undefined) return refuse(options, context, refusal);
  const message = decodeMessage(first.message);
  const content = message?.snapshot && decodeContent(message.snapshot.data);
  if (message?.snapshot === undefined || content === undefined) return refuse(options, context, 'malformed');
  const impostor = authorizer.findImpostor(nameOf(context), message.from);
  if (impostor !== undefined) return refuse(options, context, impostor);
  return takeSnapshot(options, message, content, first.offset, reader, context);
}

async function takeSnapshot(
  options: ServiceOptions,
  message: Message,
  content: SnapshotContent,
  offset: number,
  chunks: Reader<RaftSnapshotChunk>,
  context: CallContext,
): Promise<RaftStreamEnd> {
  const { snapshot } = message;
  if (snapshot === undefined) throw new AppError('internal', 'snapshot message has no snapshot');
  // Skip the download if the snapshot's index is already committed here. Passing the message to the core is then enough to inform the
  // leader.
  if (!options.hasCommitted(snapshot.metadata.index)) {
    const target = options.receivedPath(snapshot);
    const end = await options.receiver.receive(snapshot, content, offset, chunks, target);
    if (end.reason !== '') return end;
  }
  const result = refusalOf(options.step(message));
  options.onBatchEnd();
  return result === undefined ? normalEnd : refuse(options, context, result);
}
