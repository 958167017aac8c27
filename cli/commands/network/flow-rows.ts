import { failureCount, FlowTotals } from '../../../proto/model/health/telemetry.ts';
import type { DnsFailure, Flow, FlowPeer, NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { Service } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Listing } from '../../output/list.ts';
import { matcherOf } from '../../output/match.ts';
import { decimalSize } from '../../output/units.ts';
import { shortName } from '../../topology/model.ts';
import { networkOwnerOf } from '../../topology/sidecars.ts';
import { localTime } from './history-time.ts';

/**
 * A row of `network flows`. A failed DNS lookup is shown as a flow with the protocol `dns`, whose destination is the name and whose
 * `connections` are queries.
 */
export interface FlowRow extends Flow {
  readonly dnsError?: string;
  /** The published port that leads to `port`, if there is exactly one. Only `network topology` sets this field. */
  readonly publishedPort?: number;
  readonly firstSeenMs: number;
  readonly lastSeenMs: number;
}

/** Hostnames by node ID. */
type Hostnames = ReadonlyMap<string, string>;

const rowsMax = 100_000;

export function rowsOf({ flows, dnsFailures, startMs, endMs }: NodeReport): FlowRow[] {
  return [...flows, ...dnsFailures.map(lookupFlow)].map((flow) => ({
    ...flow,
    firstSeenMs: startMs,
    lastSeenMs: endMs,
  }));
}

function lookupFlow({ source, name, code, count }: DnsFailure): Flow & { dnsError: string } {
  // Escape unprintable characters, because a container can put any bytes into a DNS name, including terminal escapes.
  const printable = name.replace(/[^!-~]/g, (character) => `\\${String(character.charCodeAt(0)).padStart(3, '0')}`);
  const destination = { kind: 'name', address: '', name: printable, service: '', nodeId: '' };
  const counts = { connections: count, bytesSent: 0, bytesReceived: 0, refused: 0, unanswered: 0, stalled: 0 };
  return { source, destination, protocol: 'dns', port: 53, network: '', via: '', ...counts, dnsError: code };
}

/** Adds up rows over time and, unless `byTask` is set, over the tasks of each service. */
export class FlowSummary {
  readonly #byTask: boolean;
  readonly #totalsByError = new Map<string | undefined, FlowTotals>();
  readonly #seen = new Map<Flow, Pick<FlowRow, 'firstSeenMs' | 'lastSeenMs'>>();

  constructor(byTask: boolean) {
    this.#byTask = byTask;
  }

  add(row: FlowRow): void {
    const group = (peer: FlowPeer): FlowPeer =>
      this.#byTask || peer.service === ''
        ? peer
        : { kind: 'service', address: '', name: peer.service, service: peer.service, nodeId: '' };
    const totals = this.#totalsByError.get(row.dnsError) ?? new FlowTotals();
    this.#totalsByError.set(row.dnsError, totals);
    const total = totals.addFlow({ ...row, source: group(row.source), destination: group(row.destination) });
    const { firstSeenMs, lastSeenMs } = this.#seen.get(total) ?? row;
    this.#seen.set(total, {
      firstSeenMs: Math.min(firstSeenMs, row.firstSeenMs),
      lastSeenMs: Math.max(lastSeenMs, row.lastSeenMs),
    });
    if (this.#seen.size > rowsMax)
      throw new AppError('invalid', `more than ${rowsMax} flows match; use --filter or a shorter time range`);
  }

  rows(): FlowRow[] {
    const compare = (a: FlowPeer, b: FlowPeer): number => peerName(a).localeCompare(peerName(b));
    return withDenials([...this.#seen].map(([total, seen]) => ({ ...total, ...seen }))).toSorted(
      (a, b) => compare(a.source, b.source) || compare(a.destination, b.destination) || a.port - b.port,
    );
  }
}

/**
 * Adds network policy denials to the rows of the denied flows. The node that enforces a policy reports the denial, whereas the client's
 * node reports the flow. A denial without a matching row stays a row of its own.
 */
function withDenials(rows: readonly FlowRow[]): FlowRow[] {
  const denials = rows.filter(({ denial }) => denial !== undefined);
  if (denials.length === 0) return [...rows];
  const keyOf = ({ source, destination, protocol, port, network }: FlowRow): string =>
    [peerName(source, true), peerName(destination, true), protocol, port, network].join(' ');
  const unjoined = Map.groupBy(denials, keyOf);
  const joined = rows
    .filter(({ denial }) => denial === undefined)
    // Give the denial to the row with the most failures, because the same peers may have one row for the virtual IP and one for the task's
    // address.
    .toSorted((a, b) => failureCount(b) - failureCount(a))
    .map((row) => {
      const denial = unjoined.get(keyOf(row))?.shift()?.denial;
      return denial === undefined ? row : { ...row, denial };
    });
  return [...joined, ...[...unjoined.values()].flat()];
}

function peerName({ name, address }: FlowPeer, full: boolean = false): string {
  return (full ? name : shortName(name)) || address;
}

function failuresOf(row: FlowRow): string {
  if (row.dnsError !== undefined) return `${row.connections} ${row.dnsError}`;
  const { denial } = row;
  // Subtract the denied attempts from the refused ones, because the source counts a denied attempt as refused.
  const counts = { ...row, refused: row.refused - (denial?.audit === false ? denial.attempts : 0) };
  return [
    ...(denial ? [`${denial.attempts} ${denial.audit ? 'would be denied' : 'denied'} by ${denial.rule}`] : []),
    ...(['refused', 'unanswered', 'stalled'] as const).flatMap((kind) =>
      counts[kind] > 0 ? `${counts[kind]} ${kind}` : [],
    ),
  ].join(', ');
}

export function flowListing(hostnames: Hostnames): Listing<FlowRow> {
  const nodeOf = ({ nodeId }: FlowPeer): string => hostnames.get(nodeId) ?? nodeId;
  const traffic =
    (value: (row: FlowRow) => string) =>
    (row: FlowRow): string =>
      row.dnsError === undefined ? value(row) : '-';
  const portOf = ({ port, protocol, dnsError, publishedPort = port }: FlowRow): string =>
    port === 0 || dnsError !== undefined
      ? protocol
      : `${publishedPort === port ? '' : `${publishedPort}->`}${port}/${protocol}`;
  return {
    id: (row, full) => `${peerName(row.source, full)} ${peerName(row.destination, full)} ${portOf(row)}`,
    columns: [
      { title: 'SOURCE', value: ({ source }, full) => peerName(source, full) },
      { title: 'DESTINATION', value: ({ destination }, full) => peerName(destination, full) },
      { title: 'PORT', value: portOf },
      { title: 'VIA', spare: 1, value: ({ via }) => via },
      { title: 'CONNECTIONS', value: traffic(({ connections }) => String(connections)) },
      { title: 'SENT', spare: 2, value: traffic(({ bytesSent }) => decimalSize(bytesSent)) },
      { title: 'RECEIVED', spare: 3, value: traffic(({ bytesReceived }) => decimalSize(bytesReceived)) },
      { title: 'FAILURES', value: failuresOf },
      { title: 'NETWORK', wide: true, value: ({ network }) => network },
      { title: 'SOURCE NODE', wide: true, value: ({ source }) => nodeOf(source) },
      { title: 'DESTINATION NODE', wide: true, value: ({ destination }) => nodeOf(destination) },
      { title: 'LAST SEEN', wide: true, value: ({ lastSeenMs }) => localTime(lastSeenMs) },
    ],
  };
}

const isDenied = ({ denial }: FlowRow): boolean => denial?.audit === false;
const hasFailed = (row: FlowRow): boolean => row.dnsError !== undefined || failureCount(row) > 0 || isDenied(row);
const statuses: Readonly<Record<string, (row: FlowRow) => boolean>> = {
  ok: (row) => !hasFailed(row),
  failed: hasFailed,
  refused: ({ refused }) => refused > 0,
  unanswered: ({ unanswered }) => unanswered > 0,
  stalled: ({ stalled }) => stalled > 0,
  denied: isDenied,
  audited: ({ denial }) => denial?.audit === true,
};

const choices: Readonly<Record<string, readonly [pattern: RegExp, description: string]>> = {
  status: [new RegExp(`^(${Object.keys(statuses).join('|')})$`), Object.keys(statuses).join(', ')],
  port: [/^\d{1,5}$/, 'a port number'],
  protocol: [/^(tcp|udp|icmp|sctp|dns|\d+)$/, 'tcp, udp, icmp, sctp, dns or a protocol number'],
  via: [/^(vip|published|multicast|broadcast|routed)$/, 'vip, published, multicast, broadcast or routed'],
};

/** Replaces a sidecar or its task in a filter by the service or task whose network it uses, because flows are recorded for that one. */
export function forNetworkOwner(filter: string, services: readonly Service[]): string {
  return filter.replace(/(?<=^(?:service|source|destination)=).+?(?=(?:\.\d+)?$)/, (name) =>
    networkOwnerOf(services, name),
  );
}

/**
 * Builds the predicate for the `--filter` values of `network flows`. Throws `invalid` for an unknown key, or a value that nothing can
 * match.
 */
export function flowMatcher(filters: readonly string[], hostnames: Hostnames): (row: FlowRow) => boolean {
  for (const [key, [pattern, description]] of Object.entries(choices)) {
    const wrong = filters.find((filter) => filter.startsWith(`${key}=`) && !pattern.test(filter.slice(key.length + 1)));
    if (wrong !== undefined) throw new AppError('invalid', `--filter ${wrong}: expected ${description}`);
  }
  const isPeer = (peer: FlowPeer, value: string): boolean =>
    [peer.service, peer.name, shortName(peer.name), peer.address].includes(value) ||
    (value === 'external' && peer.kind === value);
  const tests: Listing<FlowRow>['filters'] = {
    source: ({ source }, value) => isPeer(source, value),
    destination: ({ destination }, value) => isPeer(destination, value),
    service: ({ source, destination }, value) => source.service === value || destination.service === value,
    node: ({ source, destination }, value) =>
      [source, destination].some(({ nodeId }) => [nodeId, hostnames.get(nodeId)].includes(value)),
    network: ({ network }, value) => network === value,
    port: ({ port }, value) => port === Number(value),
    protocol: ({ protocol }, value) => protocol === value,
    via: ({ via }, value) => via === value,
    status: (row, value) => statuses[value]?.(row) === true,
  };
  return matcherOf({ id: () => '', columns: [], filters: tests }, filters);
}
