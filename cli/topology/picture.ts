import type { Observation } from '../../proto/model/index.ts';
import { pad, visibleLength } from '../output/table.ts';
import type { Paint } from '../output/paint.ts';
import {
  isEncrypted,
  networksOf,
  observationOf,
  shortName,
  withoutPrefix,
  type ClusterNetwork,
  type Host,
  type Topology,
} from './model.ts';
import { pathsOf, summarizePaths } from './paths.ts';
import { problemsOf, reducedMtuPathsOf } from './problems.ts';

/** Draws hosts as boxes joined by the underlay, followed by the networks, the lines of `traffic` and the problems. */
export function drawTopology(
  topology: Topology,
  columns: number,
  paint: Paint,
  traffic: readonly string[] = [],
): string[] {
  const networks = networksOf(topology);
  const problems = problemsOf(topology);
  const boxes = topology.hosts.map((host) => {
    const count = problems.filter((problem) => problem.host === host.name).length;
    return drawHost(host, count, networks, paint);
  });
  return [
    ...drawRows(boxes, Math.max(40, Math.min(columns, 160))),
    ...networks.flatMap((network) => drawNetwork(network, topology, paint)),
    ...(networks.length === 0 ? [] : ['']),
    ...traffic,
    ...(topology.atMs === undefined ? drawPaths(topology) : []),
    ...reducedMtuPathsOf(topology).map((path) => `reduced path MTU  ${path}; reported to containers`),
    ...(topology.atMs !== undefined && problems.length === 0
      ? ['no outage was recorded for this time']
      : drawProblems(problems, paint)),
  ];
}

interface Box {
  readonly title: string;
  readonly lines: readonly string[];
}

function drawHost(host: Host, problemCount: number, networks: readonly ClusterNetwork[], paint: Paint): Box {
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
  const lines = [...own, ...loose, ...drawPorts(seen), ...broken];
  return { title, lines: lines.length === 0 ? ['no containers'] : lines };
}

function drawAttachments({ name, attachments }: ClusterNetwork, host: string, paint: Paint): string[] {
  const here = attachments.filter((attachment) => attachment.host === host);
  if (here.length === 0) return [];
  return [
    paint('cyan', name),
    ...here.map(({ container, addresses, up }, index) => {
      const branch = index === here.length - 1 ? '└' : '├';
      const text = `${shortName(container)} ${addresses.join(' ')}`;
      return `${branch} ${up ? text : paint('red', `${text} down`)}`;
    }),
  ];
}

function drawPorts({ publishedPorts }: Observation): string[] {
  if (publishedPorts.length === 0) return [];
  const ports = publishedPorts.map(
    ({ protocol, hostIp, port }) => `${hostIp === '' ? '' : `${hostIp}:`}${port}/${protocol}`,
  );
  return [`ports ${[...new Set(ports)].join(' ')}`];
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

function drawNetwork(network: ClusterNetwork, topology: Topology, paint: Paint): string[] {
  const { services } = topology;
  const { name, driver, vni, subnets, attachments, virtualAddresses } = network;
  const owners = new Map(
    attachments.flatMap(({ container, addresses }) =>
      addresses.map((address) => [address, shortName(container)] as const),
    ),
  );
  // Bridges belong to one host each, and have the same names there.
  const owner = vni > 0 ? [] : [...new Set(attachments.map(({ host }) => `on ${host}`))];
  const facts = [
    driver,
    ...owner,
    ...(vni > 0 ? [`VNI ${vni}`] : []),
    ...(isEncrypted(topology, network.id) ? ['encrypted'] : []),
    ...subnets,
    `${attachments.length} ${attachments.length === 1 ? 'container' : 'containers'}`,
  ];
  return [
    `${paint('cyan', name)}  ${facts.join('  ')}`,
    ...virtualAddresses.map(({ address, backends }) => {
      const plain = withoutPrefix(address);
      const targets = backends.map((backend) => owners.get(withoutPrefix(backend)) ?? backend).toSorted(byNumber);
      return `  ${services[plain] ?? 'service'} ${plain} → ${targets.length === 0 ? paint('yellow', 'no tasks') : targets.join(', ')}`;
    }),
  ];
}

/** `web.2` before `web.10`. */
const byNumber = new Intl.Collator('en', { numeric: true }).compare;

function drawPaths(topology: Topology): string[] {
  const summary = summarizePaths(topology, pathsOf(topology));
  const encryptsAll = topology.hosts.some((host) => observationOf(host)?.encryption?.all);
  return [
    ...(summary === undefined ? [] : [`node paths  ${summary}${encryptsAll ? '; the routing mesh is encrypted' : ''}`]),
    '`tsctl network check` also tests containers, published ports, outbound traffic and DNS, and finds causes',
  ];
}

function drawProblems(problems: ReturnType<typeof problemsOf>, paint: Paint): string[] {
  if (problems.length === 0) return [paint('green', 'no problems found in kernel state or on the tested paths')];
  const lines = problems.map(({ host, problem }) => paint('red', `  ✗ ${host}: ${problem}`));
  return [paint('red', 'problems:'), ...lines];
}
