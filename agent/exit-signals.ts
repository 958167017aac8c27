import type { Clock } from '../proto/base/index.ts';

/**
 * Holds back SIGTERM and SIGINT while the agent starts, because only a started agent can hand its volumes over. Returns the function that
 * sets the handler, which also gets a signal that was held back. If no handler is set within `limitMs` of a signal, it ends the process.
 */
export function deferExitSignals(clock: Clock, limitMs: number): (handler: () => void) => void {
  let cancelExit: (() => void) | undefined;
  let handle = (signal: NodeJS.Signals): void => {
    cancelExit ??= clock.after(limitMs, () => process.kill(process.pid, signal));
  };
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => handle(signal));
  return (handler) => {
    handle = handler;
    cancelExit?.();
    if (cancelExit !== undefined) handler();
  };
}
