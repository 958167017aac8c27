import { connect } from 'node:net';

/** Managers listen here; elsewhere a host refuses, and that is an answer, too. */
const port = 2377;
const timeoutMs = 500;

/**
 * Whether the kernel of the host at this address answers, which it does for as long as the host has power and a link, also while its
 * agent is being started again. A firewall that swallows the question makes the host look dead.
 */
export function isHostAlive(address: string): Promise<boolean> {
  if (address === '') return Promise.resolve(false);
  return new Promise((resolve) => {
    const socket = connect({ host: address, port });
    const finish = (answer: boolean): void => {
      socket.destroy();
      resolve(answer);
    };
    // After a stall of this process, timers run before a response that has long arrived is read.
    socket.setTimeout(timeoutMs, () => setImmediate(finish, false));
    socket.once('connect', () => finish(true));
    socket.once('error', (error: NodeJS.ErrnoException) => finish(error.code === 'ECONNREFUSED'));
  });
}
