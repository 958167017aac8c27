import type { Clock, Running } from '../../proto/base/index.ts';
import type { NodeReport } from '../../proto/model/health/telemetry.ts';
import type { Store } from './store.ts';

export interface AgreedDateOptions {
  readonly store: Pick<Store, 'view'>;
  readonly clock: Pick<Clock, 'now'>;
  readonly stats: { subscribe(onReport: (report: Pick<NodeReport, 'nodeId' | 'endMs'>) => void): () => void };
}

/** The date by which data expires. The leader's clock alone is not enough, because a deletion outlasts the correction of a wrong clock. */
export class AgreedDate implements Running {
  readonly #options: AgreedDateOptions;
  /** The time in each node's last report, by node ID. */
  readonly #reportedMs = new Map<string, number>();
  readonly #unsubscribe: () => void;

  constructor(options: AgreedDateOptions) {
    this.#options = options;
    this.#unsubscribe = options.stats.subscribe(({ nodeId, endMs }) => void this.#reportedMs.set(nodeId, endMs));
  }

  /**
   * The latest time that the leader and more than half of the nodes have reached, not counting nodes that are down. It trails by a report
   * period, and is 0 until enough nodes have reported.
   */
  now(): number {
    const { store, clock } = this.#options;
    const times = store
      .view()
      .list('NODE')
      .filter(({ status }) => status.state !== 'DOWN')
      .map(({ id }) => this.#reportedMs.get(id) ?? 0)
      .toSorted((a, b) => b - a);
    return Math.min(clock.now(), times[times.length >> 1] ?? 0);
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
  }
}
