import type { NodeReport } from '../../../proto/model/health/telemetry.ts';

export interface ProxyProbe {
  readonly blockedPorts: readonly number[];
  readonly fromId: string;
  readonly atMs: number;
  /** When the ports were first found blocked, or `atMs` if they are open. */
  readonly sinceMs: number;
  /** Whether any probe has reached the proxy in this term. */
  readonly wasReached: boolean;
}

/** Whether the other nodes' probes, and visitors, reach each node's proxy. */
export class ProxyProbes {
  readonly #probes = new Map<string, ProxyProbe>();
  readonly #servedAtMs = new Map<string, number>();

  lastOf(nodeId: string): ProxyProbe | undefined {
    return this.#probes.get(nodeId);
  }

  /** When a node's proxy last reported requests, or `-Infinity`. */
  servedAtMsOf(nodeId: string): number {
    return this.#servedAtMs.get(nodeId) ?? -Infinity;
  }

  addFlows({ nodeId: fromId, audit }: NodeReport, atMs: number): void {
    for (const { nodeId, blockedPorts } of audit?.proxyProbes ?? []) {
      const last = this.#probes.get(nodeId);
      const sinceMs = last !== undefined && last.blockedPorts.length > 0 ? last.sinceMs : atMs;
      const wasReached = last?.wasReached === true || blockedPorts.length === 0;
      this.#probes.set(nodeId, { blockedPorts, fromId, atMs, sinceMs, wasReached });
    }
  }

  addStats({ nodeId, requests }: NodeReport, atMs: number): void {
    if (requests.length > 0) this.#servedAtMs.set(nodeId, atMs);
  }

  forget(nodeId: string): void {
    this.#probes.delete(nodeId);
    this.#servedAtMs.delete(nodeId);
  }
}
