import { once } from 'node:events';
import type { AddressInfo, Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { directProtocol, splitAddress } from './direct.ts';
import { secureContextOf, type Credentials } from './identity.ts';

/** The port on which a server takes TLS connections, for gRPC and for direct calls. */
export class TlsListener {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  constructor(credentials: Credentials) {
    this.#server = createServer({
      ...secureContextOf(credentials),
      // Peers without a valid certificate are let in as nobody: they may only ask for one.
      requestCert: true,
      rejectUnauthorized: false,
      ALPNProtocols: ['h2', directProtocol],
    });
    this.#server.on('connection', (socket) => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    });
  }

  /** Shows these from the next connection on; open ones stay. */
  renew(credentials: Credentials): void {
    this.#server.setSecureContext(secureContextOf(credentials));
  }

  /** Gives the port; rejects when the address is taken. */
  async listen(address: string, onConnection: (socket: TLSSocket) => void): Promise<number> {
    this.#server.on('secureConnection', onConnection);
    await once(this.#server.listen(splitAddress(address)), 'listening');
    return (this.#server.address() as AddressInfo).port;
  }

  /** Takes no more connections; resolves when the last one has gone. */
  async close(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
  }

  cutOff(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}
