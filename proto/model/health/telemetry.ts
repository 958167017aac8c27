import type { DnsFailure } from '../../gen/tallship/v1/DnsFailure.ts';
import type { Flow } from '../../gen/tallship/v1/Flow.ts';
import type { FlowPeer } from '../../gen/tallship/v1/FlowPeer.ts';
import type { TimelineEventInput } from '../../gen/tallship/v1/TimelineEvent.ts';

export type { ContainerStats } from '../../gen/tallship/v1/ContainerStats.ts';
export type { NetworkOutage } from '../../gen/tallship/v1/NetworkOutage.ts';
export type { NodeReport } from '../../gen/tallship/v1/NodeReport.ts';
export type { PathSample } from '../../gen/tallship/v1/PathSample.ts';
export type { TopologySnapshot } from '../../gen/tallship/v1/TopologySnapshot.ts';
export type { DnsFailure, Flow, FlowPeer };

export const reportPeriodMs = 5000;
/** The shortest interval that a report covers when the leader asks for it early. The CPU usage of a shorter one would be mostly noise. */
export const flushedPeriodMsMin = 1000;
export const historyMs = 24 * 3600_000;
/** An agent answers a resend request with at most this many reports. */
export const reportsPerResend = 24;
export const flowsPerReportMax = 2000;
export const dnsFailuresPerReportMax = 200;

const timelineEventsMax = 1000;

export interface TimelineEvent extends TimelineEventInput {
  readonly atMs: number;
  readonly outcome: 'success' | 'warning' | 'failure' | 'info';
  readonly title: string;
}

/** The newest `timelineEventsMax` events, newest first. Of events with the same time, the later one in `events` counts as newer. */
export function newestEvents(events: readonly TimelineEvent[]): TimelineEvent[] {
  return events
    .toSorted((a, b) => a.atMs - b.atMs)
    .slice(-timelineEventsMax)
    .reverse();
}

export type ReportKind = 'flow' | 'stat';

export function reportSubject(kind: ReportKind, nodeId: string): string {
  return kind === 'flow' ? `ts.flow.${nodeId}.report` : `ts.stat.${nodeId}`;
}

export function resendSubject(nodeId: string): string {
  return `ts.resend.${nodeId}`;
}

const counters = ['connections', 'bytesSent', 'bytesReceived', 'refused', 'unanswered', 'stalled'] as const;
export type FlowCounts = Pick<Flow, (typeof counters)[number]>;

export function failureCount({
  refused,
  unanswered,
  stalled,
}: Pick<Flow, 'refused' | 'unanswered' | 'stalled'>): number {
  return refused + unanswered + stalled;
}

/** Whether a flow counts the copies of multicast or broadcast datagrams that reached one container. Its receiver's node reports it. */
export const isCopy = ({ via }: Pick<Flow, 'via'>): boolean => via === 'multicast' || via === 'broadcast';

/** The kind of group that an address in canonical form stands for, if any. A subnet's broadcast address is not recognized. */
export function groupKindOf(address: string): 'multicast' | 'broadcast' | undefined {
  if (address === '255.255.255.255') return 'broadcast';
  return /^(22[4-9]\.|23\d\.|ff[\da-f]{2}:)/.test(address) ? 'multicast' : undefined;
}

/** Adds up flows, and failed lookups, that differ only in their counts. */
export class FlowTotals {
  readonly #flows = new Map<string, Flow>();
  readonly #dnsFailures = new Map<string, DnsFailure>();

  /** Adds a flow to its running total and returns that total, which later calls update in place. */
  addFlow(flow: Flow): Flow {
    const key = `${peerKey(flow.source)} ${peerKey(flow.destination)} ${flow.protocol} ${flow.port} ${flow.via} ${flow.network} ${flow.denial?.rule} ${flow.denial?.audit}`;
    const known = this.#flows.get(key);
    const total = known ?? { ...flow };
    if (known === undefined) this.#flows.set(key, total);
    else for (const counter of counters) total[counter] += flow[counter];
    if (flow.routedNetwork !== undefined) total.routedNetwork = flow.routedNetwork;
    if (known?.denial && flow.denial)
      known.denial = { ...flow.denial, attempts: known.denial.attempts + flow.denial.attempts };
    return total;
  }

  addDnsFailure(failure: DnsFailure): DnsFailure {
    const key = `${peerKey(failure.source)} ${failure.code} ${failure.name}`;
    const total = this.#dnsFailures.get(key) ?? { ...failure, count: 0 };
    total.count += failure.count;
    this.#dnsFailures.set(key, total);
    return total;
  }

  /** The totals that fit into one report, and how many were dropped. Flows that failed are kept first, and then the largest. */
  limited(): { flows: Flow[]; dnsFailures: DnsFailure[]; dropped: number } {
    const bytes = (flow: Flow): number => flow.bytesSent + flow.bytesReceived;
    const failures = (flow: Flow): number => failureCount(flow) + (flow.denial?.attempts ?? 0);
    const flows = largest(this.#flows, flowsPerReportMax, (a, b) => failures(b) - failures(a) || bytes(b) - bytes(a));
    const dnsFailures = largest(this.#dnsFailures, dnsFailuresPerReportMax, (a, b) => b.count - a.count);
    const dropped = this.#flows.size - flows.length + this.#dnsFailures.size - dnsFailures.length;
    return { flows, dnsFailures, dropped };
  }
}

function largest<T>(items: ReadonlyMap<string, T>, count: number, order: (a: T, b: T) => number): T[] {
  const all = [...items.values()];
  return all.length <= count ? all : all.toSorted(order).slice(0, count);
}

function peerKey({ kind, address, name, nodeId }: FlowPeer): string {
  return `${kind}/${address}/${name}/${nodeId}`;
}
