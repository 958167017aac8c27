import {
  AppError,
  connect,
  NotLeaderError,
  type CallContext,
  type CallOptions,
  type Client,
  type Credentials,
  type ServiceName,
} from '../../proto/rpc/index.ts';
import { actorHeader } from '../../proto/rpc/rights/actor.ts';
import type { RaftNode } from '../raft/index.ts';
import { actorOf } from './rights/require-operator.ts';
import { describeLeaderless } from './cluster/leaderless.ts';

/** Marks a forwarded call, so that it cannot loop between two managers that each believe the other is the leader. */
const forwardedKey = 'ts-forwarded';

/** The metadata key for the fingerprint of the client credential with which a forwarded call was made. */
export const credentialKey = 'ts-credential';

/** Whether a follower forwarded this call. The peer must be a manager, because a client could set the header too. */
export function isForwardedCall({ peer, metadata }: CallContext): boolean {
  return typeof peer === 'object' && peer.role === 'manager' && metadata.get(forwardedKey).length > 0;
}

interface Connection {
  readonly address: string;
  readonly credentials: Credentials;
  readonly clients: Map<string, { close(): void }>;
  /** Aborts the calls that are in flight on this connection. */
  readonly closing: AbortController;
}

/** Connections to the leader, which are reopened when the leader or this manager's certificate changes. */
export class LeaderClient {
  readonly #raft: Pick<RaftNode, 'status' | 'onLeaderChange'>;
  readonly #credentials: () => Credentials;
  readonly #unsubscribe: () => void;
  #connection: Connection | undefined;
  #steppedAside = new AbortController();

  constructor(raft: Pick<RaftNode, 'status' | 'onLeaderChange'>, credentials: () => Credentials) {
    this.#raft = raft;
    this.#credentials = credentials;
    // Abort the calls in flight when the leader changes. A powered-off leader sends no TCP reset, so they would hang for minutes after the
    // election.
    this.#unsubscribe = raft.onLeaderChange(({ leading, leader }) => {
      if (!leading && raft.status().cannotWrite === true) {
        this.#steppedAside.abort(new NotLeaderError('this manager cannot write to its disk', leader?.address));
        this.#steppedAside = new AbortController();
      }
      if (leader === undefined || leader.address === this.#connection?.address) return;
      this.#connection?.closing.abort(
        new AppError(
          'unavailable',
          'the leader changed and the request may or may not have been applied; check before retrying',
        ),
      );
      this.#disconnect();
    });
  }

  /** Whether this manager is the leader, and so must answer calls itself instead of forwarding them. */
  get isLeading(): boolean {
    return this.#raft.status().leading;
  }

  /** Aborts when this manager next loses its leadership while it cannot write, after which its store sees no more changes. */
  get steppedAside(): AbortSignal {
    return this.#steppedAside.signal;
  }

  /**
   * A client for forwarding one call, which is aborted when its caller or the leader goes away. Throws `NotLeaderError` if there is no
   * leader or the call was already forwarded, and `failedPrecondition` on a removed manager.
   */
  to<Name extends ServiceName>(service: Name, context: CallContext, isDirect = false): Client<Name> {
    const { leader, raftId, refusal } = this.#raft.status();
    if (leader === undefined && refusal !== undefined) {
      throw new AppError('failedPrecondition', `this manager is rejected by its peers: ${refusal}`);
    }
    if (leader === undefined || leader.raftId === raftId || context.metadata.get(forwardedKey).length > 0) {
      throw new NotLeaderError(describeLeaderless(this.#raft.status()), leader?.address);
    }
    const { clients, credentials, closing } = this.#connect(leader.address);
    const key = `${service} ${isDirect}`;
    const known = clients.get(key) ?? connect(service, { address: leader.address, credentials, isDirect });
    clients.set(key, known);
    const signal = AbortSignal.any([context.signal, closing.signal]);
    const caller = context.credential && { [credentialKey]: context.credential.fingerprint };
    return withOptions(known as Client<Name>, {
      signal,
      onWarning: context.warn,
      metadata: { [forwardedKey]: '1', ...actorHeader(actorOf(context)), ...caller },
    });
  }

  close(): void {
    this.#unsubscribe();
    this.#disconnect();
  }

  #disconnect(): void {
    for (const client of this.#connection?.clients.values() ?? []) client.close();
    this.#connection = undefined;
  }

  #connect(address: string): Connection {
    const credentials = this.#credentials();
    if (this.#connection?.address !== address || this.#connection.credentials !== credentials) {
      this.#disconnect();
      this.#connection = { address, credentials, clients: new Map(), closing: new AbortController() };
    }
    return this.#connection;
  }
}

/** Appends `options` to the arguments of every call. */
function withOptions<Name extends ServiceName>(client: Client<Name>, options: CallOptions): Client<Name> {
  const methods = Object.entries(client as Record<string, (...args: unknown[]) => unknown>);
  const bound = methods.map(([name, call]) => [name, (...args: unknown[]) => call(...args, options)] as const);
  return Object.fromEntries(bound) as unknown as Client<Name>;
}
