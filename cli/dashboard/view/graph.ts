import type { Health, Task } from '../api.ts';

export type ViewName = 'services' | 'hosts';

/** What the side panel shows. It refers to objects and not to the map, so it survives regrouping and moves in time. */
export type Selection = ObjectSelection | EdgeSelection;

interface ObjectSelection {
  readonly kind: 'service' | 'host' | 'network' | 'peer' | 'group';
  readonly id: string;
}

export interface EdgeSelection {
  readonly kind: 'tunnels' | 'connections';
  /** The IDs of the hosts or peers at each end. */
  readonly from: readonly string[];
  readonly to: readonly string[];
}

export interface MapNode extends ObjectSelection {
  readonly name: string;
  readonly detail: string;
  readonly health: Health;
  readonly tasks: readonly Task[];
  /** The IDs of the objects that it stands for. */
  readonly members: readonly string[];
  readonly encrypted?: boolean;
}

export interface MapEdge {
  readonly id: string;
  readonly source: string;
  readonly target: string;
  readonly name: string;
  readonly label: string;
  readonly health: Health;
  readonly bytesPerSecond: number;
  /** The share of its tunnels that are encrypted, from 0 to 1. */
  readonly encryptedShare?: number;
  /** Absent for a service's attachment to a network. */
  readonly selection?: EdgeSelection;
}

export interface Graph {
  readonly view: ViewName;
  /** The name of the open group; empty in the overview. */
  readonly scope: string;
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
  const owners = nodesByMember(nodes);
  if ('id' in selection) return owners.get(selection.id)?.id;
  const [from, to] = [selection.from, selection.to].map(([id = '']) => owners.get(id)?.id);
  const between = (a?: string, b?: string): string | undefined =>
    edges.find(({ source, target }) => source === a && target === b)?.id;
  return between(from, to) ?? (selection.kind === 'tunnels' ? between(to, from) : undefined);
}
