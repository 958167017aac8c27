import { once } from 'node:events';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { Engine } from '../engine.ts';
import { waitLimitMs } from '../retry.ts';
import { requireAccess } from '../settings.ts';
import type { Link } from './link.ts';

const retryMs = 200;

export async function dialAgent(path: string): Promise<Duplex> {
  requireAccess(path);
  const socket = connect({ path, allowHalfOpen: true });
  await once(socket, 'connect').catch((error: Error) => {
    throw new AppError('unavailable', `cannot connect to the agent (${error.message}); is tsagent running?`, error);
  });
  return socket;
}

/** Reaches a host's agent and manager through the agent's Unix socket. */
export async function openSocketLink(path: string, signal: AbortSignal): Promise<Link> {
  const agent = (): Promise<Duplex> => dialAgent(path);
  (await agent()).destroy();
  const engine = new Engine({ name: path, dial: agent }, signal);
  const manager = (): Promise<Duplex> => dialManager(engine, Date.now() + waitLimitMs);
  const hasManager = await dialManager(engine, 0).then(
    (stream) => stream.destroy().destroyed,
    (error: unknown) => toAppError(error).code === 'unavailable',
  );
  return { hasManager, agent, manager, sendFile: async (file) => file, isClosed: () => false, close: () => undefined };
}

/** Waits for a manager that its agent is restarting. */
async function dialManager(engine: Engine, deadlineMs: number): Promise<Duplex> {
  for (;;) {
    try {
      return (await engine.hijack('POST', '/tallship/control')).socket;
    } catch (error) {
      const { code } = toAppError(error);
      if (code === 'notFound') throw new AppError('unsupported', 'tsagent is too old; upgrade and restart it', error);
      if (code !== 'unavailable' || Date.now() > deadlineMs) throw error;
    }
    await sleep(retryMs);
  }
}
