import type { Clock } from '../../proto/base/index.ts';
import { responseCode } from './answer.ts';
import { UpstreamMonitor } from './upstream-monitor.ts';

/** Counts the answers of all containers' DNS servers. */
export class LookupCounter {
  /** The number of answers since the agent started, by response code. */
  readonly totals = new Map<string, number>();
  readonly upstreams: UpstreamMonitor;
  onFailure: ((containerId: string, name: string, code: string) => void) | undefined;

  constructor(clock: Clock) {
    this.upstreams = new UpstreamMonitor(clock);
  }

  count(containerId: string, name: string, answer: Buffer): void {
    const code = responseCode(answer);
    this.totals.set(code, (this.totals.get(code) ?? 0) + 1);
    if (code !== 'NOERROR') this.onFailure?.(containerId, name, code);
  }
}
