import { once } from 'node:events';
import { createServer } from 'node:net';

/** Linux gives ports from 32768 on to outgoing connections: none of those stays free for whoever wants to listen on it later. */
const ports = { first: 20_000, count: 12_000 };
/** A port stays free until its host starts, so random choices could return the same one twice. */
let next = Math.floor(Math.random() * ports.count);

/** An address on this machine where nobody listens, and where a process can listen again after it was killed. */
export async function freeAddress(): Promise<string> {
  for (;;) {
    const port = ports.first + (next++ % ports.count);
    const server = createServer();
    try {
      await once(server.listen(port, '127.0.0.1'), 'listening');
    } catch {
      continue;
    }
    await once(server.close(), 'close');
    return `127.0.0.1:${port}`;
  }
}
