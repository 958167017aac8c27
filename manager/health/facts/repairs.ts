import { reportPeriodMs, type NodeReport } from '../../../proto/model/health/telemetry.ts';
import { errorShare } from '../../../proto/model/health/verdict.ts';
import { detailMs, type Bucket } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import { countSince, type Incident } from '../request-incident.ts';

/** Requests fail for up to this long before a node or a link is found to be down. */
const detectionMs = 30_000;
/** How long after a repair the requests have to show that an incident continues. */
const proofMs = 4 * reportPeriodMs;
const repairsMax = 100;

/** Remembers when nodes and links came back, so that the failed requests of their outage do not start an alert afterwards. */
export class Repairs {
  /** Since when each node or link has been down. */
  readonly #downSince = new Map<string, number>();
  #repairs: { readonly fromMs: number; readonly atMs: number }[] = [];
  #nodesReadAtMs = -Infinity;
  readonly #startedAtMs: number;

  constructor(startedAtMs: number) {
    this.#startedAtMs = startedAtMs;
  }

  observeNodes(view: View, nowMs: number): void {
    if (Math.abs(nowMs - this.#nodesReadAtMs) < 1000) return;
    this.#nodesReadAtMs = nowMs;
    for (const { id, status } of view.list('NODE'))
      if (status.state !== 'NODE_UNKNOWN') this.#observe(id, status.state === 'DOWN', nowMs);
  }

  observeLinks({ nodeId, paths }: NodeReport, nowMs: number): void {
    const known = paths.filter(({ state }) => state !== 'unknown');
    for (const [peerId, own] of Map.groupBy(known, ({ peerNodeId }) => peerNodeId)) {
      const isDown = own.some(({ state }) => state === 'down');
      this.#observe(`${nodeId} ${peerId}`, isDown, nowMs);
    }
  }

  /** When the last outage during which an incident began was repaired. */
  repairedAtMs({ startMs }: Incident): number | undefined {
    return this.#repairs.findLast(({ fromMs, atMs }) => fromMs <= startMs && startMs <= atMs)?.atMs;
  }

  /** The same for an incident that nobody has confirmed yet. It may be from an outage that ended before this leader began to observe. */
  possiblyRepairedAtMs(incident: Incident): number | undefined {
    return this.repairedAtMs(incident) ?? (incident.startMs < this.#startedAtMs ? this.#startedAtMs : undefined);
  }

  #observe(key: string, isDown: boolean, nowMs: number): void {
    const sinceMs = this.#downSince.get(key);
    if (isDown) this.#downSince.set(key, sinceMs ?? nowMs);
    if (isDown || sinceMs === undefined) return;
    this.#downSince.delete(key);
    const recent = this.#repairs.filter(({ atMs }) => atMs <= nowMs && nowMs - atMs < detailMs);
    this.#repairs = [...recent, { fromMs: sinceMs - detectionMs, atMs: nowMs }].slice(-repairsMax);
  }
}

/** Judges an incident that began in an outage by the requests since the repair alone. */
export function stateAfterRepair(
  buckets: readonly Bucket[],
  { measure, evidence }: Incident,
  { repairedAtMs, nowMs }: { readonly repairedAtMs: number; readonly nowMs: number },
): 'continues' | 'undecided' | 'over' {
  // The first report after the repair still has requests from before it.
  const after = countSince(buckets, measure, repairedAtMs + reportPeriodMs);
  if (after.errors > 0 && errorShare(after) >= errorShare(evidence) / 4) return 'continues';
  return nowMs - repairedAtMs < proofMs ? 'undecided' : 'over';
}
