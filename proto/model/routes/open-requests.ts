import { reportPeriodMs } from '../health/telemetry.ts';
import type { RequestStats } from './request-stats.ts';

/** A node's count is dropped if the node has sent no report for this long. */
const staleMs = 3 * reportPeriodMs;
/** How far back `peak` can look. */
const keptMs = 10 * 60_000;

/** Sums `RequestStats.open` over the latest report of each node, and keeps the recent peaks of each service's sum. */
export class OpenRequests {
  readonly #nodes = new Map<string, { readonly atMs: number; readonly open: ReadonlyMap<string, number> }>();
  /** For each service, the sums that no later one has reached, starting with the highest. */
  readonly #peaks = new Map<string, { readonly atMs: number; readonly open: number }[]>();

  /** Adds a node's report. */
  observe(nodeId: string, requests: readonly RequestStats[], nowMs: number): void {
    const own = new Map(requests.flatMap(({ serviceId, open }) => (open ? [[serviceId, open] as const] : [])));
    if (own.size > 0) this.#nodes.set(nodeId, { atMs: nowMs, open: own });
    else this.#nodes.delete(nodeId);
    for (const [id, { atMs }] of this.#nodes) if (Math.abs(nowMs - atMs) > staleMs) this.#nodes.delete(id);
    for (const [id, peaks] of this.#peaks)
      if (Math.abs(nowMs - (peaks.at(-1)?.atMs ?? 0)) > keptMs) this.#peaks.delete(id);
    for (const id of own.keys()) {
      const open = this.current(id, nowMs);
      const peaks = (this.#peaks.get(id) ?? []).filter(({ atMs }) => Math.abs(nowMs - atMs) <= keptMs);
      this.#peaks.set(id, [...peaks.filter((peak) => peak.open > open), { atMs: nowMs, open }]);
    }
  }

  current(serviceId: string, nowMs: number): number {
    const fresh = this.#nodes.values().filter(({ atMs }) => nowMs - atMs <= staleMs);
    return fresh.reduce((sum, { open }) => sum + (open.get(serviceId) ?? 0), 0);
  }

  peak(serviceId: string, sinceMs: number): number {
    return this.#peaks.get(serviceId)?.find(({ atMs }) => atMs >= sinceMs)?.open ?? 0;
  }
}
