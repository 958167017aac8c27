import type { Node } from '../../../proto/model/index.ts';
import type { NodeReport } from '../../../proto/model/telemetry.ts';
import { localTime } from './history-time.ts';

/** Several report periods, even in a large cluster. */
const silenceMs = 30_000;

/** Collects the reasons why a list of flows may be incomplete. */
export class FlowGaps {
  readonly #dropped = new Map<string, { records: number; reports: number }>();
  readonly #warnings = new Set<string>();
  readonly #reportedUntilMs = new Map<string, number>();
  #warningsTaken = 0;

  add({ nodeId, hostname, endMs, droppedRecords, droppedReports, flowWarning }: NodeReport): void {
    this.#reportedUntilMs.set(nodeId, Math.max(endMs, this.#reportedUntilMs.get(nodeId) ?? 0));
    if (flowWarning !== '') this.#warnings.add(`${hostname}: ${flowWarning}`);
    const { records, reports } = this.#dropped.get(hostname) ?? { records: 0, reports: 0 };
    this.#dropped.set(hostname, { records: records + droppedRecords, reports: reports + droppedReports });
  }

  /** What is new since the previous call. */
  take(): string[] {
    const lines = [...this.#warnings].slice(this.#warningsTaken);
    for (const [hostname, { records, reports }] of this.#dropped) {
      if (records > 0) lines.push(`${hostname}: dropped records: ${records} (a flow table was full or flushed)`);
      if (reports > 0)
        lines.push(`${hostname}: dropped reports: ${reports} (this manager could not receive or store them in time)`);
    }
    this.#warningsTaken = this.#warnings.size;
    this.#dropped.clear();
    return lines;
  }

  silentNodes(nodes: readonly Node[], sinceMs: number, untilMs: number): string[] {
    return nodes.flatMap(({ id, createdAtMs, description: { hostname } }) => {
      const lastMs = this.#reportedUntilMs.get(id);
      if (untilMs - (lastMs ?? Math.max(sinceMs, createdAtMs)) < silenceMs) return [];
      return lastMs === undefined
        ? `${hostname}: no reports for this time; the node was unreachable or not upgraded, or they have expired`
        : `${hostname}: no reports after ${localTime(lastMs)}`;
    });
  }
}
