import type { Clock } from '../../proto/base/index.ts';
import type { Lease } from '../../proto/gen/tallship/v1/Lease.ts';

export interface LeasePorts {
  readonly clock: Pick<Clock, 'after'>;
  readonly uptimeMs: () => number;
  /** Asks the leader for the task's lease. */
  readonly request: () => Promise<Lease>;
  /** Tells the container's watchdog until which uptime it may run. */
  readonly extend: (deadlineMs: number) => void;
  readonly onRefusal: (reason: string) => void;
}

const renewalMs = 2000;
const retryMs = 500;

/** Acquires a fenced task's lease and keeps renewing it. Returns a function that stops the renewals. */
export function renewLease({ clock, uptimeMs, request, extend, onRefusal }: LeasePorts): () => void {
  let isStopped = false;
  let cancel: (() => void) | undefined;
  const attempt = async (): Promise<boolean> => {
    // The leader counts from a later moment, so a delayed response cannot stretch the lease.
    const sentMs = uptimeMs();
    const { durationMs, refusal } = await request();
    if (isStopped) return false;
    if (durationMs > 0) extend(sentMs + durationMs);
    else onRefusal(refusal);
    return durationMs > 0;
  };
  const loop = async (): Promise<void> => {
    const isGranted = await attempt().catch((error: unknown) => {
      if (!isStopped) onRefusal(error instanceof Error ? error.message : String(error));
      return false;
    });
    if (!isStopped) cancel = clock.after(isGranted ? renewalMs : retryMs, () => void loop());
  };
  void loop();
  return () => {
    isStopped = true;
    cancel?.();
  };
}
