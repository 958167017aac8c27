import type { Service } from '../../../proto/model/index.ts';
import { formatPorts } from '../../../proto/model/network/port-range.ts';
import { hang } from '../../base/wrap.ts';
import { fitTable, pad, type Column } from '../../output/table.ts';
import { counted, listSome } from '../../output/units.ts';
import { byNumber, observationOf, portLabelsOf, tunnelAddressOf, type Topology } from '../model.ts';
import { describeRanges, percent, tunnelName } from '../paths.ts';
import { describeLayout, describeNetwork, drawProblems, type PictureOptions } from '../picture.ts';
import { commandFor, listHosts } from '../summary.ts';
import { pastVerdict } from '../verdict.ts';
import { labelOf, type Member } from './members.ts';
import { hostsOf, type Part } from './select-part.ts';
import { isWorking, type MeasuredTunnel } from './tunnels.ts';

export interface PartOptions extends Pick<PictureOptions, 'columns' | 'paint' | 'traffic' | 'listed' | 'unmeasured'> {
  /** Whether every task, tunnel and fault gets a line of its own. */
  readonly isWide: boolean;
  /** The subnet of each host, by the host's name. */
  readonly subnets: Readonly<Record<string, string>>;
  readonly hasOtherProblems: boolean;
}

const listedMax = { tunnels: 10, names: 6 };
/** A table with more rows continues beside itself, as far as the terminal's width allows. */
const rowsMax = 20;
const blockGap = ' │ ';

/** Draws one part in detail: its networks, its tasks, its tunnels, the lines of `traffic` and its problems. */
export function drawPart(topology: Topology, part: Part, options: PartOptions): string[] {
  const { columns, paint, traffic, isWide, listed, hasOtherProblems } = options;
  const { subject, networks, faults, idle } = part;
  const title = `${subject.kind} ${subject.name}`;
  const isHost = subject.kind === 'host';
  const facts = isHost ? describeHost(topology, part, options) : [describeMembers(part.members)];
  const sections = [
    [
      [paint('cyan', title), ...facts].join('  '),
      ...networks.flatMap((one) => [
        `  ${[one.name, ...describeNetwork(one)].join('  ')}`,
        ...describeLayout(one).map((line) => `    ${line}`),
      ]),
    ],
    ...(isHost ? [drawHostMembers(part, options)] : drawServices(part, options)),
    drawTunnels(topology, part, options),
  ];
  const untested = part.tunnels.filter(({ state }) => state === 'unknown').length;
  const caveat = untested === 0 ? '' : ` (${counted(untested, 'tunnel')} not tested)`;
  const verdict =
    topology.atMs === undefined
      ? `no network problems found for ${title}${caveat}`
      : pastVerdict(options.unmeasured, title);
  const isAllClear = topology.atMs === undefined && idle.length === 0;
  const isHealthy = faults.length + (listed?.entries.length ?? 0) === 0;
  return [
    ...sections.flatMap((lines) => (lines.length === 0 ? [] : [...lines, ''])),
    ...traffic,
    ...idle.map((line) => paint('yellow', line)),
    ...(isHealthy
      ? [isAllClear ? paint('green', verdict) : verdict]
      : drawProblems(listed, faults, { columns, paint, isSummary: !isWide })),
    ...(isHealthy && hasOtherProblems
      ? [paint('yellow', `the rest of the cluster has problems; see \`${commandFor(topology)}\``)]
      : []),
  ].flatMap((line) => hang(line, columns));
}

function describeHost(topology: Topology, { subject, members }: Part, { subnets, paint }: PartOptions): string[] {
  const host = topology.hosts.find(({ name }) => name === subject.name);
  if (host === undefined) return [];
  const [address, subnet, seen] = [tunnelAddressOf(host), subnets[host.name], observationOf(host)];
  const others = seen?.addresses?.filter((one) => one !== address) ?? [];
  return [
    subnet === undefined ? address : `${address} in ${subnet}`,
    ...labelled('also', others),
    seen === undefined ? paint('red', 'unreachable') : countMembers(members),
    ...labelled('ports', portLabelsOf(host)),
  ];
}

function labelled(label: string, items: readonly string[]): string[] {
  return items.length === 0 ? [] : [`${label} ${items.join(', ')}`];
}

function countMembers(members: readonly Member[]): string {
  if (members.length === 0) return 'no tasks';
  return counted(members.length, members.every(({ service }) => service !== '') ? 'task' : 'container');
}

function describeMembers(members: readonly Member[]): string {
  const hosts = hostsOf(members);
  if (hosts.length === 0) return countMembers(members);
  const placed = members.filter(({ host }) => host !== '');
  const rest = placed.length < members.length ? `, ${members.length - placed.length} without a host` : '';
  return `${countMembers(placed)} on ${hosts.length > 2 ? `${hosts.length} hosts` : hosts.join(' and ')}${rest}`;
}

function drawHostMembers({ members }: Part, options: PartOptions): string[] {
  if (members.length === 0) return [];
  const table: Column<Member>[] = [
    { title: 'TASK', value: labelOf },
    { title: 'NETWORKS', value: ({ addresses }) => Object.keys(addresses).join(', ') || '-' },
    { title: 'ADDRESSES', value: ({ addresses }) => Object.values(addresses).flat().join(', ') || '-' },
  ];
  return ['tasks', ...drawTable(table, members, options), ...drawNotes(members, options)];
}

/** Draws a section for each service, and one for the containers without a service. */
function drawServices(part: Part, options: PartOptions): string[][] {
  const byService = Map.groupBy(part.members, ({ service }) => service);
  const names = new Set([...byService.keys(), ...part.services.map(({ spec }) => spec.name)]);
  return [...names].sort(byNumber).map((name) => {
    const members = byService.get(name) ?? [];
    const service = part.services.find(({ spec }) => spec.name === name);
    const used = new Set(members.flatMap(({ addresses }) => Object.keys(addresses)));
    const networks = [...new Set(part.networks.map((one) => one.name))].filter((one) => used.has(one));
    const table: Column<Member>[] = [
      nameColumn(name, members, options),
      { title: 'HOST', value: ({ host }) => host || '-' },
      ...networks.map((title) => ({ title, value: ({ addresses }: Member) => addresses[title]?.join(' ') || '-' })),
    ];
    const heading = [
      options.paint('cyan', name || 'without a service'),
      ...(part.subject.kind === 'service' ? [] : [countMembers(members)]),
      ...(service === undefined ? [] : describeService(service, part)),
    ];
    return [heading.join('  '), ...drawTable(table, members, options), ...drawNotes(members, options)];
  });
}

/** A long table has only the slots, without the service's name in each row, so that more blocks fit side by side. */
function nameColumn(service: string, members: readonly Member[], { isWide }: PartOptions): Column<Member> {
  if (service === '') return { title: 'CONTAINER', value: labelOf };
  const slotOf = (member: Member): string => labelOf(member).slice(service.length + 1);
  const isLong = !isWide && members.length > rowsMax && members.every(slotOf);
  return isLong ? { title: 'SLOT', value: slotOf } : { title: 'TASK', value: labelOf };
}

function describeService({ virtualAddresses, ports }: Service, { networks }: Part): string[] {
  const own = networks.flatMap(({ id }) => virtualAddresses.filter(({ networkId }) => networkId === id));
  const addresses = own.flatMap(({ ipv4, ipv6 }) => [ipv4, ipv6].filter(Boolean));
  const published = ports.map(
    (port) =>
      `${port.hostIp && `${port.hostIp}:`}${port.publishedPort === 0 ? '*' : formatPorts(port, 'publishedPort')}->${formatPorts(port, 'targetPort')}/${port.protocol.toLowerCase()}`,
  );
  return [...labelled('virtual IP', addresses), ...labelled('ports', published)];
}

function drawNotes(members: readonly Member[], { paint, isWide }: PartOptions): string[] {
  const nameOf = (one: Member): string =>
    labelOf(one) === one.service ? `${one.service} on ${one.host}` : labelOf(one);
  const list = (own: readonly Member[]): string =>
    own.length > 2 && own.length === members.length
      ? `all ${countMembers(own)}`
      : listSome(own.map(nameOf), isWide ? Infinity : listedMax.names);
  return [...Map.groupBy(members, ({ note }) => note)].flatMap(([note, own]) =>
    note === undefined ? [] : `  ${paint('yellow', `${note}:`)} ${list(own)}`,
  );
}

/** Draws a row for each pair of hosts. Many pairs are summarized, unless the subject is a host. */
function drawTunnels(topology: Topology, { subject, tunnels }: Part, options: PartOptions): string[] {
  if (tunnels.length === 0) return [];
  const kinds = [false, true].filter((kind) => tunnels.some(({ encrypted }) => encrypted === kind));
  const pairs = [...Map.groupBy(tunnels, ({ from, to }) => [from, to].sort().join(' ')).values()];
  const addresses = new Map(topology.hosts.map((host) => [host.name, tunnelAddressOf(host)]));
  const ends: Column<MeasuredTunnel[]>[] =
    subject.kind === 'host'
      ? [
          { title: 'PEER', value: ([one]) => one?.to ?? '' },
          { title: 'ADDRESS', spare: 1, value: ([one]) => addresses.get(one?.to ?? '') ?? '' },
        ]
      : [{ title: 'HOSTS', value: ([one]) => `${one?.from} ↔ ${one?.to}` }];
  const table: Column<MeasuredTunnel[]>[] = [
    ...ends,
    ...kinds.map((kind) => ({
      title: tunnelName(topology, kind),
      value: (pair: MeasuredTunnel[]) => describeTunnel(pair.find(({ encrypted }) => encrypted === kind)),
    })),
  ];
  if (options.isWide || subject.kind === 'host' || pairs.length <= listedMax.tunnels)
    return ['tunnels', ...drawTable(table, pairs, options)];
  const summaries = kinds.flatMap((kind) => {
    const own = tunnels.filter(({ encrypted }) => encrypted === kind);
    const faulty = own.filter((one) => !isWorking(one) && one.state !== 'unknown');
    return [
      `  ${kind ? 'WireGuard' : 'VXLAN'}  ${summarizeTunnels(own)}`,
      ...describeByHost(faulty, listedMax.tunnels).map((line) => `    ${options.paint('red', `✗ ${line}`)}`),
    ];
  });
  return ['tunnels (`-o wide` lists each one)', ...summaries];
}

/** Lists tunnels under the hosts that have most of them, so that a host that is cut off takes one line. */
function describeByHost(tunnels: readonly MeasuredTunnel[], linesMax: number): string[] {
  const ends = tunnels.flatMap(({ from, to }) => [
    { host: from, peer: to },
    { host: to, peer: from },
  ]);
  const [most] = [...Map.groupBy(ends, ({ host }) => host)].sort(([, a], [, b]) => b.length - a.length);
  if (most === undefined) return [];
  if (linesMax === 0) return [`and ${tunnels.length} more`];
  const [host, own] = most;
  const rest = tunnels.filter(({ from, to }) => from !== host && to !== host);
  return [`${host} ↔ ${listHosts(own.map(({ peer }) => peer))}`, ...describeByHost(rest, linesMax - 1)];
}

function summarizeTunnels(tunnels: readonly MeasuredTunnel[]): string {
  const untested = tunnels.filter(({ state }) => state === 'unknown').length;
  return [
    `${tunnels.filter(isWorking).length} of ${tunnels.length} up`,
    ...(untested > 0 ? [`${untested} not tested`] : []),
    ...describeRanges(tunnels),
  ].join(', ');
}

function describeTunnel(tunnel: MeasuredTunnel | undefined): string {
  if (tunnel === undefined) return '-';
  const { state, loss, rttMs, mtu } = tunnel;
  if (state === 'unknown') return 'not tested';
  if (state === 'down') return '✗ down';
  if (state === 'lossy') return `✗ ${percent(loss)} loss`;
  if (!isWorking(tunnel)) return '✗ MTU black hole';
  return ['up', rttMs !== undefined && `${rttMs.toFixed(1)} ms`, mtu && `MTU ${mtu}`].filter(Boolean).join(', ');
}

/** Draws an indented table. A long and narrow one is set in blocks side by side, each of which is read downwards. */
function drawTable<Row>(
  table: readonly Column<Row>[],
  rows: readonly Row[],
  { columns, isWide }: PartOptions,
): string[] {
  if (rows.length === 0) return [];
  const [header = '', ...lines] = fitTable(table, rows, columns - 2);
  const width = lines.reduce((most, { length }) => Math.max(most, length), header.length);
  const fitting = Math.floor((columns - 2 + blockGap.length) / (width + blockGap.length));
  const count = isWide ? 1 : Math.max(1, Math.min(fitting, Math.ceil(lines.length / rowsMax)));
  const height = Math.ceil(lines.length / count);
  const blocks = Array.from({ length: count }, (_, at) => [header, ...lines.slice(at * height, (at + 1) * height)]);
  return Array.from({ length: height + 1 }, (_, at) =>
    `  ${blocks.map((block) => pad(block[at] ?? '', width)).join(blockGap)}`.trimEnd(),
  );
}
