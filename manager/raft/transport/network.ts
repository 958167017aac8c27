import type { Log } from '../../../proto/base/index.ts';
import { AppError, connect, toAppError, type Client, type Credentials } from '../../../proto/rpc/index.ts';
import type { Message } from '../core/index.ts';
import type { RaftMetrics } from '../metrics.ts';
import type { HistoryAnswer, TransportHooks } from '../ports.ts';
import type { Roster } from '../membership/roster.ts';
import type { SnapshotFile } from '../snapshots/snapshot-file.ts';
import type { RaftClock, RaftPeer } from '../types.ts';
import type { Self } from './peer-authorizer.ts';
import { Link } from './link.ts';
import { sendSnapshot } from './snapshot-sender.ts';

export interface NetworkOptions extends Pick<
  TransportHooks,
  'roster' | 'countedMs' | 'onLost' | 'onRefused' | 'onSnapshotSent' | 'onSnapshotDamaged'
> {
  readonly self: Self;
  readonly credentials: () => Credentials;
  readonly clock: RaftClock;
  readonly log: Log;
  readonly metrics: RaftMetrics;
  readonly silenceMs: () => number;
  /** The file to send for a snapshot message. */
  readonly snapshotFile: () => SnapshotFile | undefined;
}

const historyTimeoutMs = 2000;

/** Holds the outgoing connections to all other Raft members. */
export class Network {
  readonly #options: NetworkOptions;
  readonly #links = new Map<number, Link>();
  /** The addresses that members advertised, which may be newer than those in the log. */
  readonly #advertised = new Map<number, RaftPeer>();
  readonly #stopped = new AbortController();
  protected readonly stopped: AbortSignal = this.#stopped.signal;

  constructor(options: NetworkOptions) {
    this.#options = options;
  }

  send(message: Message): void {
    // Drop messages after the network has stopped. The last disk write can finish that late, and sending its response would leak a
    // connection.
    if (this.#stopped.signal.aborted) return;
    // Drop a read request that is forwarded on behalf of another member, because the receiver would reject it as forged. That member
    // retries the read.
    if (message.from !== this.#options.self.raftId) return;
    if (message.snapshot !== undefined) {
      void this.#sendSnapshot(message);
      return;
    }
    const link = this.#linkTo(message.to);
    if (link === undefined) this.#options.onLost(message.to);
    else link.send(message);
  }

  flush(): void {
    for (const link of this.#links.values()) link.flush();
  }

  greet(): void {
    const { self, roster } = this.#options;
    for (const raftId of roster().members.keys()) if (raftId !== self.raftId) this.#linkTo(raftId)?.greet();
  }

  async askHistory({ raftId, address }: RaftPeer): Promise<HistoryAnswer> {
    const { self, credentials } = this.#options;
    let client: Client<'RaftTransport'> | undefined;
    try {
      client = connect('RaftTransport', { address, credentials: credentials() });
      const history = await client.getHistory(
        { raftId: self.raftId },
        { timeoutMs: historyTimeoutMs, signal: this.stopped },
      );
      // Another member may have this address now.
      return history.raftId === raftId ? history : undefined;
    } catch (error) {
      return toAppError(error).code === 'unsupported' ? 'unsupported' : undefined;
    } finally {
      client?.close();
    }
  }

  async #sendSnapshot(message: Message): Promise<void> {
    const { self, credentials, metrics, log, onSnapshotSent, onSnapshotDamaged } = this.#options;
    const peer = this.find(message.to);
    const source = this.#options.snapshotFile();
    const index = message.snapshot?.metadata.index;
    try {
      if (peer === undefined) throw new Error('unknown peer address');
      if (source === undefined || source.snapshot.metadata.index !== index)
        throw new Error('superseded by a newer snapshot');
      const { signal } = this.#stopped;
      await sendSnapshot({ self, peer, credentials: credentials(), message, source, signal });
      metrics.snapshots.inc({ event: 'sent' });
      onSnapshotSent(message.to, 'finished');
    } catch (error) {
      if (this.#stopped.signal.aborted) return;
      metrics.snapshots.inc({ event: 'failed' });
      log.warn(
        { err: error, peer, index },
        `failed to send the Raft snapshot to manager ${peer?.nodeId ?? message.to}`,
      );
      if (error instanceof AppError && error.code === 'failedPrecondition') onSnapshotDamaged();
      onSnapshotSent(message.to, 'failed');
    }
  }

  find(raftId: number): RaftPeer | undefined {
    if (raftId === this.#options.self.raftId) return this.#options.self;
    return this.#advertised.get(raftId) ?? this.#options.roster().members.get(raftId);
  }

  #linkTo(raftId: number): Link | undefined {
    const known = this.#links.get(raftId);
    const peer = this.find(raftId);
    if (known !== undefined && known.peer.address === peer?.address) return known;
    known?.stop();
    this.#links.delete(raftId);
    if (peer === undefined) return undefined;
    const { metrics, onLost } = this.#options;
    const bytesSent = metrics.bytesSent.labels(peer.nodeId);
    const link = new Link({ ...this.#options, peer, bytesSent, onLost: () => onLost(raftId) });
    this.#links.set(raftId, link);
    return link;
  }

  /** Records the address that a member advertised on its stream. */
  noteAddress(peer: RaftPeer): void {
    this.#advertised.set(peer.raftId, peer);
  }

  noteHeard(raftId: number): void {
    this.#links.get(raftId)?.noteHeard();
  }

  /**
   * Closes the links to removed members. Links to IDs above the roster's highest ID are kept, because such a peer may be a leader whose
   * addition this member has not applied yet.
   */
  noteRoster({ members, highestId }: Roster): void {
    for (const [raftId, link] of this.#links) {
      if (members.has(raftId) || raftId > highestId) continue;
      link.stop();
      this.#links.delete(raftId);
      this.#advertised.delete(raftId);
    }
  }

  closeLinks(): void {
    this.#stopped.abort();
    for (const link of this.#links.values()) link.stop();
  }
}
