import type { OutageImpact } from '../../../proto/gen/tallship/v1/OutageImpact.ts';
import type { Flow, FlowPeer, NetworkOutage, NodeReport, PathSample } from '../../../proto/model/health/telemetry.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { overlaps, type Archive, type Interval } from './archive.ts';
import { groupOutages, sumImpacts } from './group-outages.ts';

export interface OutageLogOptions {
  readonly archive: Pick<Archive, 'write' | 'read'>;
  readonly now: () => number;
  readonly hostnameOf: (nodeId: string) => string | undefined;
  readonly hasTaskOn: (service: string, nodeId: string) => boolean;
}

interface Reporter {
  /**
   * The node's open path failures, by peer node ID. A failure is kept for one more report after it ends, because unanswered connection
   * attempts are counted late.
   */
  readonly failures: Map<string, NetworkOutage>;
  readonly reportedUntilMs: number;
  readonly heardMs: number;
}

/** After this long without a report from a node, its open failures are stored up to its last report, and count as unmeasured. */
const silenceMs = 60_000;

/** Derives outages from the reports as they arrive, so that listing a day's outages does not read a day's flows. */
export class OutageLog {
  readonly #options: OutageLogOptions;
  readonly #reporters = new Map<string, Reporter>();
  /**
   * The continuations of the failures whose reporter has fallen silent. Each is listed as ongoing until one end of its path reports again,
   * because nothing shows that the path has recovered.
   */
  readonly #unmeasured = new Set<NetworkOutage>();

  constructor(options: OutageLogOptions) {
    this.#options = options;
  }

  observe(report: NodeReport): void {
    if (this.#unmeasured.size > 0) this.#settleUnmeasured(report);
    const previous = this.#reporters.get(report.nodeId);
    if (previous === undefined && report.paths.every(({ state }) => state === 'up')) return;
    const failures = previous?.failures ?? new Map<string, NetworkOutage>();
    const paths = worstPaths(report);
    for (const path of paths.values()) if (path.state !== 'up') this.#noteFailure(failures, report, path);
    const failed = report.flows.filter(({ unanswered, stalled }) => unanswered + stalled > 0);
    // Refused connections to a virtual IP also count as impact. Once a node is marked down, its tasks are removed from their virtual IPs,
    // and a virtual IP without tasks refuses connections.
    const refused = report.flows.filter(
      (flow) => flow.refused > 0 && flow.destination.nodeId === '' && flow.via === 'vip',
    );
    for (const [peerId, failure] of failures) {
      const impacts = [
        ...failed.filter(({ destination }) => destination.nodeId === peerId).map((flow) => ({ ...flow, refused: 0 })),
        ...refused.filter(({ destination }) => this.#options.hasTaskOn(destination.service, peerId)),
      ].map(impactOf);
      failure.impacts = sumImpacts([...failure.impacts, ...impacts]);
      const path = paths.get(peerId);
      if (failure.endMs !== 0) {
        this.#store(failure);
        failures.delete(peerId);
      } else if (path?.state !== failure.state) {
        failure.endMs = Math.max(failure.startMs, path?.sinceMs || (previous?.reportedUntilMs ?? report.startMs));
      }
    }
    if (failures.size === 0) this.#reporters.delete(report.nodeId);
    else this.#reporters.set(report.nodeId, { failures, reportedUntilMs: report.endMs, heardMs: this.#options.now() });
  }

  async list(range: Interval, signal: AbortSignal): Promise<NetworkOutage[]> {
    const failures = [...this.#reporters.values()].flatMap((reporter) => [...reporter.failures.values()]);
    failures.push(...this.#unmeasured);
    for await (const record of this.#options.archive.read('outage', 'path', { startMs: 0, endMs: Infinity }, signal)) {
      failures.push(decode('NetworkOutage', record.data()));
    }
    // Remove duplicate records, which arise because the last minute of reports is processed again after a crash.
    const unique = new Map(
      failures.toReversed().map((one) => [JSON.stringify([one.paths, one.startMs, one.endMs]), one]),
    );
    return groupOutages([...unique.values()]).filter(({ startMs, endMs }) =>
      overlaps({ startMs, endMs: endMs || Infinity }, range),
    );
  }

  /**
   * Stores the open failures of nodes that have not reported since the given time. If such a failure turns out to continue, `groupOutages`
   * joins it with its continuation.
   */
  flush(heardBeforeMs: number = this.#options.now() - silenceMs): void {
    for (const [nodeId, { failures, reportedUntilMs, heardMs }] of this.#reporters) {
      if (heardMs >= heardBeforeMs) continue;
      for (const failure of failures.values()) {
        this.#store({ ...failure, endMs: failure.endMs || reportedUntilMs });
        if (failure.endMs === 0) this.#unmeasured.add({ ...failure, startMs: reportedUntilMs, impacts: [] });
      }
      this.#reporters.delete(nodeId);
    }
    // A path to a node that has left the cluster is never measured again, so its failure ends with the last measurement.
    for (const failure of this.#unmeasured) {
      const nodeIds = failure.paths.flatMap(({ nodeId, peerNodeId }) => [nodeId, peerNodeId]);
      if (nodeIds.some((id) => this.#options.hostnameOf(id) === undefined)) this.#unmeasured.delete(failure);
    }
  }

  /** Ends the unmeasured failures that this report covers, at the time since which the report knows the state of their path. */
  #settleUnmeasured(report: NodeReport): void {
    for (const failure of this.#unmeasured) {
      const [path] = failure.paths;
      if (path === undefined || ![path.nodeId, path.peerNodeId].includes(report.nodeId)) continue;
      const isReporter = path.nodeId === report.nodeId;
      const sample = worstPaths(report).get(isReporter ? path.peerNodeId : path.nodeId);
      if (sample === undefined && !isReporter) continue;
      const endMs = sample?.sinceMs || report.startMs;
      if (endMs > failure.startMs) this.#store({ ...failure, endMs });
      this.#unmeasured.delete(failure);
    }
  }

  #noteFailure(failures: Reporter['failures'], report: NodeReport, { peerNodeId, state, sinceMs }: PathSample): void {
    const known = failures.get(peerNodeId);
    const peerHostname = this.#options.hostnameOf(peerNodeId);
    if (peerHostname === undefined || (known?.state === state && known.endMs === 0)) return;
    const startMs = sinceMs || report.startMs;
    // If the path's state has changed, the new failure replaces the known one unless the known one started earlier, because the first lost
    // probes of a total outage can look like partial loss.
    const isSuperseded = known !== undefined && known.startMs >= startMs;
    if (known !== undefined && !isSuperseded) this.#store({ ...known, endMs: known.endMs || startMs });
    const paths = [
      { nodeId: report.nodeId, hostname: report.hostname, peerNodeId, peerHostname, startMs: 0, endMs: 0 },
    ];
    failures.set(peerNodeId, { startMs, endMs: 0, state, paths, impacts: isSuperseded ? known.impacts : [] });
  }

  #store(failure: NetworkOutage): void {
    this.#options.archive.write('outage', 'path', failure, encode('NetworkOutage', failure));
  }
}

/**
 * Returns one path sample for each peer. If a peer has both an unencrypted and an encrypted path, the worse one is chosen, or on a tie the
 * one that changed last.
 */
function worstPaths({ paths }: NodeReport): Map<string, PathSample> {
  const severity = ({ state }: PathSample): number => ['up', 'mtu-blackhole', 'lossy', 'down'].indexOf(state);
  return new Map(
    paths.toSorted((a, b) => severity(a) - severity(b) || a.sinceMs - b.sinceMs).map((path) => [path.peerNodeId, path]),
  );
}

function impactOf({ source, destination, refused, unanswered, stalled }: Flow): OutageImpact {
  const nameOf = ({ service, name, kind }: FlowPeer): string => service || name || kind;
  return { source: nameOf(source), destination: nameOf(destination), refused, unanswered, stalled };
}
