import type { Node, Service } from '../../../proto/model/index.ts';
import { countRequests, sumRequests, type RequestStats } from '../../../proto/model/routes/request-stats.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import {
  failureCount,
  FlowTotals,
  type FlowPeer,
  type NodeReport,
  type ReportKind,
  type TopologySnapshot,
} from '../../../proto/model/health/telemetry.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { portsTo } from '../../../proto/model/network/port-range.ts';
import { printable } from '../../base/io.ts';
import type { Control } from '../../client/control.ts';
import type { Context } from '../../context.ts';
import { fitTable } from '../../output/table.ts';
import { describeRequests, proxyName, type Traffic, type TrafficFilter } from '../../topology/traffic.ts';
import { FlowGaps } from './flow-gaps.ts';
import { flowListing, FlowSummary, rowsOf, type FlowRow } from './flow-rows.ts';
import { localTime } from './history-time.ts';

const spanMinutes = 5;
/**
 * How long to wait for the next batch of recorded traffic. The limit is short, so that an unavailable history does not delay someone who is
 * diagnosing a fault.
 */
const silenceMsMax = 5000;
const shownMax = { flows: 20, warnings: 5 };
const allTraffic: TrafficFilter = { hasFlow: () => true, hasRequests: () => true };

/**
 * Reads the recent traffic up to now, or up to the time of the `past` snapshot. A failure to read it is returned in the result's `error`.
 */
export async function readTraffic(
  context: Context,
  past?: TopologySnapshot,
  filter?: TrafficFilter,
): Promise<Traffic<FlowRow>> {
  const untilMs = past?.atMs ?? context.io.clock.now();
  const totals = new TrafficTotals(untilMs - spanMinutes * 60_000, untilMs, filter);
  if (!context.hasManager) return totals.failure('only the managers of a cluster record it');
  try {
    const control = await context.control();
    const [nodes, services] =
      past === undefined
        ? await Promise.all([control.list('NODE'), control.list('SERVICE')])
        : [past.nodes, past.services];
    // For current traffic, leave the end of the range open (0), because the nodes' clocks may be ahead of the client's.
    const range = { sinceMs: totals.sinceMs, untilMs: past?.atMs ?? 0 };
    await Promise.all([
      eachReport(control, 'flow', range, (report) => totals.addFlows(report)),
      // Read HTTP request counts if a service has a domain, and always for a past time, because the history does not record which services
      // had a domain.
      (past !== undefined || services.some(domainOf)) &&
        eachReport(control, 'stat', range, (report) => totals.addRequests(report)),
    ]);
    return totals.result(nodes, services);
  } catch (error) {
    // Fail the whole command on `forbidden`, because a credential that is limited to stacks sees too little to judge the network.
    if (context.io.signal.aborted || toAppError(error).code === 'forbidden') throw error;
    return totals.failure(toAppError(error).message);
  }
}

async function eachReport(
  control: Control,
  kind: ReportKind,
  range: { sinceMs: number; untilMs: number },
  add: (report: NodeReport) => void,
): Promise<void> {
  const { streamReports } = await import('../../client/telemetry.ts');
  const silence = new AbortController();
  const watchSilence = (): (() => void) => control.clock.after(silenceMsMax, () => silence.abort());
  let cancel = watchSilence();
  const signal = AbortSignal.any([control.signal, silence.signal]);
  try {
    for await (const { reports } of streamReports(control, kind, { ...range, signal })) {
      for (const report of reports) add(report);
      cancel();
      cancel = watchSilence();
    }
  } catch (error) {
    if (!silence.signal.aborted) throw error;
    throw new AppError('unavailable', "the manager's history does not answer; its event bus may be down", error);
  } finally {
    cancel();
  }
}

/** Merges all external clients into one row, and all addresses of a node into another. */
function clientOf(peer: FlowPeer): FlowPeer {
  if (peer.kind === 'external') return { ...peer, address: '', name: 'external' };
  return peer.kind === 'node' && peer.name !== '' ? { ...peer, address: '' } : peer;
}

/**
 * Adds the published port to a flow from an external client or a node, for which the task's node records only the container's port. A flow
 * from a service already has the published port.
 */
function withPublishedPort(row: FlowRow, ports: Service['ports'] = []): FlowRow {
  const [only, other] = portsTo(ports, row.port).filter((one) => one.protocol.toLowerCase() === row.protocol);
  const isArrival = row.via === 'published' && ['external', 'node'].includes(row.source.kind);
  return isArrival && only && !other ? { ...row, publishedPort: only.publishedPort } : row;
}

export class TrafficTotals {
  readonly sinceMs: number;
  readonly #untilMs: number;
  readonly #filter: TrafficFilter;
  readonly #flows = new FlowSummary(false);
  readonly #gaps = new FlowGaps();
  #requests: RequestStats[] = [];

  constructor(sinceMs: number, untilMs: number, filter: TrafficFilter = allTraffic) {
    this.sinceMs = sinceMs;
    this.#untilMs = untilMs;
    this.#filter = filter;
  }

  addFlows(report: NodeReport): void {
    this.#gaps.add(report);
    for (const row of rowsOf(report).filter(this.#filter.hasFlow))
      this.#flows.add({ ...row, source: clientOf(row.source) });
  }

  addRequests({ nodeId, requests }: NodeReport): void {
    const own = requests.filter(({ service }) => this.#filter.hasRequests({ service, nodeId }));
    if (own.length > 0) this.#requests = sumRequests([...this.#requests, ...own]);
  }

  result(nodes: readonly Node[], services: readonly Service[] = []): Traffic<FlowRow> {
    const [sinceMs, untilMs] = [this.sinceMs, this.#untilMs];
    const requests = this.#requests.map((stats) => {
      const total = countRequests(stats);
      return { service: stats.service, requests: total.requests, errors: total.errors };
    });
    const ports = new Map(services.map((service) => [service.spec.name, service.ports]));
    return {
      sinceMs,
      untilMs,
      flows: this.#flows.rows().map((row) => withPublishedPort(row, ports.get(row.destination.service))),
      requests: requests.toSorted((a, b) => a.service.localeCompare(b.service)),
      warnings: [...this.#gaps.take(), ...this.#gaps.finishStored(nodes, sinceMs, untilMs)],
    };
  }

  failure(error: string): Traffic<FlowRow> {
    return { sinceMs: this.sinceMs, untilMs: this.#untilMs, flows: [], requests: [], warnings: [], error };
  }
}

/**
 * Renders the traffic as lines with control characters escaped. If there are too many flows, the failed ones are shown first and then the
 * largest, and `advice` says how to see the rest.
 */
export function drawTraffic(
  traffic: Traffic<FlowRow>,
  isPast: boolean,
  width: number,
  { showsAll = false, advice = 'see `tsctl network flows`' }: { showsAll?: boolean; advice?: string } = {},
): string[] {
  const limits = showsAll ? { flows: Infinity, warnings: Infinity } : shownMax;
  const { requests, warnings, error, untilMs } = traffic;
  const flows = tableRows(traffic.flows);
  if (error !== undefined) return [printable(`traffic is not shown: ${error}`), ''];
  const period = isPast ? `the ${spanMinutes} minutes before ${localTime(untilMs)}` : `the last ${spanMinutes} minutes`;
  const failures = (row: FlowRow): number =>
    row.dnsError === undefined ? failureCount(row) + (row.denial?.attempts ?? 0) : row.connections;
  const bytes = (row: FlowRow): number => row.bytesSent + row.bytesReceived;
  const chosen = new Set(
    flows.toSorted((a, b) => failures(b) - failures(a) || bytes(b) - bytes(a)).slice(0, limits.flows),
  );
  const columns = flowListing(new Map())
    .columns.filter(({ wide }) => wide === undefined)
    .map((column) => (column.title === 'FAILURES' ? { ...column, detail: true as const } : column));
  const shown = flows.filter((row) => chosen.has(row));
  const more = (count: number, what: string): string[] => (count > 0 ? [`and ${count} more ${what}; ${advice}`] : []);
  const body = [
    ...(shown.length === 0 ? [] : fitTable(columns, shown, (width || 80) - 2)),
    ...more(flows.length - shown.length, 'flows'),
    ...requests.map((one) => printable(`${proxyName} → ${one.service}: ${describeRequests(one)}`)),
    ...warnings.slice(0, limits.warnings).map((warning) => printable(`warning: ${warning}`)),
    ...more(warnings.length - limits.warnings, 'warnings'),
  ];
  const title = flows.length + requests.length === 0 ? `no traffic was recorded in ${period}` : `traffic in ${period}`;
  return [title, ...body.map((line) => `  ${line}`), ''];
}

/** Adds up the flows that differ only in their network or in how the destination was addressed, and lists those ways in `via`. */
function tableRows(flows: readonly FlowRow[]): FlowRow[] {
  const { id } = flowListing(new Map());
  const groups = Map.groupBy(flows, (row) => `${id(row, true)} ${row.dnsError}`);
  return [...groups.values()].flatMap((group) => {
    // A row has room for one policy's denial, so each further policy keeps a row of its own.
    const first = group.find(({ denial }) => denial !== undefined)?.denial;
    const byPolicy = Map.groupBy(group, ({ denial = first }) => `${denial?.rule} ${denial?.audit}`);
    return [...byPolicy.values()].flatMap(sumRows);
  });
}

function sumRows(rows: readonly FlowRow[]): FlowRow[] {
  const base = rows.find(({ denial }) => denial !== undefined) ?? rows[0];
  if (base === undefined) return [];
  const { source, destination, network, denial } = base;
  const via = [...new Set(rows.flatMap(viaOf))].sort().join(', ') || '-';
  const noAttempts = denial && { denial: { ...denial, attempts: 0 } };
  const totals = new FlowTotals();
  const [total] = rows.map((row) => totals.addFlow({ ...noAttempts, ...row, source, destination, network, via }));
  return [{ ...base, ...total }];
}

/** Empty for a DNS lookup, and for a denial that only the enforcing node reported, because that node cannot see a virtual IP. */
function viaOf({ via, dnsError, denial, connections }: FlowRow): string[] {
  if (via !== '') return [via];
  return dnsError !== undefined || (denial !== undefined && connections === 0) ? [] : ['direct'];
}
