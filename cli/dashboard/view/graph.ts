import type { Health, Network, Problem, Progress, Requests } from '../api.ts';

/** How a network policy treated traffic: `denied` if it blocked the traffic, `audit` if it would have. Neither counts as a fault. */
export type Denial = 'denied' | 'audit';

export type ViewName = 'services' | 'hosts';

/**
 * The object or edge that the side panel shows. It refers to cluster objects rather than to nodes of the map, so it stays valid when the
 * map is regrouped or shows another time.
 */
export type Selection = ObjectSelection | EdgeSelection;

interface ObjectSelection {
  readonly kind: 'service' | 'host' | 'network' | 'peer';
  readonly id: string;
}

export interface EdgeSelection {
  readonly kind: 'tunnels' | 'connections';
  /** The IDs of the hosts or peers at each end. */
  readonly from: readonly string[];
  readonly to: readonly string[];
}

export interface MapNode {
  /** What the node represents. A `group` is collapsed, and opens on a click. A `neighbour` stands for services outside the open group. */
  readonly kind: 'service' | 'host' | 'group' | 'neighbour' | 'domain' | 'peer';
  readonly id: string;
  readonly name: string;
  /** The name without its stack prefix, shown instead of the full name where a frame already names the stack. */
  readonly shortName?: string;
  readonly detail: string;
  readonly health: Health;
  /** The health of each task, or of each service in a group, drawn as dots. */
  readonly dots: readonly Health[];
  /** The IDs of the objects that this node represents. */
  readonly members: readonly string[];
  /** The part of the map that the node belongs in: a frame's ID, or one of `zones`. */
  readonly zone: string;
  /** What a click selects. */
  readonly selection?: Selection | undefined;
  readonly progress?: Progress | undefined;
  /** A second line of text, which takes the place of the dots. */
  readonly note?: string | undefined;
  /** The requests that come in through a domain. */
  readonly requests?: Requests | undefined;
  /** What a group contains, most important first. */
  readonly lines?: readonly CardLine[];
}

export const zones = { entries: 'entries', exits: 'exits', cards: 'cards', ring: 'ring' } as const;

export interface CardLine {
  readonly mark: Health | Denial | 'rollout' | 'domain' | 'requests';
  readonly name: string;
  readonly detail: string;
}

export interface MapEdge {
  readonly id: string;
  readonly source: string;
  readonly target: string;
  readonly name: string;
  readonly label: string;
  readonly health: Health;
  /** Whether a network policy denied traffic on this edge. Absent if the edge is also faulty, because the fault is shown instead. */
  readonly denial?: Denial | undefined;
  readonly bytesPerSecond: number;
  /** The fraction of the edge's tunnels that are encrypted, from 0 to 1. */
  readonly encryptedShare?: number;
  /** What a click on the edge selects. Absent for the edge from a domain to its service. */
  readonly selection?: EdgeSelection;
}

/** The frame that is drawn around the services of one stack. */
export interface Frame {
  readonly id: string;
  readonly name: string;
  readonly networks: readonly Network[];
  /** The stack's problems that colour none of its services, worst first. */
  readonly problems: readonly Problem[];
}

export interface Graph {
  readonly view: ViewName;
  /** The names of the open groups, outermost first. */
  readonly trail: readonly string[];
  /** The stack's name, if all cards on the map show services of one stack. */
  readonly caption?: string | undefined;
  readonly frames: readonly Frame[];
  readonly nodes: readonly MapNode[];
  readonly edges: readonly MapEdge[];
}

export function viewOf({ kind }: Selection): ViewName {
  return kind === 'host' || kind === 'tunnels' ? 'hosts' : 'services';
}

export function nodesByMember(nodes: readonly MapNode[]): ReadonlyMap<string, MapNode> {
  return new Map(nodes.flatMap((node) => node.members.map((id) => [id, node] as const)));
}

/** The ID of the node or edge that contains the selection. */
export function selectedId({ nodes, edges }: Graph, selection: Selection): string | undefined {
  if ('id' in selection) return nodesByMember(nodes).get(selection.id)?.id;
  const [from = '', to = ''] = [selection.from[0], selection.to[0]];
  const between = (a: string, b: string): string | undefined =>
    edges.find((edge) => edge.selection?.from.includes(a) && edge.selection.to.includes(b))?.id;
  return between(from, to) ?? (selection.kind === 'tunnels' ? between(to, from) : undefined);
}
