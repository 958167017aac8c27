import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import { layoutOf } from '../../proto/model/network/layout.ts';
import { hang } from '../base/wrap.ts';
import { pad, visibleLength } from '../output/table.ts';
import type { Paint } from '../output/paint.ts';
import { counted } from '../output/units.ts';
import {
  byNumber,
  encryptsAll,
  networksOf,
  observationOf,
  portLabelsOf,
  shortName,
  withoutPrefix,
  type ClusterNetwork,
  type Host,
  type NetworkFacts,
  type Topology,
} from './model.ts';
import { pathsOf, summarizePaths } from './paths.ts';
import { listedProblemsOf, problemsOf, reducedMtuPathsOf, type Problem } from './problems.ts';
import { describeBackends, drawHostTable, drawNextSteps, drawProblemSummary, type Overview } from './summary.ts';
import { describeIdle, pastVerdict } from './verdict.ts';
import { encryptsNetwork, noWorkloads, type Workloads } from './workloads.ts';

export interface PictureOptions {
  readonly columns: number;
  readonly paint: Paint;
  readonly traffic: readonly string[];
  /** The records from which a past topology was built. */
  readonly records?: Workloads | undefined;
  /** The hosts that have no path measurements for the time of a past topology. */
  readonly unmeasured?: readonly string[] | undefined;
  /** If present, a summary is drawn instead of a box for each host. */
  readonly overview?: Overview | undefined;
  /** Whether to name the backends of a virtual IP however many there are, as scripts that read the picture expect. */
  readonly namesAllBackends?: boolean;
  /** The network's part of the leader's list: its drawn entries, and those that are faults of hosts. Undefined if there is no leader to ask. */
  readonly listed?: { readonly entries: readonly string[]; readonly faults: readonly OpenProblem[] } | undefined;
}

const drawnMax = { hosts: 8, containers: 60, backends: 8, portsWidth: 44 };

/** Whether the boxes would fill several screens, so that a terminal should get a summary. */
export function isLarge({ hosts }: Topology): boolean {
  const containers = hosts.flatMap((host) => observationOf(host)?.containers ?? []);
  return hosts.length > drawnMax.hosts || containers.length > drawnMax.containers;
}

/** Draws hosts as boxes joined by the underlay, followed by the networks, the lines of `traffic` and the problems. */
export function drawTopology(
  topology: Topology,
  { paint, traffic, overview, namesAllBackends = false, listed, records = noWorkloads, ...options }: PictureOptions,
): string[] {
  const columns = Math.max(40, options.columns || 80);
  const layout = { columns, paint, namesAllBackends, isSummary: overview !== undefined };
  const networks = networksOf(topology);
  const measured = problemsOf(topology);
  const ofList = listedProblemsOf(topology, listed?.faults ?? []);
  // Count a host's measured faults only if the list has none for it, because both usually describe the same fault.
  const problems = [...ofList, ...measured.filter(({ host }) => !ofList.some((one) => one.host === host))];
  const boxOf = (host: Host): Box =>
    drawHost(host, problems.filter((problem) => problem.host === host.name).length, networks, layout);
  const hosts = topology.hosts.toSorted((a, b) => byNumber(a.name, b.name));
  const notes = [
    ...(topology.atMs === undefined ? drawPaths(topology) : []),
    ...reducedMtuPathsOf(topology).map((path) => `reduced path MTU  ${path}; reported to containers`),
  ];
  return [
    ...(overview
      ? drawHostTable(hosts, problems, overview, layout)
      : drawRows(hosts.map(boxOf), Math.min(columns, 160))),
    ...networks.flatMap((network) => drawNetwork(network, topology, records, layout)),
    ...(networks.length === 0 ? [] : ['']),
    ...traffic,
    ...notes.flatMap((text) => hang(text, columns)),
    ...(overview ? drawNextSteps(topology, overview, problems, columns) : []),
    ...describeIdle(topology, records, records.services).flatMap((text) => hang(paint('yellow', text), columns)),
    ...(topology.atMs !== undefined && problems.length === 0
      ? hang(pastVerdict(options.unmeasured), columns)
      : drawProblems(listed, measured, layout)),
  ];
}

interface Layout extends Pick<PictureOptions, 'columns' | 'paint' | 'namesAllBackends'> {
  readonly isSummary: boolean;
}

interface Box {
  readonly title: string;
  readonly lines: readonly string[];
}

function drawHost(host: Host, problemCount: number, networks: readonly ClusterNetwork[], layout: Layout): Box {
  const { paint, namesAllBackends: isPiped } = layout;
  const seen = observationOf(host);
  const name = `${host.name} ${seen?.vtep || host.address}`;
  const title = problemCount === 0 ? name : paint('red', `✗ ${name}`);
  if (seen === undefined) return { title, lines: [paint('red', 'unreachable')] };
  const own = networks.flatMap((network) => drawAttachments(network, host.name, paint));
  const loose = seen.containers.filter(({ devices }) => devices.length === 0).map(({ name }) => shortName(name));
  const broken =
    problemCount === 0
      ? []
      : [paint('red', `${problemCount} ${problemCount === 1 ? 'problem' : 'problems'}, see below`)];
  const ports = portLabelsOf(host);
  const lines = [
    ...own,
    ...loose.sort(byNumber),
    ...(ports.length === 0 ? [] : hang(`ports ${ports.join(' ')}`, isPiped ? Infinity : drawnMax.portsWidth)),
    ...broken,
  ];
  return { title, lines: lines.length === 0 ? ['no containers'] : lines };
}

function drawAttachments({ name, attachments }: ClusterNetwork, host: string, paint: Paint): string[] {
  const here = attachments
    .filter((attachment) => attachment.host === host)
    .sort((a, b) => byNumber(a.container, b.container));
  if (here.length === 0) return [];
  return [
    paint('cyan', name),
    ...here.flatMap(({ container, addresses, up, sidecars = [] }, index) => {
      const [branch, trunk] = index === here.length - 1 ? ['└', ' '] : ['├', '│'];
      const text = `${shortName(container)} ${addresses.join(' ')}`;
      return [
        `${branch} ${up ? text : paint('red', `${text} down`)}`,
        ...sidecars.toSorted(byNumber).map((one) => `${trunk} + ${shortName(one)}`),
      ];
    }),
  ];
}

const gap = 3;

/** Wraps the boxes into rows, each with its own underlay line. */
function drawRows(boxes: readonly Box[], columns: number): string[] {
  const widths = boxes.map(({ title, lines }) => Math.max(visibleLength(title) + 2, ...lines.map(visibleLength)) + 4);
  const rows: number[][] = [];
  let used = columns;
  for (const [index, width] of widths.entries()) {
    if (used + gap + width > columns) {
      rows.push([]);
      used = -gap;
    }
    rows.at(-1)?.push(index);
    used += gap + width;
  }
  return rows.flatMap((row) =>
    drawRow(
      row.flatMap((index) => boxes[index] ?? []),
      row.map((index) => widths[index] ?? 0),
    ),
  );
}

function drawRow(boxes: readonly Box[], widths: readonly number[]): string[] {
  const height = Math.max(...boxes.map(({ lines }) => lines.length));
  const join = (parts: readonly string[]): string => parts.join(' '.repeat(gap)).trimEnd();
  const middle = (width: number): number => Math.floor(width / 2);
  const line = widths.map((width) => `${'═'.repeat(middle(width))}╦${'═'.repeat(width - middle(width) - 1)}`);
  const top = boxes.map(({ title }, index) => {
    const width = widths[index] ?? 0;
    return `┌─ ${title} ${'─'.repeat(Math.max(0, width - visibleLength(title) - 5))}┐`;
  });
  const body = Array.from({ length: height }, (_, at) =>
    join(boxes.map(({ lines }, index) => `│ ${pad(lines[at] ?? '', (widths[index] ?? 0) - 4)} │`)),
  );
  return [
    line.join('═'.repeat(gap)),
    join(widths.map((width) => `${' '.repeat(middle(width))}║${' '.repeat(width - middle(width) - 1)}`)),
    join(top),
    ...body,
    join(widths.map((width) => `└${'─'.repeat(width - 2)}┘`)),
    '',
  ];
}

function drawNetwork(
  network: ClusterNetwork,
  topology: Topology,
  records: Workloads,
  { columns, paint, isSummary, namesAllBackends }: Layout,
): string[] {
  const { services } = topology;
  const { name, attachments, virtualAddresses } = network;
  const owners = new Map(
    attachments.flatMap((attachment) => attachment.addresses.map((address) => [address, attachment] as const)),
  );
  const describe = (backends: readonly string[]): string => {
    if (backends.length === 0) return paint('yellow', 'no tasks');
    const found = backends.map((backend) => owners.get(withoutPrefix(backend)) ?? { container: backend, host: '' });
    if (isSummary || (found.length > drawnMax.backends && !namesAllBackends))
      return describeBackends(
        found.length,
        found.flatMap(({ host }) => host || []),
      );
    return found
      .map(({ container }) => shortName(container))
      .toSorted(byNumber)
      .join(', ');
  };
  const facts = [
    ...describeNetwork({ ...network, encrypted: encryptsNetwork(topology, records, network.id) }),
    counted(attachments.length, 'container'),
  ];
  return [
    `${paint('cyan', name)}  ${facts.join('  ')}`,
    ...virtualAddresses.flatMap(({ address, backends }) => {
      const plain = withoutPrefix(address);
      return hang(`  ${services[plain] ?? 'service'} ${plain} → ${describe(backends)}`, columns);
    }),
    ...describeLayout(network).flatMap((line) => hang(`  ${line}`, columns)),
  ];
}

/** One line on an overlay network's layout and gateway. There is none for other networks. */
export function describeLayout(network: Pick<ClusterNetwork, 'vni' | 'singleInterface' | 'gateways'>): string[] {
  const { vni, gateways } = network;
  if (vni === 0) return [];
  return [`layout ${layoutOf(network)}${gateways ? `, gateway ${gateways.join(' and ')} on each host` : ''}`];
}

export function describeNetwork({ driver, vni, encrypted, subnets, attachments }: NetworkFacts): string[] {
  // Name the host of a local network, because bridges on different hosts have the same names.
  const place = vni > 0 ? [`VNI ${vni}`] : new Set(attachments.map(({ host }) => `on ${host}`));
  return [driver, ...place, ...(encrypted ? ['encrypted'] : []), ...subnets];
}

function drawPaths(topology: Topology): string[] {
  const summary = summarizePaths(topology, pathsOf(topology));
  return [
    ...(summary === undefined
      ? []
      : [`node paths  ${summary}${encryptsAll(topology) ? '; the routing mesh is encrypted' : ''}`]),
    '`tsctl network check` also tests containers, published ports, outbound traffic and DNS, and finds causes',
  ];
}

/** Draws the list's entries, and then the faults that this command has measured, which the list has only once they have lasted. */
export function drawProblems(
  listed: PictureOptions['listed'],
  measured: readonly Problem[],
  { columns, paint, isSummary }: Layout,
): string[] {
  const { entries = [] } = listed ?? {};
  if (entries.length + measured.length === 0)
    return [paint('green', 'no problems found in kernel state or on the tested paths')];
  const lines = isSummary
    ? drawProblemSummary(measured, columns, paint)
    : measured.map(({ host, problem }) => paint('red', `  ✗ ${host}: ${problem}`));
  if (listed === undefined) return [paint('red', 'problems:'), ...lines];
  return [
    ...(entries.length === 0 ? [] : [paint('red', 'problems:'), ...entries]),
    ...(lines.length === 0
      ? []
      : [paint('red', 'measured just now (`tsctl status` lists a fault once it has lasted):'), ...lines]),
  ];
}
