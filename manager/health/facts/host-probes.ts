import type { Clock } from '../../../proto/base/index.ts';
import type { Node } from '../../../proto/model/index.ts';

/** How often the host of a node that is down is probed. */
export const probePeriodMs = 5000;
/** How long a report counts as evidence that a node's agent runs. It is longer than the period of reports in a small cluster. */
const reportAgeMsMax = 20_000;

/**
 * What is left of a node that is down. `agent` means that its agent still sends reports, `host` that only its kernel answers, and `nothing`
 * that neither does. It is `pending` until the first probe has ended, and `unknown` if the host cannot be probed.
 */
export type HostLiveness = 'agent' | 'host' | 'nothing' | 'pending' | 'unknown';

interface Probe {
  readonly startedAtMs: number;
  readonly liveness: HostLiveness;
}

/** Finds out how much of a node that is down still answers, which decides the advice for that node and for everything that waits for it. */
export class HostProbes {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #isHostAlive: ((address: string) => Promise<boolean>) | undefined;
  readonly #probes = new Map<string, Probe>();
  /** When each node last sent a report while it was down. */
  readonly #reportedAtMs = new Map<string, number>();

  constructor(clock: Pick<Clock, 'now'>, isHostAlive: ((address: string) => Promise<boolean>) | undefined) {
    this.#clock = clock;
    this.#isHostAlive = isHostAlive;
  }

  observeReport({ id, status }: Node): void {
    if (status.state === 'DOWN') this.#reportedAtMs.set(id, this.#clock.now());
  }

  forget(nodeId: string): void {
    this.#probes.delete(nodeId);
    this.#reportedAtMs.delete(nodeId);
  }

  /** Returns the latest result, and starts the next probe if one is due. The caller asks again to get that probe's result. */
  livenessOf({ id, status }: Node): HostLiveness {
    const nowMs = this.#clock.now();
    if (nowMs - (this.#reportedAtMs.get(id) ?? -Infinity) < reportAgeMsMax) return 'agent';
    if (this.#isHostAlive === undefined) return 'unknown';
    const { startedAtMs = -Infinity, liveness = 'pending' } = { ...this.#probes.get(id) };
    if (Math.abs(nowMs - startedAtMs) >= probePeriodMs)
      void this.#probe(id, this.#isHostAlive(status.address), liveness);
    return liveness;
  }

  async #probe(nodeId: string, answer: Promise<boolean>, previous: HostLiveness): Promise<void> {
    const probe = { startedAtMs: this.#clock.now(), liveness: previous };
    this.#probes.set(nodeId, probe);
    const liveness = await answer.then(
      (isAlive): HostLiveness => (isAlive ? 'host' : 'nothing'),
      (): HostLiveness => 'unknown',
    );
    if (this.#probes.get(nodeId) === probe) this.#probes.set(nodeId, { ...probe, liveness });
  }
}
