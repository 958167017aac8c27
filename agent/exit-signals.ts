/**
 * Holds back SIGTERM and SIGINT while the agent starts, because only a started agent can hand its volumes over. Returns the function that
 * sets the handler, which also gets a signal that was held back. If no handler is set within `limitMs` of a signal, it ends the process.
 */
export function deferExitSignals(limitMs: number): (handler: () => void) => void {
  let timer: NodeJS.Timeout | undefined;
  let handle = (signal: NodeJS.Signals): void => {
    timer ??= setTimeout(() => process.kill(process.pid, signal), limitMs);
  };
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => handle(signal));
  return (handler) => {
    handle = handler;
    clearTimeout(timer);
    if (timer !== undefined) handler();
  };
}
