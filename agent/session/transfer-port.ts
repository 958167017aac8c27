import { hash } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import type { Clock, Log } from '../../proto/base/index.ts';
import type { BypassGrant } from '../../proto/gen/tallship/v1/BypassGrant.ts';
import type { LeaseStandby } from '../../proto/gen/tallship/v1/LeaseStandby.ts';
import { transferPort } from '../../proto/model/data/transfer-port.ts';
import { secureContextOf, type Credentials } from '../../proto/rpc/tls/identity.ts';
import {
  isNode,
  keyBytes,
  keyOf,
  readExactly,
  socketBufferBytes,
} from '../../proto/rpc/tunnel/tunnel-bypass-socket.ts';
import type { Side } from '../../proto/rpc/tunnel/tunnel-bypass-socket.ts';
import { withBypass, type BypassHost } from '../../proto/rpc/tunnel/tunnel-bypass.ts';
import { answerRenewal, renewalProtocol, requestRenewal } from './renewal-socket.ts';
import type { DispatcherClient } from './session.ts';

export interface TransferPortOptions {
  readonly credentials: () => Credentials;
  readonly clock: Clock;
  readonly log: Log;
  /** Where to listen. The default is `transferPort` on every address. */
  readonly bind?: { readonly host: string; readonly port: number };
}

interface Expected {
  readonly grant: BypassGrant;
  readonly onSocket: (socket: TLSSocket) => void;
}

/** How long transfers with a peer use the tunnel after a direct connection broke, because the network path may break every connection. */
export const avoidMs = 5 * 60_000;
const admitTimeoutMs = 10_000;
const strangersMax = 64;
/**
 * The size from which a transfer through the leader is logged. A smaller stream may simply have ended before its direct connection was
 * ready.
 */
const noteworthyBytes = 64 << 20;

/**
 * This node's listener for direct connections from other nodes. It listens only while a transfer is waiting for a connection, or while the
 * node renews leases as a standby.
 */
export class TransferPort implements BypassHost {
  readonly clock: Clock;
  readonly port: number;
  readonly #options: TransferPortOptions;
  /** The expected connections, by the hash of their key, so that the timing of a lookup reveals nothing about the secret key. */
  readonly #expected = new Map<string, Expected>();
  /** Connections that have yet to be admitted, by their remote address and port. */
  readonly #strangers = new Map<string, Socket>();
  readonly #avoidedUntilMs = new Map<string, number>();
  #server: Server | undefined;
  #renews: ((ownerId: string) => boolean) | undefined;
  #lastError = '';

  constructor(options: TransferPortOptions) {
    this.#options = options;
    this.clock = options.clock;
    this.port = options.bind?.port ?? transferPort;
  }

  /** Wraps a dispatcher client so that tunnels and downloads connect directly to the other node whenever the leader permits that. */
  wrap(client: DispatcherClient): DispatcherClient {
    return {
      ...client,
      acceptTunnel: (options) => withBypass(client.acceptTunnel(options), this),
      fetchContent: (request, options) => {
        const frames = client.fetchContent(request, options)[Symbol.asyncIterator]();
        const readOnly = { write: async () => undefined, end: () => undefined, cancel: () => undefined };
        const stream = withBypass({ ...readOnly, [Symbol.asyncIterator]: () => frames }, this);
        options?.signal?.addEventListener('abort', () => stream.cancel(), { once: true });
        return stream;
      },
    };
  }

  credentials(): Credentials {
    return this.#options.credentials();
  }

  avoids({ peerId }: BypassGrant): boolean {
    return this.clock.now() < (this.#avoidedUntilMs.get(peerId) ?? -Infinity);
  }

  note(grant: BypassGrant, outcome: 'direct' | 'relayed' | 'broken', bytes: number): void {
    const { log } = this.#options;
    const details = { peer: grant.peerAddress, bytes };
    if (outcome === 'direct') log.debug(details, 'received data directly');
    else if (outcome === 'broken') {
      // Avoid the peer for a while only if it is a node, because all API clients share the empty ID.
      if (grant.peerId !== '') this.#avoidedUntilMs.set(grant.peerId, this.clock.now() + avoidMs);
      log.warn(details, 'a direct transfer was cut off');
    } else if (bytes >= noteworthyBytes && grant.peerId !== '' && !this.avoids(grant))
      log.info(details, `received data through the leader; allow ${this.port}/tcp between nodes`);
  }

  listen(grant: BypassGrant, side: Side, signal: AbortSignal, onSocket: (socket: TLSSocket) => void): void {
    const key = hash('sha256', keyOf(grant, side));
    this.#expected.set(key, { grant, onSocket });
    this.#server ??= this.#open();
    signal.addEventListener('abort', () => this.#forget(key), { once: true });
  }

  serveRenewals(renews: (ownerId: string) => boolean): void {
    this.#renews = renews;
    this.#server ??= this.#open();
  }

  stopRenewals(): void {
    this.#renews = undefined;
    this.#closeIfUnused();
  }

  requestRenewal(standby: LeaseStandby, signal: AbortSignal): Promise<void> {
    return requestRenewal(standby, { port: this.port, credentials: this.credentials(), signal });
  }

  #forget(key: string): void {
    this.#expected.delete(key);
    this.#closeIfUnused();
  }

  #closeIfUnused(): void {
    if (this.#expected.size > 0 || this.#renews !== undefined) return;
    this.#server?.close();
    this.#server = undefined;
    for (const socket of this.#strangers.values()) socket.destroy();
  }

  #open(): Server {
    let credentials = this.credentials();
    const server = createServer({
      ...secureContextOf(credentials),
      ALPNProtocols: [renewalProtocol],
      // Accept connections without a certificate, because API clients have none. `#admit` requires one if the peer is a node.
      requestCert: true,
      rejectUnauthorized: false,
      highWaterMark: socketBufferBytes,
    });
    // A standby's server outlasts the node's certificate. This listener runs before the one that starts the handshake.
    server.prependListener('connection', () => {
      if (isDeepStrictEqual(credentials, this.credentials())) return;
      credentials = this.credentials();
      server.setSecureContext(secureContextOf(credentials));
    });
    server.on('connection', (socket: Socket) => this.#watch(socket));
    server.on('secureConnection', (socket) => {
      socket.on('error', () => undefined);
      if (socket.alpnProtocol === renewalProtocol) answerRenewal(socket, this.#renews ?? (() => false));
      else this.#admit(socket).catch(() => socket.destroy());
    });
    // Only log a failure to listen, because a transfer can still use the peer's port or the tunnel. The next use tries again.
    server.on('error', (err) => {
      if (this.#server === server && !server.listening) this.#server = undefined;
      if (err.message !== this.#lastError) this.#options.log.warn({ err }, 'cannot listen for direct connections');
      this.#lastError = err.message;
    });
    return server.listen(this.#options.bind ?? { port: this.port });
  }

  #watch(socket: Socket): void {
    if (this.#strangers.size >= strangersMax) return void socket.destroy();
    const remote = remoteOf(socket);
    this.#strangers.set(remote, socket);
    const isStranger = (): boolean => this.#strangers.get(remote) === socket;
    const cancel = this.clock.after(admitTimeoutMs, () => isStranger() && socket.destroy());
    socket.once('close', () => {
      cancel();
      if (isStranger()) this.#strangers.delete(remote);
    });
  }

  async #admit(socket: TLSSocket): Promise<void> {
    const expected = this.#expected.get(hash('sha256', await readExactly(socket, keyBytes)));
    if (expected === undefined) return void socket.destroy();
    const { peerId } = expected.grant;
    if (peerId !== '' && !(socket.authorized && isNode(socket.getPeerCertificate().raw, peerId)))
      return void socket.destroy();
    this.#strangers.delete(remoteOf(socket));
    expected.onSocket(socket);
  }
}

function remoteOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
