import type { Batch } from '../store/index.ts';
import type { Decision } from './decision.ts';

/** So many tasks that become pending at once are probably followed by more. */
const burstTasksMin = 100;
const quietMs = 200;
const waitMsPerNode = 4;

/**
 * Delays scheduling while tasks arrive in bulk, so that each node gets several in one message. The delay is bounded by the
 * number of nodes, and is negligible in a small cluster.
 */
export class Burst {
  #times: { readonly firstMs: number; readonly lastMs: number } | undefined;

  observe({ events }: Batch, nowMs: number): void {
    const arrivals = events.filter(
      ({ kind, object, previous }) =>
        kind === 'TASK' && object.status.state === 'PENDING' && previous?.status.state === 'NEW',
    );
    if (arrivals.length >= burstTasksMin) this.#times = { firstMs: this.#times?.firstMs ?? nowMs, lastMs: nowMs };
  }

  /** Undefined when it is time to schedule. */
  waitUntil(nowMs: number, nodes: number): number | undefined {
    if (this.#times === undefined) return undefined;
    const { firstMs, lastMs } = this.#times;
    const untilMs = Math.min(lastMs + quietMs, firstMs + nodes * waitMsPerNode);
    // The clock may have been set back.
    if (lastMs <= nowMs && nowMs < untilMs) return untilMs;
    this.#times = undefined;
    return undefined;
  }
}

/** Puts each node's assignments next to each other, and so into one transaction. Their order on the node stays. */
export function byNode(decisions: readonly Decision[]): Decision[] {
  const groups = Map.groupBy(decisions, (decision) => (decision.type === 'assign' ? decision.nodeId : ''));
  return [...groups.values()].flat();
}
