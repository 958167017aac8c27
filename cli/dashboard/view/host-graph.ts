import type { Host } from '../api.ts';
import { nodesByMember, type Graph, type MapEdge, type MapNode } from './graph.ts';
import { groupNode, groupsOf, type Group } from './groups.ts';
import { isFaulty } from './health.ts';
import { describeTunnel, pairKey, total, type Link, type Model } from './model.ts';
import { byteRate, counted } from './text.ts';

/** On a ring this full, a label with both hostnames would cover the boxes of neighbouring hosts. */
const crowdedNodesMin = 9;

/** Hosts and the tunnels between them. */
export function hostGraph(model: Model, groupId: string): Graph {
  const groups = groupsOf(model, 'hosts');
  const open = groups.find(({ id }) => id === groupId);
  const nodes =
    groups.length > 0 && open === undefined
      ? groups.map((group) => groupNode(model, 'hosts', group))
      : hostNodes(model, open);
  const owners = nodesByMember(nodes);
  const bundles = Map.groupBy(model.links, ({ from, to }) =>
    pairKey(owners.get(from.id)?.id ?? '', owners.get(to.id)?.id ?? ''),
  );
  const edges = nodes.flatMap((source, index) =>
    nodes
      .slice(index + 1)
      .flatMap((target) => edgeOf(source, target, bundles.get(pairKey(source.id, target.id)) ?? [], nodes.length)),
  );
  return { view: 'hosts', scope: open?.name ?? '', nodes, edges };
}

function hostNodes(model: Model, open: Group | undefined): MapNode[] {
  const isShown = (host: Host): boolean => open?.members.includes(host) ?? true;
  const nodes = model.hosts.filter(isShown).map(({ id, name, health, role, state }): MapNode => {
    const tasks = model.tasksOf(id);
    const detail = `${role} · ${state === 'ready' ? counted(tasks.length, 'task') : state}`;
    return { kind: 'host', id, name, detail, health, tasks, members: [id] };
  });
  const members = model.hosts.filter((host) => !isShown(host));
  return members.length === 0
    ? nodes
    : [...nodes, groupNode(model, 'hosts', { id: 'other-hosts', name: 'Other hosts', members })];
}

function edgeOf(source: MapNode, target: MapNode, links: readonly Link[], nodeCount: number): MapEdge[] {
  const worst = links.find(({ health }) => health !== 'unknown') ?? links[0];
  if (worst === undefined) return [];
  const tunnels = links.flatMap((link) => link.tunnels);
  const faults = links.filter(isFaulty).length;
  const bytesPerSecond = total(
    links.flatMap(({ flows }) => flows),
    'bytesPerSecond',
  );
  let label = describeTunnel(worst.tunnels[0]);
  const omitsNames = nodeCount >= crowdedNodesMin && source.kind === 'host' && target.kind === 'host';
  if (faults > 1) label = `${faults} links failing`;
  else if (faults === 1 && !omitsNames) label = `${worst.name} ${label}`;
  else if (faults === 0 && bytesPerSecond > 0) label = byteRate(bytesPerSecond);
  return [
    {
      id: pairKey(source.id, target.id),
      source: source.id,
      target: target.id,
      name: `${source.name} ↔ ${target.name}`,
      label,
      health: worst.health,
      bytesPerSecond,
      encryptedShare: tunnels.filter(({ encrypted }) => encrypted).length / (tunnels.length || 1),
      selection: { kind: 'tunnels', from: source.members, to: target.members },
    },
  ];
}
