import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { Received } from './node-reports.ts';

/**
 * How long a probe report counts. It is longer than the period of reports, and shorter than the notification delay, so that a single report
 * never decides.
 */
export const linkReportMsMax = 20_000;

const faultyStates: ReadonlySet<string> = new Set(['down', 'mtu-blackhole', 'lossy']);

/** The faulty states of a link's paths, as one end reports them. A link can have both an unencrypted and an encrypted path. */
export type LinkReport = Received<readonly string[]>;

/** What the nodes' probes say about their links. A link is named by the sorted IDs of its nodes, such as `a/b`. */
export class Links {
  /** By link and reporting node. */
  readonly #reports = new Map<string, Map<string, LinkReport>>();

  freshReportsOf(link: string, nowMs: number): LinkReport[] {
    return [...(this.#reports.get(link)?.values() ?? [])].filter(({ atMs }) => nowMs < atMs + linkReportMsMax);
  }

  /** Records and returns the links of a report that are faulty or `watched`. Healthy links are not kept, because there are many. */
  add({ nodeId, paths }: Pick<NodeReport, 'nodeId' | 'paths'>, watched: ReadonlySet<string>, atMs: number): string[] {
    if (watched.size + this.#reports.size === 0 && !paths.some(({ state }) => faultyStates.has(state))) return [];
    return [...Map.groupBy(paths, ({ peerNodeId }) => peerNodeId)].flatMap(([peerId, own]) => {
      const link = [nodeId, peerId].toSorted().join('/');
      const value = own.map(({ state }) => state).filter((state) => faultyStates.has(state));
      const isFaulty = value.length > 0 || this.freshReportsOf(link, atMs).some((one) => one.value.length > 0);
      if (!isFaulty && !watched.has(link)) {
        this.#reports.delete(link);
        return [];
      }
      this.#reports.getOrInsertComputed(link, () => new Map()).set(nodeId, { value, atMs });
      return link;
    });
  }

  forget(nodeId: string): void {
    for (const link of this.#reports.keys()) if (link.split('/').includes(nodeId)) this.#reports.delete(link);
  }
}
