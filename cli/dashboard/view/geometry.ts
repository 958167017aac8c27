import type { Graph, MapEdge, MapNode } from './graph.ts';
import { isFaulty, worstFirst } from './health.ts';

export interface Point {
  readonly x: number;
  readonly y: number;
}

interface Size {
  readonly width: number;
  readonly height: number;
}

/** `x` and `y` are its centre. */
type Box = Point & Size;

export type Positions = ReadonlyMap<string, Point>;

const origin: Point = { x: 0, y: 0 };
const nodeGap = 20;

/** Sizes do not depend on state, so that scaling a service moves nothing. */
export function sizeOf({ kind }: MapNode): Size {
  if (kind === 'network' || kind === 'peer') return { width: 156, height: 30 };
  return { width: kind === 'group' ? 184 : 164, height: 68 };
}

function overlap(a: Box, b: Box, gap: number): boolean {
  return Math.abs(a.x - b.x) < (a.width + b.width) / 2 + gap && Math.abs(a.y - b.y) < (a.height + b.height) / 2 + gap;
}

/** Hosts form a full mesh, whose edges are all visible only on a ring. */
export function ring(nodes: readonly MapNode[]): Positions {
  const radius = Math.max(Math.min(nodes.length * 50, 230), nodes.length * 27);
  const start = -Math.PI / 2 - (nodes.length % 2 === 0 ? Math.PI / nodes.length : 0);
  return new Map(
    nodes.map(({ id }, index) => {
      const angle = start + (2 * Math.PI * index) / nodes.length;
      return [id, { x: 1.45 * radius * Math.cos(angle), y: radius * Math.sin(angle) }];
    }),
  );
}

const columnsMax = 6;
const cell: Size = { width: 210, height: 116 };

/** A layered layout puts all services of a network into one row. This wraps the rows of a layout that is too wide to read. */
export function wrapRows({ nodes, edges }: Graph, positions: Positions): Positions {
  const points = [...positions].sort(([, a], [, b]) => a.y - b.y || a.x - b.x);
  const xs = points.map(([, { x }]) => x);
  if (Math.max(...xs) - Math.min(...xs) <= columnsMax * cell.width) return positions;
  // Nodes without traffic go last, where they are in no edge's way.
  const busy = new Set(edges.flatMap(({ source, target, selection }) => (selection ? [source, target] : [])));
  const idle = nodes.filter(({ id }) => !busy.has(id));
  const layers = [
    ...Map.groupBy(
      points.map(([id]) => id).filter((id) => busy.has(id)),
      (id) => Math.round((positions.get(id)?.y ?? 0) / cell.height),
    ).values(),
    ...[true, false].map((isNetwork) =>
      idle.filter(({ kind }) => (kind === 'network') === isNetwork).map(({ id }) => id),
    ),
  ];
  const rows = layers.flatMap((layer) => [
    ...Map.groupBy(layer, (_, index) => Math.floor(index / columnsMax)).values(),
  ]);
  return new Map(
    rows.flatMap((row, y) => row.map((id, x) => [id, { x: (x - row.length / 2) * cell.width, y: y * cell.height }])),
  );
}

interface PlacementOptions {
  /** The nodes on screen, which never move. */
  readonly current: Positions;
  /** Where nodes were when they were last shown. */
  readonly remembered: Positions;
  /** A layout from scratch, for nodes that were never shown. */
  readonly fresh: Positions;
}

/** Adds new nodes to the map, each in the free space nearest to where it belongs. */
export function place({ nodes, edges, view }: Graph, { current, remembered, fresh }: PlacementOptions): Positions {
  const boxes = new Map<string, Box>();
  for (const node of nodes) {
    const point = current.get(node.id);
    if (point !== undefined) boxes.set(node.id, { ...point, ...sizeOf(node) });
  }
  const besideNeighbour = (id: string): Point => {
    const ends = edges.map(({ source, target }) => [source, target]).filter((pair) => pair.includes(id));
    const anchor = (view === 'services' && ends.flat().find((end) => boxes.has(end))) || '';
    const [own = origin, planned = origin, actual = origin] = [fresh.get(id), fresh.get(anchor), boxes.get(anchor)];
    return { x: own.x + actual.x - planned.x, y: own.y + actual.y - planned.y };
  };
  for (const node of nodes.filter(({ id }) => !boxes.has(id))) {
    const wanted = remembered.get(node.id) ?? besideNeighbour(node.id);
    boxes.set(node.id, nearestFree({ ...wanted, ...sizeOf(node) }, [...boxes.values()]));
  }
  return new Map([...boxes].map(([id, { x, y }]) => [id, { x, y }]));
}

function nearestFree(box: Box, taken: readonly Box[]): Box {
  for (let step = 0; ; step += 1) {
    const [radius, angle] = [Math.ceil(step / 8) * nodeGap, (step * Math.PI) / 4];
    const moved = { ...box, x: box.x + 2 * radius * Math.cos(angle), y: box.y + radius * Math.sin(angle) };
    if (!taken.some((other) => overlap(moved, other, step === 0 ? nodeGap : 2.5 * nodeGap))) return moved;
  }
}

export interface Route {
  readonly edge: MapEdge;
  /** The distance of the curve's control point from the straight line. */
  readonly bend: number;
  readonly label: Point;
  /** False where the label would cover something more important. */
  readonly hasRoom: boolean;
}

const bends = [0, 70, -70, 150, -150, 240, -240, 340, -340];
/** Places along an edge, from the middle outwards. */
const stops = [0.5, 0.42, 0.58, 0.34, 0.66, 0.26, 0.74, 0.18, 0.82];

/** Bends edges around nodes and finds room for their labels. Failing edges choose first. */
export function route({ nodes, edges }: Graph, positions: Positions): Route[] {
  const boxes = nodes.map((node) => ({ id: node.id, ...(positions.get(node.id) ?? origin), ...sizeOf(node) }));
  const taken: Box[] = [...boxes];
  const directions = new Set(edges.map(({ source, target }) => `${source} ${target}`));
  const routeOf = (edge: MapEdge): Route => {
    const [from = origin, to = origin] = [positions.get(edge.source), positions.get(edge.target)];
    if (edge.source === edge.target)
      return { edge, bend: 84, label: { x: from.x + 112, y: from.y - 32 }, hasRoom: true };
    const obstacles = boxes.filter(({ id }) => id !== edge.source && id !== edge.target);
    const along = (bend: number, size: Size): Box[] =>
      stops.map((stop) => ({ ...pointOn(from, to, bend, stop), ...size }));
    const isClear = (box: Box, others: readonly Box[]): boolean => !others.some((other) => overlap(box, other, 2));
    const choices = directions.has(`${edge.target} ${edge.source}`) ? bends.filter((bend) => bend > 0) : bends;
    const bend =
      choices.find((one) => along(one, { width: 16, height: 16 }).every((box) => isClear(box, obstacles))) ??
      choices[0] ??
      0;
    const size = isFaulty(edge) ? { width: 44 + 8 * edge.label.length, height: 28 } : { width: 76, height: 20 };
    const label = edge.label === '' ? undefined : along(bend, size).find((box) => isClear(box, taken));
    if (label !== undefined) taken.push(label);
    return { edge, bend, label: label ?? pointOn(from, to, bend, 0.5), hasRoom: label !== undefined };
  };
  return worstFirst(edges).map(routeOf);
}

/** A point on a quadratic Bézier curve. */
function pointOn(from: Point, to: Point, bend: number, stop: number): Point {
  const [dx, dy] = [to.x - from.x, to.y - from.y];
  const offset = (2 * stop * (1 - stop) * bend) / (Math.hypot(dx, dy) || 1);
  return { x: from.x + dx * stop - dy * offset, y: from.y + dy * stop + dx * offset };
}
