import {
  AppError,
  connect,
  NotLeaderError,
  type CallContext,
  type CallOptions,
  type Client,
  type Credentials,
} from '../../proto/rpc/index.ts';
import { actorHeader } from '../../proto/rpc/actor.ts';
import type { RaftNode } from '../raft/index.ts';
import { actorOf } from './access.ts';

/** Marks a call that another manager has passed on, so that two managers who take each other for the leader do not go on forever. */
const forwardedKey = 'ts-forwarded';

type Forwarded = 'Control' | 'StateEncryption' | 'CertificateAuthority';

interface Connection {
  readonly address: string;
  readonly credentials: Credentials;
  readonly clients: Map<Forwarded, Client<Forwarded>>;
  /** Ends the calls that are on their way. */
  readonly closing: AbortController;
}

/** Connections to whoever leads, made anew when the leader or our certificate changes. */
export class LeaderClient {
  readonly #raft: Pick<RaftNode, 'status' | 'onLeaderChange'>;
  readonly #credentials: () => Credentials;
  readonly #unsubscribe: () => void;
  #open: Connection | undefined;

  constructor(raft: Pick<RaftNode, 'status' | 'onLeaderChange'>, credentials: () => Credentials) {
    this.#raft = raft;
    this.#credentials = credentials;
    // A host without power answers nothing, not even a refusal: its callers would wait for minutes while another one leads.
    this.#unsubscribe = raft.onLeaderChange(({ leader }) => {
      if (leader === undefined || leader.address === this.#open?.address) return;
      this.#open?.closing.abort(
        new AppError(
          'unavailable',
          'the leader changed and the request may or may not have been applied; check before retrying',
        ),
      );
      this.#disconnect();
    });
  }

  /** This manager must answer by itself. */
  get isLeading(): boolean {
    return this.#raft.status().leading;
  }

  /**
   * The leader's service, for passing on one call: it ends with its caller, or with the lead. Throws `NotLeaderError`
   * when nobody leads, or when the call was passed on already; `failedPrecondition` on a manager that was removed.
   */
  to<Name extends Forwarded>(service: Name, context: CallContext): Client<Name> {
    const { leader, raftId, refusal } = this.#raft.status();
    if (leader === undefined && refusal !== undefined) {
      throw new AppError('failedPrecondition', `this manager is rejected by its peers: ${refusal}`);
    }
    if (leader === undefined || leader.raftId === raftId || context.metadata.get(forwardedKey).length > 0) {
      throw new NotLeaderError('the managers have no leader at the moment; try again', leader?.address);
    }
    const { clients, credentials, closing } = this.#connection(leader.address);
    const known = clients.get(service) ?? connect<Forwarded>(service, { address: leader.address, credentials });
    clients.set(service, known);
    const signal = AbortSignal.any([context.signal, closing.signal]);
    return withOptions(known as Client<Name>, {
      signal,
      metadata: { [forwardedKey]: '1', ...actorHeader(actorOf(context)) },
    });
  }

  close(): void {
    this.#unsubscribe();
    this.#disconnect();
  }

  #disconnect(): void {
    for (const client of this.#open?.clients.values() ?? []) client.close();
    this.#open = undefined;
  }

  #connection(address: string): Connection {
    const credentials = this.#credentials();
    if (this.#open?.address !== address || this.#open.credentials !== credentials) {
      this.#disconnect();
      this.#open = { address, credentials, clients: new Map(), closing: new AbortController() };
    }
    return this.#open;
  }
}

/** The same client; all its calls get these options, which every method takes last. */
function withOptions<Name extends Forwarded>(client: Client<Name>, options: CallOptions): Client<Name> {
  const methods = Object.entries(client as Record<string, (...args: unknown[]) => unknown>);
  const bound = methods.map(([name, call]) => [name, (...args: unknown[]) => call(...args, options)] as const);
  return Object.fromEntries(bound) as unknown as Client<Name>;
}
