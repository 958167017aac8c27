import type { Clock } from '../../proto/base/index.ts';
import type { ProxyProbe } from '../../proto/gen/tallship/v1/ProxyProbe.ts';
import { toAppError } from '../../proto/rpc/error.ts';

/** How often a proxy that answers is probed. One that does not is probed with every report, to confirm the failure and to see it end. */
const periodMs = 15_000;

/** Probes another node's proxy, and reports a port as blocked once it has failed twice in a row. */
export class ProxyProber {
  readonly #probe: (nodeId: string) => Promise<number[]>;
  readonly #clock: Clock;
  #last: ProxyProbe | undefined;
  #confirmed: ProxyProbe[] = [];
  #startedAtMs: number;
  #isRunning = false;
  /** Why the last probe could not be sent, or empty if it was. */
  error = '';

  constructor(probe: (nodeId: string) => Promise<number[]>, clock: Clock) {
    this.#probe = probe;
    this.#clock = clock;
    this.#startedAtMs = clock.now();
  }

  /** Starts a probe of the node that `choose` returns if one is due, and returns the latest result without waiting for it. */
  next(choose: () => string | undefined): ProxyProbe[] {
    const isFailing = this.#last !== undefined && this.#last.blockedPorts.length > 0;
    const isDue = isFailing || Math.abs(this.#clock.now() - this.#startedAtMs) >= periodMs;
    if (isDue && !this.#isRunning) void this.#run(choose());
    return this.#confirmed;
  }

  async #run(nodeId: string | undefined): Promise<void> {
    this.#isRunning = true;
    this.#startedAtMs = this.#clock.now();
    const last = this.#last;
    let probe: ProxyProbe | undefined;
    try {
      if (nodeId !== undefined) probe = { nodeId, blockedPorts: await this.#probe(nodeId) };
      this.error = '';
    } catch (error) {
      this.error = toAppError(error).message;
    }
    const failedBefore = (port: number): boolean =>
      last?.nodeId === nodeId && last?.blockedPorts.includes(port) === true;
    this.#confirmed = probe?.blockedPorts.every(failedBefore) === true ? [probe] : [];
    this.#last = probe;
    this.#isRunning = false;
  }
}
