import type { Clock } from '../../../proto/base/index.ts';
import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { RaftNode } from '../../raft/index.ts';
import type { RequestHistory } from '../../routes/index.ts';
import type { ChangeEvent, View } from '../../store/index.ts';
import type { LeaderHistory } from '../../dispatcher/index.ts';
import { isCovered, lastMsOf, type PastVerdicts } from '../alert-history.ts';
import type { FlowChanges, StatsChanges, Verdict } from '../check.ts';
import type { ProblemKind } from '../kinds.ts';
import { Clocks } from './clocks.ts';
import { Denials } from './denials.ts';
import { DiskUsage } from './disk-usage.ts';
import { HostProbes } from './host-probes.ts';
import { Links } from './links.ts';
import { NodeReports, reportMsMax } from './node-reports.ts';
import { PortProbes } from './port-probes.ts';
import { Progress } from './progress.ts';
import { ProxyProbes } from './proxy-probes.ts';
import { ProxyReports } from './proxy-reports.ts';
import { Repairs } from './repairs.ts';
import { Traffic } from './traffic.ts';

export type NodesAhead = Pick<LeaderHistory, 'nodesAhead' | 'idsAhead' | 'changes'>;

export interface FactSources {
  readonly clock: Pick<Clock, 'now'>;
  /** The requests in the nodes' statistics. */
  readonly requests: RequestHistory;
  /** The node whose event bus delivers the statistics. It is absent if nothing does, and then no report is missed. */
  readonly busNodeId?: string | undefined;
  /** Knows which managers the leader reaches. */
  readonly raft?: Pick<RaftNode, 'status'> | undefined;
  /** Knows which nodes refuse the leader. */
  readonly history?: NodesAhead | undefined;
  /** Probes the host of a node that is down. */
  readonly isHostAlive?: ((address: string) => Promise<boolean>) | undefined;
}

/** All that a leader has observed besides the store. The detector writes here, and the checks read, which in `hosts` can start a probe. */
export class Facts {
  readonly sources: FactSources;
  /** When the leader began to observe. */
  readonly startedAtMs: number;
  readonly verdicts: PastVerdicts;
  readonly nodes: NodeReports;
  readonly hosts: HostProbes;
  readonly repairs: Repairs;
  readonly clocks = new Clocks();
  readonly denials = new Denials();
  readonly disks = new DiskUsage();
  readonly links = new Links();
  readonly ports = new PortProbes();
  readonly progress = new Progress();
  readonly proxies = new ProxyReports();
  readonly proxyProbes = new ProxyProbes();
  readonly traffic = new Traffic();

  constructor(sources: FactSources, verdicts: PastVerdicts) {
    this.sources = sources;
    this.verdicts = verdicts;
    this.startedAtMs = sources.clock.now();
    this.nodes = new NodeReports(this.startedAtMs);
    this.hosts = new HostProbes(sources.clock, sources.isHostAlive);
    this.repairs = new Repairs(this.startedAtMs);
  }

  addFlows(view: View, report: NodeReport, nowMs: number): FlowChanges {
    this.nodes.addFlows(report, nowMs);
    this.proxyProbes.addFlows(report, nowMs);
    this.repairs.observeLinks(report, nowMs);
    return {
      report,
      links: this.links.add(report, this.verdicts, nowMs),
      connections: this.traffic.addFlows(view, report, nowMs),
      lookups: this.traffic.addLookups(view, report, nowMs),
      deniedServiceIds: this.denials.observe(view, report, nowMs),
      probedServiceIds: this.ports.add(view, report, nowMs),
    };
  }

  addStats(view: View, report: NodeReport, nowMs: number): StatsChanges {
    const { nodeId, stats } = report;
    const node = view.get('NODE', nodeId);
    const wasSilent = nowMs >= (this.nodes.heardAtMsOf(nodeId) ?? -Infinity) + reportMsMax;
    if (node !== undefined) {
      this.nodes.addStats(node, report, nowMs);
      this.hosts.observeReport(node);
      this.proxyProbes.addStats(report, nowMs);
      if (stats !== undefined) this.disks.add({ ...report, stats });
    }
    this.repairs.observeNodes(view, nowMs);
    return {
      report,
      wasSilent,
      hasClockMoved: node !== undefined && this.clocks.add(report, nowMs),
      frozenTaskIds: this.traffic.frozen.addStats(report, nowMs),
    };
  }

  /** Call it after each verdict has entered the history. */
  addVerdict(kind: ProblemKind, subject: string, verdict: Verdict, nowMs: number): void {
    if ((kind === 'link-down' || kind === 'link-degraded') && (verdict.state !== 'unknown' || isCovered(verdict)))
      this.links.setFaulty(kind, subject, verdict.state === 'failing');
    // The requests of an outage that is going on, or has just ended, must not become the service's usual past.
    if (kind === 'requests-failing' && lastMsOf(this.verdicts.periodsOf(kind, subject), isCovered, nowMs) === nowMs)
      this.sources.requests.excuse(subject);
  }

  addEvent(event: ChangeEvent, nowMs: number): void {
    const { kind, action, object, previous } = event;
    this.progress.observe(event, nowMs);
    if (kind === 'SERVICE' && action === 'removed')
      for (const known of [this.traffic, this.ports, this.progress, this.sources.requests]) known.forget(object.id);
    if (kind !== 'NODE') return;
    if (action === 'removed')
      for (const known of [this.nodes, this.hosts, this.clocks, this.disks, this.links, this.proxyProbes])
        known.forget(object.id);
    else if (object.status.state !== previous?.status.state && object.status.state !== 'DOWN') {
      this.hosts.forget(object.id);
      this.nodes.markReady(object.id, nowMs);
    }
  }
}
