import { otherPeers, type Network, type Service } from '../api.ts';
import { nodesByMember, type Graph, type MapEdge, type MapNode } from './graph.ts';
import { groupNode, groupsOf } from './groups.ts';
import { worstHealth } from './health.ts';
import { describeFlows, total, type Model } from './model.ts';

/** Services, their networks and the traffic between them. */
export function serviceGraph(model: Model, groupId: string): Graph {
  const groups = groupsOf(model, 'services');
  const open = groups.find(({ id }) => id === groupId);
  const services = model.services.filter((service) => groups.length === 0 || open?.members.includes(service));
  const closed = groups.filter((group) => group !== open).map((group) => groupNode(model, 'services', group));
  const shown = services.map((service) => serviceNode(model, service));
  const candidates = [...peerNodes, ...shown, ...closed];
  const inScope = new Set((open === undefined ? [...shown, ...closed] : shown).map(({ id }) => id));
  const traffic = trafficEdges(model, candidates).filter(
    ({ source, target }) => open === undefined || inScope.has(source) || inScope.has(target),
  );
  const connected = new Set(traffic.flatMap(({ source, target }) => [source, target]));
  const networks = model.networks.filter(({ id }) => services.some(({ networkIds }) => networkIds.includes(id)));
  return {
    view: 'services',
    scope: open?.name ?? '',
    nodes: [...candidates.filter(({ id }) => inScope.has(id) || connected.has(id)), ...networks.map(networkNode)],
    edges: [...traffic, ...networks.flatMap((network) => attachments(network, services, traffic))],
  };
}

const peerNodes = Object.entries(otherPeers).map(([id, name]): MapNode => ({
  kind: 'peer',
  id,
  name,
  detail: '',
  health: 'unknown',
  tasks: [],
  members: [id],
}));

function serviceNode(model: Model, { id, name, state, health }: Service): MapNode {
  return { kind: 'service', id, name, detail: state, health, tasks: model.tasksOf(id), members: [id] };
}

function networkNode({ id, name, encrypted }: Network): MapNode {
  return { kind: 'network', id, name, detail: '', health: 'unknown', tasks: [], members: [id], encrypted };
}

function trafficEdges({ connections }: Model, nodes: readonly MapNode[]): MapEdge[] {
  const owners = nodesByMember(nodes);
  const bundles = Map.groupBy(connections, ({ from, to }) => `${owners.get(from.id)?.id} ${owners.get(to.id)?.id}`);
  return [...bundles].flatMap(([id, bundle]): MapEdge[] => {
    const [source, target] = [bundle[0]?.from, bundle[0]?.to].map((peer) => owners.get(peer?.id ?? ''));
    if (source === undefined || target === undefined || (source === target && source.kind === 'group')) return [];
    const flows = bundle.flatMap((connection) => connection.flows);
    return [
      {
        id,
        source: source.id,
        target: target.id,
        name: `${source.name} → ${target.name}`,
        label: describeFlows(flows),
        health: worstHealth(bundle),
        bytesPerSecond: total(flows, 'bytesPerSecond'),
        selection: { kind: 'connections', from: source.members, to: target.members },
      },
    ];
  });
}

/** The direction matters only for the layout, which puts a network below its front end and above its other services. */
function attachments(network: Network, services: readonly Service[], traffic: readonly MapEdge[]): MapEdge[] {
  const members = services.filter(({ networkIds }) => networkIds.includes(network.id));
  const inner = traffic.filter(({ source }) => members.some(({ id }) => id === source));
  const depth = ({ id, ports, networkIds }: Service): number =>
    (inner.some(({ target }) => target === id) ? 100 : 0) + (ports === '' ? 10 : 0) + networkIds.length;
  return members
    .toSorted((a, b) => depth(a) - depth(b))
    .map(({ id }, index) => ({
      id: index === 0 ? `${id} ${network.id}` : `${network.id} ${id}`,
      source: index === 0 ? id : network.id,
      target: index === 0 ? network.id : id,
      name: '',
      label: '',
      health: 'unknown',
      bytesPerSecond: 0,
    }));
}
