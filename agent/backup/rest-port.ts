import { randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';

/** A loopback port on which this process answers restic's REST protocol, for the length of one step. */
export interface RestPort {
  /** The URL for restic's REST backend, including the password. */
  readonly url: string;
  readonly password: string;
  readonly close: () => Promise<void>;
}

/** Passes to `respond` only the requests that have the port's random password, because every user of the host can connect. */
export async function openRestPort(respond: RequestListener, onClose: () => void): Promise<RestPort> {
  const password = randomBytes(24).toString('hex');
  const expected = Buffer.from(`Basic ${Buffer.from(`restic:${password}`).toString('base64')}`);
  const server = createServer({ requestTimeout: 0 }, (request, response) => {
    const given = Buffer.from(request.headers.authorization ?? '');
    if (given.length !== expected.length || !timingSafeEqual(given, expected)) response.writeHead(401).end();
    else respond(request, response);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const close = async (): Promise<void> => {
    server.close().closeAllConnections();
    onClose();
  };
  return { url: `http://restic:${password}@127.0.0.1:${(server.address() as AddressInfo).port}/`, password, close };
}
