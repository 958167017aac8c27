import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { PastVerdicts } from '../alert-history.ts';
import type { Received } from './node-reports.ts';

/**
 * How long a probe report counts. It is longer than the period of reports, and shorter than the notification delay, so that a single report
 * never decides.
 */
export const linkReportMsMax = 20_000;

export type LinkKind = 'link-down' | 'link-degraded';
export const linkKinds: readonly LinkKind[] = ['link-down', 'link-degraded'];

const faultyStates: ReadonlySet<string> = new Set(['down', 'mtu-blackhole', 'lossy']);

/** The faulty states of a link's paths, as one end reports them. A link can have both an unencrypted and an encrypted path. */
export type LinkReport = Received<readonly string[]>;

/** What the nodes' probes say about their links. A link is named by the sorted IDs of its nodes, such as `a/b`. */
export class Links {
  /** By link and reporting node. */
  readonly #reports = new Map<string, Map<string, LinkReport>>();
  /** The links that have been found faulty, oldest first, by `KIND/NODE`. */
  readonly #faulty = new Map<string, Set<string>>();

  faultyLinksOf(kind: LinkKind, nodeId: string): ReadonlySet<string> {
    return this.#faulty.get(`${kind}/${nodeId}`) ?? new Set();
  }

  /** The IDs of the nodes to which a node has a faulty link. */
  faultyPeersOf(nodeId: string): string[] {
    const links = linkKinds.flatMap((kind) => [...this.faultyLinksOf(kind, nodeId)]);
    return links.flatMap((link) => link.split('/').filter((id) => id !== nodeId));
  }

  setFaulty(kind: LinkKind, link: string, isFaulty: boolean): void {
    for (const key of link.split('/').map((nodeId) => `${kind}/${nodeId}`)) {
      const links = this.#faulty.getOrInsertComputed(key, () => new Set());
      if (isFaulty) links.add(link);
      else links.delete(link);
      if (links.size === 0) this.#faulty.delete(key);
    }
  }

  freshReportsOf(link: string, nowMs: number): LinkReport[] {
    return [...(this.#reports.get(link)?.values() ?? [])].filter(({ atMs }) => nowMs < atMs + linkReportMsMax);
  }

  /** Records and returns the links of a report that are faulty or watched. Healthy links are not kept, because there are many. */
  add({ nodeId, paths }: Pick<NodeReport, 'nodeId' | 'paths'>, verdicts: PastVerdicts, atMs: number): string[] {
    const isQuiet = this.#reports.size === 0 && linkKinds.every((kind) => verdicts.isEmpty(kind));
    if (isQuiet && !paths.some(({ state }) => faultyStates.has(state))) return [];
    return [...Map.groupBy(paths, ({ peerNodeId }) => peerNodeId)].flatMap(([peerId, own]) => {
      const link = [nodeId, peerId].toSorted().join('/');
      const value = own.map(({ state }) => state).filter((state) => faultyStates.has(state));
      const isFaulty = value.length > 0 || this.freshReportsOf(link, atMs).some((one) => one.value.length > 0);
      if (!isFaulty && !linkKinds.some((kind) => verdicts.isWatched(kind, link))) {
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
