/** Chooses the node for each volume and directory of an import, and checks that the cluster has no other data under its name. */
import { noUsage, type DiskUsage } from '../../../../proto/base/free-space.ts';
import { command } from '../../../../proto/base/text/command-line.ts';
import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { VolumeCopy } from '../../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { acceptsTasks } from '../../../../proto/model/cluster/shutdown.ts';
import { isWithin, type ContentHost } from '../../../../proto/model/images/content.ts';
import { isBindSource, joinedServicesOf, lackingPlacement, type Node } from '../../../../proto/model/index.ts';
import { hostLabel, isNamedHost } from '../../../../proto/model/stacks/host-ties.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import { isOnNoNode } from '../../../content/bound-volumes.ts';
import { listVolumeCopies } from '../../volume/cluster.ts';
import { isRemovable } from '../../volume/leftovers.ts';
import type { DataItem, Share } from './data-plan.ts';
import type { PathFacts } from './docker-types.ts';
import { runStep, type Import } from './node-steps.ts';
import { measurePaths } from './survey.ts';

export interface PlacedItem extends DataItem {
  readonly node: Node;
  /** `inPlace` is a directory of the Docker host that the stack takes over. `own` is a read-only path that the node already has. */
  readonly action: 'copy' | 'inPlace' | 'own';
  readonly size: DiskUsage;
}

export interface PlacementFacts {
  readonly specs: readonly ServiceSpec[];
  readonly nodes: readonly Node[];
  /** The node that is the Docker host. */
  readonly local: Node | undefined;
  /** The node that the user has named. */
  readonly chosen: Node | undefined;
  readonly paths: ReadonlyMap<string, PathFacts>;
}

export async function findLocalNode({ context, daemon }: Import, nodes: readonly Node[]): Promise<Node | undefined> {
  const query = { path: daemon.rootDirectory };
  const hosts = await Promise.all(
    nodes.map(async ({ id }) => (await context.engine(id)).json<ContentHost>('GET', '/content/host', { query })),
  );
  return nodes[hosts.findIndex(({ bootId, pathId }) => bootId.trim() === daemon.bootId && pathId === daemon.pathId)];
}

/** Why a service cannot run on a node, as the predicate of a sentence about that node. */
export function obstacleTo(spec: ServiceSpec, node: Node): string | undefined {
  if (!acceptsTasks(node)) return 'accepts no tasks';
  const host = spec.labels[hostLabel];
  if (host !== undefined && !isNamedHost(node, host)) return `is not the project's host, which is ${host}`;
  return lackingPlacement(node, spec.task)?.one;
}

/** The services that must share a node with the users of an item. */
function groupOf(item: DataItem, items: readonly DataItem[], specs: readonly ServiceSpec[]): ServiceSpec[] {
  const ties = [
    ...items.map(({ services }) => services),
    ...specs.map(({ name, task }) => [name, ...joinedServicesOf(task.container)]),
  ];
  const names = new Set(item.services);
  for (const name of names) for (const other of ties.filter((tie) => tie.includes(name)).flat()) names.add(other);
  return specs.filter(({ name }) => names.has(name));
}

/** Puts all data on one node as far as the services' constraints allow, as it was on one host before. */
export async function placeItems(
  run: Import,
  items: readonly DataItem[],
  facts: PlacementFacts,
): Promise<PlacedItem[]> {
  const { specs, nodes, local, chosen, paths } = facts;
  const sources = items.map(({ source }) => source);
  const reports = await Promise.all(
    nodes.map(async (node) => {
      const { taken = [], copied = [], freeBytes = 0 } = await runStep(run, node, { type: 'describe', sources });
      return { node, taken, copied, freeBytes };
    }),
  );
  const ranked = reports
    .filter(({ node }) => chosen === undefined || node.id === chosen.id)
    .toSorted(
      (a, b) =>
        Number(b.node === local) - Number(a.node === local) ||
        b.copied.length - a.copied.length ||
        Math.round(b.freeBytes / 1e9) - Math.round(a.freeBytes / 1e9),
    );
  const copies = await listVolumeCopies(await run.context.control());
  const conflicts: string[] = [];
  const inTheWay: [DataItem, VolumeCopy][] = [];
  const placed = items.map((item): Omit<PlacedItem, 'size'> => {
    const group = groupOf(item, items, specs);
    const report = ranked.find(({ node }) => group.every((spec) => obstacleTo(spec, node) === undefined));
    if (report === undefined)
      throw noNode(
        item,
        group,
        ranked.map(({ node }) => node),
      );
    const { node } = report;
    const isTaken = report.taken.includes(item.source);
    const isInPlace = node === local && item.isAbsolute && paths.get(item.source)?.realPath === item.from;
    if (item.isAbsolute && !item.isWritten && (isInPlace || isTaken)) return { ...item, node, action: 'own' };
    const isOwn = (nodeId: string): boolean =>
      (isInPlace && nodeId === node.id) ||
      reports.some(
        (one) => one.node.id === nodeId && one.copied.includes(item.source) && !one.taken.includes(item.source),
      );
    const known = copies.filter(({ source, nodeId }) => isWithin(source, item.source) && !isOwn(nodeId));
    for (const copy of known) {
      const { source, hostname, nodeId, status } = copy;
      // Docker's own directory, which an earlier stack has used in place, is no other data.
      if (nodeId !== local?.id || !isWithin(paths.get(source)?.realPath ?? source, item.from))
        inTheWay.push([item, copy]);
      else if (status !== 'stale')
        conflicts.push(
          `an earlier stack has used ${source} on ${hostname}; release it with ${command('volume', 'forget', source, hostname)}`,
        );
    }
    if (known.length === 0 && isTaken && !isInPlace)
      conflicts.push(describeConflict(item, { source: item.source, hostname: node.description.hostname }));
    return { ...item, node, action: isInPlace ? 'inPlace' : 'copy' };
  });
  for (const [item, copy] of inTheWay) conflicts.push(await describeKnown(run, item, copy));
  if (conflicts.length > 0)
    throw new AppError('conflict', ['an import never overwrites data in the cluster:', ...conflicts].join('\n  '));
  const sizes = await measurePaths(
    run.host,
    placed.flatMap(({ action, from }) => (action === 'copy' ? from : [])),
  );
  const measured = placed.map((item) => ({ ...item, size: sizes.get(item.from) ?? noUsage }));
  for (const [node, own] of Map.groupBy(measured, (item) => item.node))
    await runStep(run, node, { type: 'describe', sources: [], sizes: sizesOf(own) });
  return measured;
}

/** Throws unless a node shows each share. An empty directory in place of one that has files is only its mount point. */
export async function requireShares(run: Import, nodes: readonly Node[], shares: readonly Share[]): Promise<void> {
  if (shares.length === 0) return;
  const sources = shares.map(({ path }) => path);
  const replies = await Promise.all(nodes.map((node) => runStep(run, node, { type: 'describe', sources })));
  for (const { path, isEmpty } of shares)
    if (isEmpty ? await isOnNoNode(run.context, path) : !replies.some(({ taken }) => taken?.includes(path)))
      throw new AppError(
        'failedPrecondition',
        `${path} is on a network file system that no node has; mount it there first`,
      );
}

/** The sizes of the items that are copied, by source. */
export function sizesOf(items: readonly PlacedItem[]): Record<string, DiskUsage> {
  return Object.fromEntries(items.filter(({ action }) => action === 'copy').map(({ source, size }) => [source, size]));
}

function noNode(item: DataItem, group: readonly ServiceSpec[], nodes: readonly Node[]): AppError {
  const reasons = nodes.flatMap((node) => {
    const spec = group.find((one) => obstacleTo(one, node) !== undefined);
    return spec === undefined ? [] : `for ${spec.name}, ${node.description.hostname} ${obstacleTo(spec, node)}`;
  });
  const cause = reasons.join('; ') || 'the node must be up, and run this version of Tallship';
  return new AppError('failedPrecondition', `no node can take ${item.name}: ${cause}`);
}

async function describeKnown({ context }: Import, item: DataItem, copy: VolumeCopy): Promise<string> {
  if (!isBindSource(copy.source) || (await isRemovable(context, copy))) return describeConflict(item, copy);
  const release = command('volume', 'forget', copy.source, copy.hostname);
  return `${item.name} already exists on ${copy.hostname}; rename ${copy.source} there, and release it with ${release}`;
}

function describeConflict(
  { name }: DataItem,
  { source, hostname, leftover }: Pick<VolumeCopy, 'source' | 'hostname' | 'leftover'>,
): string {
  const remove = command('--node', hostname, 'volume', 'rm', ...(leftover ? ['--leftover'] : []), source);
  const advice =
    isBindSource(source) && !leftover
      ? `rename ${source} there`
      : `if you do not need that copy, delete it with ${remove}`;
  return `${name} already exists on ${hostname}; ${advice}`;
}
