import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

export interface Received {
  /** `POST /path` */
  readonly line: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export interface Receiver extends AsyncDisposable {
  readonly url: string;
  readonly received: Received[];
  untilReceived(count: number): Promise<void>;
}

/** A webhook on loopback. A path that ends in a status code gets that response, and `/hang` gets none. */
export async function startReceiver(): Promise<Receiver> {
  const received: Received[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      const { method, url = '', headers } = request;
      received.push({ line: `${method} ${url}`, headers, body });
      server.emit('received');
      const status = Number(/\/(\d{3})$/.exec(url)?.[1] ?? 200);
      if (url !== '/hang')
        response
          .writeHead(status, { location: '/elsewhere' })
          .end(status === 410 ? 'channel_is_archived' : `response to ${url}`);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    received,
    async untilReceived(count) {
      while (received.length < count) await once(server, 'received');
    },
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}
