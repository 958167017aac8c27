import type { Clock, Log } from '../proto/base/index.ts';
import { connectDatagrams } from './host/index.ts';

/** How long `systemctl start`, and so a boot, waits for an agent that is still starting. It is systemd's default for a service. */
const startMsMax = 90_000;

/**
 * Returns the function that tells systemd to stop waiting for the agent's start; see sd_notify(3). Its argument is the status that
 * `systemctl status` shows, and it may be called again with another. A start that takes too long is reported too, and goes on.
 *
 * Call this before any child process starts. It removes `NOTIFY_SOCKET` from `env`, because crun would pass that socket on to each
 * container, and wait for the container's notification.
 */
export function announceReadiness(
  env: NodeJS.ProcessEnv,
  clock: Clock,
  log: Pick<Log, 'warn'>,
): (status: string) => void {
  const address = env['NOTIFY_SOCKET'];
  delete env['NOTIFY_SOCKET'];
  if (address === undefined) return () => undefined;
  const path = address.replace(/^@/, '\0');
  const warn = (err: unknown): void => log.warn({ err }, 'cannot notify systemd');
  const cancelLimit = clock.after(startMsMax, () => report('tsagent is still starting'));
  function report(status: string): void {
    cancelLimit();
    try {
      const socket = connectDatagrams(path).on('error', warn);
      socket.write(`READY=1\nSTATUS=${status.replaceAll('\n', ' ')}`, () => socket.destroy());
    } catch (error) {
      warn(error);
    }
  }
  return report;
}
