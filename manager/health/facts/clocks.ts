import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import { reportMsMax, type Received } from './node-reports.ts';

/** How long reports count toward a node's offset. */
export const clockWindowMs = 60_000;
/** A smaller change of an offset is not worth a new verdict. */
const stepMs = 1000;

/** The time in a report, minus the leader's time when the report arrived. */
type Reading = Received<number>;

/** A delay only makes a clock seem to be behind, so the highest reading is the best. */
function bestOf(readings: readonly Reading[]): number {
  return Math.max(...readings.map(({ value }) => value));
}

/** How far each node's clock is ahead of the leader's. */
export class Clocks {
  /** `movedToMs` is the offset at which `add` last reported a change. */
  readonly #nodes = new Map<string, { readonly readings: readonly Reading[]; readonly movedToMs: number }>();

  offsetMsOf(nodeId: string, nowMs: number): number | undefined {
    const { readings = [] } = { ...this.#nodes.get(nodeId) };
    return nowMs - (readings.at(-1)?.atMs ?? -Infinity) < reportMsMax ? bestOf(readings) : undefined;
  }

  /** Returns whether the node's offset has changed. */
  add({ nodeId, endMs }: Pick<NodeReport, 'nodeId' | 'endMs'>, nowMs: number): boolean {
    const { readings: earlier = [], movedToMs = Infinity } = { ...this.#nodes.get(nodeId) };
    const recent = earlier.filter(({ atMs }) => atMs <= nowMs && nowMs - atMs < clockWindowMs);
    const readings = [...recent, { atMs: nowMs, value: endMs - nowMs }];
    const hasMoved = recent.length === 0 || Math.abs(bestOf(readings) - movedToMs) >= stepMs;
    this.#nodes.set(nodeId, { readings, movedToMs: hasMoved ? bestOf(readings) : movedToMs });
    return hasMoved;
  }

  forget(nodeId: string): void {
    this.#nodes.delete(nodeId);
  }
}
