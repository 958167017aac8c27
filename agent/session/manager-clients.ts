import { connect, type Client, type Credentials } from '../../proto/rpc/index.ts';

/** Keeps a connection to each manager that was asked, until the node's certificate changes. */
export class ManagerClients<Service extends 'Dispatcher' | 'FloatingLeases'> {
  readonly #clients = new Map<string, { client: Client<Service>; certificate: string; root: string }>();
  readonly #service: Service;
  readonly #credentials: () => Credentials;

  constructor(service: Service, credentials: () => Credentials) {
    this.#service = service;
    this.#credentials = credentials;
  }

  of(address: string): Client<Service> {
    const credentials = this.#credentials();
    const { certificate, root } = credentials;
    const known = this.#clients.get(address);
    if (known?.certificate === certificate && known.root === root) return known.client;
    known?.client.close();
    const client = connect(this.#service, { address, credentials });
    this.#clients.set(address, { client, certificate, root });
    return client;
  }

  close(): void {
    for (const { client } of this.#clients.values()) client.close();
    this.#clients.clear();
  }
}
