import { join } from 'node:path';
import type { Cipher } from '../../../proto/base/cipher.ts';
import { AppError, type Implementation } from '../../../proto/rpc/index.ts';
import type { Message, Snapshot } from '../core/index.ts';
import type { MemberTransport, TransportHooks } from '../ports.ts';
import type { Roster } from '../roster.ts';
import type { RaftPeer } from '../types.ts';
import { PeerAuthorizer, type AdmitsUnknown } from './peer-authorizer.ts';
import { Network, type NetworkOptions } from './network.ts';
import { Refusals } from './refusals.ts';
import { createService } from './service.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';

export type { Self } from './peer-authorizer.ts';

export interface TransportOptions extends NetworkOptions, TransportHooks {
  readonly directory: string;
  readonly cipher?: Cipher | undefined;
  readonly admitsUnknown: AdmitsUnknown;
  readonly receivedPath: (snapshot: Snapshot) => string;
}

/** All that passes between this member and the others. */
export class Transport implements MemberTransport {
  readonly service: Implementation<'RaftTransport'>;
  readonly #network: Network;
  readonly #receiver: SnapshotReceiver;
  readonly #stopped = new AbortController();
  /** Open streams by the member that sends. */
  readonly #streams = new Map<number, number>();

  constructor(options: TransportOptions) {
    const { self, roster } = options;
    this.#network = new Network(options);
    this.#receiver = new SnapshotReceiver(join(options.directory, 'incoming-snapshot'), options.cipher);
    const gate = new PeerAuthorizer(self, roster, options.admitsUnknown);
    const refusals = new Refusals(options.log, options.metrics.refusals);
    this.service = createService({
      ...options,
      gate,
      refusals,
      receiver: this.#receiver,
      signal: this.#stopped.signal,
      onStreamOpened: (peer) => {
        this.#network.noteAddress(peer);
        this.#streams.set(peer.raftId, this.#countStreams(peer.raftId) + 1);
      },
      onStreamLost: (raftId) => {
        this.#streams.set(raftId, this.#countStreams(raftId) - 1);
        // One that was replaced by a newer one says nothing about the member.
        if (this.#countStreams(raftId) === 0) options.onStreamLost(raftId);
      },
      join: joinHandler(options, gate, refusals),
    });
  }

  #countStreams(raftId: number): number {
    return this.#streams.get(raftId) ?? 0;
  }

  send(message: Message): void {
    this.#network.send(message);
  }

  flush(): void {
    this.#network.flush();
  }

  greet(): void {
    this.#network.greet();
  }

  find(raftId: number): RaftPeer | undefined {
    return this.#network.find(raftId);
  }

  noteHeard(raftId: number): void {
    this.#network.noteHeard(raftId);
  }

  noteRoster(roster: Roster): void {
    this.#network.forgetRemoved(roster);
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    this.#network.stop();
    await this.#receiver.clear();
  }
}

/** A node asks to become a member: it learns who it is and who the others are. */
function joinHandler(
  { self, roster, add }: TransportOptions,
  gate: PeerAuthorizer,
  refusals: Refusals,
): Implementation<'RaftTransport'>['Join'] {
  return async ({ address }, { peer, signal, address: caller }) => {
    const refusal = gate.findStranger(peer);
    if (refusal !== undefined || typeof peer !== 'object') {
      const name = typeof peer === 'object' ? peer.nodeId : caller;
      throw new AppError('forbidden', refusals.refuse(name, refusal ?? 'notAManager'));
    }
    if (!/^.+:\d+$/.test(address)) throw new AppError('invalid', `invalid address "${address}": expected host:port`);
    const raftId = await add({ nodeId: peer.nodeId, address }, signal);
    return { raftId, epoch: self.epoch, members: [...roster().members.values()] };
  };
}
