import type { Host } from '../api.ts';
import { nodesByMember, zones, type Graph, type MapEdge, type MapNode } from './graph.ts';
import { hostGroups, type Group, type Scope } from './groups.ts';
import { isFaulty, worstHealth } from './health.ts';
import { describeTunnel, pairKey, total, type Link, type Model } from './model.ts';
import { aroundHost } from './problems.ts';
import { byteRate, counted } from './text.ts';

/** From this many nodes on a ring, edge labels omit the hostnames, which would cover the boxes of neighbouring hosts. */
const crowdedNodesMin = 9;

/** Hosts and the tunnels between them. The stack filter limits only the tasks. */
export function hostGraph(whole: Model, { stack, path }: Omit<Scope, 'area'>): Graph {
  const shown = new Set(whole.services.filter((one) => stack === undefined || one.stack === stack).map(({ id }) => id));
  const model: Model = { ...whole, tasksOf: (id) => whole.tasksOf(id).filter(({ serviceId }) => shown.has(serviceId)) };
  const groups = hostGroups(model);
  const open = groups.find(({ id }) => id === path[0]);
  const nodes =
    groups.length > 0 && open === undefined ? groups.map((group) => groupNode(model, group)) : hostNodes(model, open);
  const owners = nodesByMember(nodes);
  const bundles = Map.groupBy(model.links, ({ from, to }) =>
    pairKey(owners.get(from.id)?.id ?? '', owners.get(to.id)?.id ?? ''),
  );
  const edges = nodes.flatMap((source, index) =>
    nodes
      .slice(index + 1)
      .flatMap((target) => edgeOf(source, target, bundles.get(pairKey(source.id, target.id)) ?? [], nodes.length)),
  );
  return { view: 'hosts', trail: open ? [open.name] : [], frames: [], nodes, edges };
}

/** Lists the services that have tasks on a host, as in `shop_db, shop_web×6`. */
export function describeServices(model: Model, hostId: string): string {
  const tasks = Map.groupBy(model.tasksOf(hostId), ({ serviceId }) => serviceId);
  return model.services
    .flatMap(({ id, name }) => {
      const count = tasks.get(id)?.length ?? 0;
      return count === 0 ? [] : `${name}${count > 1 ? `×${count}` : ''}`;
    })
    .join(', ');
}

function hostNodes(model: Model, open: Group<Host> | undefined): MapNode[] {
  const isShown = (host: Host): boolean => open?.members.includes(host) ?? true;
  const nodes = model.hosts.filter(isShown).map(({ id, name, health, role, state }): MapNode => {
    const dots = model.tasksOf(id).map((task) => task.health);
    const { length: problems } = aroundHost(model.problems ?? [], { id, name });
    const summary = problems > 0 ? counted(problems, 'problem') : counted(dots.length, 'task');
    const detail = `${role} · ${state === 'ready' ? summary : state}`;
    return {
      kind: 'host',
      id,
      name,
      detail,
      health,
      dots,
      members: [id],
      zone: zones.ring,
      selection: { kind: 'host', id },
    };
  });
  const members = model.hosts.filter((host) => !isShown(host));
  return members.length === 0
    ? nodes
    : [...nodes, groupNode(model, { id: 'other-hosts', name: 'Other hosts', members })];
}

/** The node for a collapsed group of hosts. It counts the faults of its hosts and of the links between them. */
function groupNode(model: Model, { id, name, members }: Group<Host>): MapNode {
  const ids = new Set(members.map((member) => member.id));
  const inner = model.links.filter(({ from, to }) => ids.has(from.id) && ids.has(to.id));
  const faults = [...members, ...inner].filter(isFaulty);
  const dots = members.flatMap((member) => model.tasksOf(member.id)).map((task) => task.health);
  const summary = faults.length > 0 ? `${faults.length} failing` : counted(dots.length, 'task');
  return {
    kind: 'group',
    id,
    name,
    detail: `${counted(members.length, 'host')} · ${summary}`,
    health: worstHealth([...members, ...faults]),
    dots,
    members: [...ids],
    zone: zones.ring,
  };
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
