import { otherPeers, type Service } from '../api.ts';
import { cardOf } from './cards.ts';
import { nodesByMember, zones, type Frame, type Graph, type MapEdge, type MapNode } from './graph.ts';
import { capacityOf } from './grid.ts';
import { descend, shortName, stacksOf, type Group, type Scope } from './groups.ts';
import { isFaulty, worstFirst, worstHealth } from './health.ts';
import { describeLastRun, describeNextRun } from './jobs.ts';
import { denialOf, describeFlows, total, type Connection, type Model } from './model.ts';
import { ofGroup, ofService } from './problems.ts';
import { describeErrors, requestsOf } from './requests.ts';
import { describeProgress } from './rollout.ts';
import { errorHealth, harmedDomains } from './service-domains.ts';
import { counted } from './text.ts';

/**
 * The graph of services in their stacks, and of the traffic between them. If the services do not fit, the graph has one card for each group
 * of services instead.
 */
export function serviceGraph(model: Model, scope: Scope): Graph {
  const { opened, services, groups } = descend(model, scope, ({ id }, depth) => id === scope.path[depth]);
  const common = { view: 'services', trail: opened.map(({ name }) => name) } as const;
  const ids = new Set(services.map(({ id }) => id));
  if (groups.length > 0) {
    const nodes = groups.map((group) => cardOf(model, group, ids));
    const edges = trafficEdges(model.connections, nodes);
    const [stack, other] = stacksOf(services);
    return {
      ...common,
      caption: other ? undefined : stack?.name,
      frames: [],
      nodes,
      edges: edges.filter(({ source, target }) => source !== target),
    };
  }
  const stacks = stacksOf(services);
  const shown = stacks.flatMap(({ id, members }) => members.map((service) => serviceNode(model, service, id)));
  const connections = model.connections.filter(({ from, to }) => ids.has(from.id) || ids.has(to.id));
  const { columns } = capacityOf(scope.area);
  // Leave room in the row of traffic sources for the clients, the standalone containers and a neighbouring stack.
  const domains = domainNodes(model, services, Math.max(1, columns - 2));
  const entries = [...new Set(domains.values())];
  const outside = outsideNodes(model, ids, connections, {
    [zones.entries]: columns - entries.length,
    [zones.exits]: columns,
  });
  const routes = [...domains].map(([serviceId, node]) => routeEdge(model, node, serviceId));
  return {
    ...common,
    frames: stacks.map((stack) => frameOf(model, stack)),
    nodes: [...entries, ...shown, ...outside],
    edges: [...trafficEdges(connections, [...shown, ...outside]), ...routes],
  };
}

function frameOf({ networks, problems = [] }: Model, { id, name, members }: Group<Service>): Frame {
  const used = new Set(members.flatMap(({ networkIds }) => networkIds));
  return {
    id,
    name,
    networks: networks.filter((network) => used.has(network.id)),
    problems: worstFirst(ofGroup(problems, members)),
  };
}

function serviceNode(model: Model, service: Service, zone: string): MapNode {
  const { id, name, state, health, progress, job } = service;
  return {
    kind: 'service',
    id,
    name,
    shortName: shortName(service),
    detail: progress ? describeProgress(progress) : job ? describeLastRun(job) : state,
    note: job && describeNextRun(job),
    health,
    dots: model.tasksOf(id).map((task) => task.health),
    members: [id],
    zone,
    selection: { kind: 'service', id },
    progress,
  };
}

const pill = { detail: '', health: 'unknown', dots: [], members: [], zone: zones.entries } as const;

/**
 * The map node that shows each service's domains, by service ID. There are at most `countMax` nodes, so the remaining services share the
 * last one. The history has no domains, so a service that got requests in the past has a node without a domain's name.
 */
function domainNodes(model: Model, services: readonly Service[], countMax: number): Map<string, MapNode> {
  const served = services.filter(({ domains, requests }) => domains.length > 0 || requests !== undefined);
  const groups = Map.groupBy(served, (_, index) => Math.min(index, countMax - 1));
  return new Map(
    [...groups.values()].flatMap((group) => {
      const names = group.flatMap(({ domains }) => (domains.length > 0 ? domains : 'Visitors'));
      const [id = '', isShared] = [group[0]?.id, group.length > 1];
      const node: MapNode = {
        ...pill,
        kind: 'domain',
        id: `domain:${id}`,
        name: names.join(', '),
        shortName: isShared
          ? counted(names.length, 'domain')
          : `${names[0]}${names.length > 1 ? ` +${names.length - 1}` : ''}`,
        requests: requestsOf(group),
        selection: isShared ? { kind: 'peer', id: 'clients' } : { kind: 'service', id },
      };
      const certificates = group
        .flatMap((service) => ofService(model.problems ?? [], service.id))
        .filter(({ kind }) => kind.startsWith('certificate-'));
      const shown = { ...node, health: worstHealth([...certificates, ...harmedDomains(model, group)]) };
      return group.map((service) => [service.id, shown] as const);
    }),
  );
}

/** The edge from a domain to its service. It shows the state of the service's worst route, or the share of errors if that is worse. */
function routeEdge(model: Model, { id: source, name: sourceName }: MapNode, target: string): MapEdge {
  const domains = model.domainsOf(target);
  const service = model.services.find(({ id }) => id === target);
  const [route] = worstFirst(domains.map((domain) => domain.route).filter(isFaulty));
  const affected = domains.filter((domain) => domain.route.state === route?.state);
  const share = affected.length < domains.length ? `${affected.length} of ${domains.length} ` : '';
  const ofRoute = route && {
    name: affected.map(({ name }) => name).join(', '),
    label: `${share}${route.state}`,
    health: route.health,
  };
  // The maintenance page has the status 503, so those errors are no news.
  const ofErrors = route?.state !== 'maintenance' &&
    service?.requests && {
      name: sourceName,
      label: describeErrors(service.requests),
      health: errorHealth(model, service),
    };
  const [fault] = worstFirst([ofRoute || [], ofErrors || []].flat().filter(isFaulty));
  return {
    id: `${source} ${target}`,
    source,
    target,
    name: '',
    label: '',
    health: 'unknown',
    bytesPerSecond: 0,
    ...fault,
  };
}

/**
 * The map nodes for the peers and other stacks at the far end of the connections. Those that do not fit into their row are combined into
 * one map node.
 */
function outsideNodes(
  model: Model,
  inside: ReadonlySet<string>,
  connections: readonly Connection[],
  room: Readonly<Record<string, number>>,
): MapNode[] {
  const [callers, callees] = [
    new Set(connections.map(({ from }) => from.id)),
    new Set(connections.map(({ to }) => to.id)),
  ];
  const ownStacks = new Set(model.services.filter(({ id }) => inside.has(id)).map(({ stack }) => `stack:${stack}`));
  const peers = Object.entries(otherPeers).map(([id, name]): MapNode => ({
    ...pill,
    kind: 'peer',
    id,
    name,
    members: [id],
    selection: { kind: 'peer', id },
  }));
  const others = model.services.filter(({ id }) => !inside.has(id) && (callers.has(id) || callees.has(id)));
  const neighbours = stacksOf(others).map(({ id, name, members }): MapNode => ({
    ...pill,
    kind: 'neighbour',
    id: `neighbour:${id}`,
    name: ownStacks.has(id) ? 'Other services' : name,
    members: members.map((service) => service.id),
  }));
  const connected = [...peers, ...neighbours].filter(({ members }) =>
    members.some((id) => callers.has(id) || callees.has(id)),
  );
  const rows = Map.groupBy(connected, ({ members }) =>
    members.some((id) => callers.has(id)) ? zones.entries : zones.exits,
  );
  return [...rows].flatMap(([zone, nodes]): MapNode[] => {
    const countMax = room[zone] ?? 1;
    if (nodes.length <= countMax) return nodes.map((node) => ({ ...node, zone }));
    const members = nodes.slice(countMax - 1).flatMap((node) => node.members);
    const [from, to] = zone === zones.entries ? [members, [...inside]] : [[...inside], members];
    const rest: MapNode = {
      ...pill,
      kind: 'peer',
      id: `more:${zone}`,
      name: `${nodes.length - countMax + 1} more`,
      members,
      zone,
      selection: { kind: 'connections', from, to },
    };
    return [...nodes.slice(0, countMax - 1).map((node) => ({ ...node, zone })), rest];
  });
}

function trafficEdges(connections: readonly Connection[], nodes: readonly MapNode[]): MapEdge[] {
  const owners = nodesByMember(nodes);
  const bundles = Map.groupBy(connections, ({ from, to }) => `${owners.get(from.id)?.id} ${owners.get(to.id)?.id}`);
  return [...bundles].flatMap(([id, bundle]): MapEdge[] => {
    const [source, target] = [bundle[0]?.from, bundle[0]?.to].map((peer) => owners.get(peer?.id ?? ''));
    if (source === undefined || target === undefined) return [];
    const flows = bundle.flatMap((connection) => connection.flows);
    return [
      {
        id,
        source: source.id,
        target: target.id,
        name: `${source.name} → ${target.name}`,
        label: describeFlows(flows),
        health: worstHealth(bundle),
        denial: denialOf(flows),
        bytesPerSecond: total(flows, 'bytesPerSecond'),
        selection: { kind: 'connections', from: source.members, to: target.members },
      },
    ];
  });
}
