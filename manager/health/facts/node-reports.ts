import type { NodeAudit } from '../../../proto/gen/tallship/v1/NodeAudit.ts';
import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { Node } from '../../../proto/model/index.ts';

/** How long a node's last statistics count. It is several report periods of the largest clusters. */
export const reportMsMax = 90_000;
/** How long an audit counts. Every flow report repeats the latest one. */
export const auditMsMax = 60_000;

export type StatsReport = NodeReport & { readonly stats: NonNullable<NodeReport['stats']> };

export interface Received<Value> {
  readonly value: Value;
  readonly atMs: number;
}

/** The latest report of each kind from each node. */
export class NodeReports {
  readonly #startedAtMs: number;
  readonly #stats = new Map<string, Received<StatsReport>>();
  readonly #audits = new Map<string, Received<NodeAudit>>();
  readonly #silentServers = new Map<string, Received<NodeReport['silentDnsServers']>>();
  readonly #heardAtMs = new Map<string, number>();
  readonly #readyAtMs = new Map<string, number>();

  constructor(startedAtMs: number) {
    this.#startedAtMs = startedAtMs;
  }

  get hasStats(): boolean {
    return this.#stats.size > 0;
  }

  statsOf(nodeId: string): Received<StatsReport> | undefined {
    return this.#stats.get(nodeId);
  }

  /** A node's statistics, unless they are too old to count. */
  freshStatsOf(nodeId: string, nowMs: number): Received<StatsReport> | undefined {
    const last = this.#stats.get(nodeId);
    return last !== undefined && nowMs < last.atMs + reportMsMax ? last : undefined;
  }

  auditOf(nodeId: string): Received<NodeAudit> | undefined {
    return this.#audits.get(nodeId);
  }

  /** The upstream DNS servers that nodes find silent, by node ID. */
  silentServers(nowMs: number): [string, NodeReport['silentDnsServers']][] {
    return [...this.#silentServers].flatMap(([id, { value, atMs }]) =>
      nowMs < atMs + auditMsMax ? [[id, value]] : [],
    );
  }

  /** When a node last reported while it was ready. */
  heardAtMsOf(nodeId: string): number | undefined {
    return this.#heardAtMs.get(nodeId);
  }

  /** Since when this leader could have heard from a ready node. */
  readyAtMsOf(nodeId: string): number {
    return this.#readyAtMs.get(nodeId) ?? this.#startedAtMs;
  }

  addFlows({ nodeId, audit, silentDnsServers }: NodeReport, atMs: number): void {
    if (audit !== undefined) this.#audits.set(nodeId, { value: audit, atMs });
    if (silentDnsServers.length > 0) this.#silentServers.set(nodeId, { value: silentDnsServers, atMs });
    else this.#silentServers.delete(nodeId);
  }

  addStats({ id, status }: Node, report: NodeReport, atMs: number): void {
    const { stats } = report;
    if (stats !== undefined) this.#stats.set(id, { value: { ...report, stats }, atMs });
    if (status.state === 'READY') this.#heardAtMs.set(id, atMs);
  }

  markReady(nodeId: string, atMs: number): void {
    this.#readyAtMs.set(nodeId, atMs);
  }

  forget(nodeId: string): void {
    for (const known of [this.#stats, this.#audits, this.#silentServers, this.#heardAtMs, this.#readyAtMs])
      known.delete(nodeId);
  }
}
