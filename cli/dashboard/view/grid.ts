/**
 * Divides the map's area into slots, so that everything fits without shrinking the text. The slots depend only on how many nodes there
 * are, never on their state or traffic.
 */
import { boundsOf, type Box, type Size } from './geometry.ts';
import { zones, type Graph } from './graph.ts';

export interface Grid {
  /** The boxes in which nodes can be placed, by zone and in reading order. */
  readonly slots: ReadonlyMap<string, readonly Box[]>;
  /** Extra rows of slots for each zone, for map nodes that are added later. */
  readonly spare: ReadonlyMap<string, readonly Box[]>;
  /**
   * Narrower slots for the rows of traffic sources (entries) and destinations (exits). They are used when new traffic adds more nodes than
   * the normal slots hold.
   */
  readonly crowded?: ReadonlyMap<string, readonly Box[]>;
  /** The space between neighbouring slots. */
  readonly gap: Size;
}

export interface Capacity {
  readonly columns: number;
  /** How many rows of full-size services fit. `compactRows` is the same count for compact services. */
  readonly rows: number;
  readonly compactRows: number;
  readonly cards: number;
}

export const framePadding = { x: 14, top: 30, bottom: 22 };
const pillHeight = 34;
/**
 * The height of a row of pills, the small boxes above and below the frames. It is measured from the edge of the outermost service to the
 * far edge of the pills.
 */
export const pillRowHeight = 82;
const service = { widthMin: 140, widthMax: 184, height: 68, compactHeight: 42 };
const gapMin: Size = { width: 26, height: 22 };
export const fullSizeHostsMax = 12;
/**
 * The smallest area for which a crowded ring of hosts is laid out. In a smaller area, 20 boxes would overlap, so the map is scaled down
 * instead.
 */
const crowdedRingMin: Size = { width: 840, height: 500 };
const roomyGapHeight = 28;
const frameGap = 2 * framePadding.x;
export const card = { widthMin: 148, widthMax: 264, heightMin: 66, headerHeight: 60, lineHeight: 20, linesMax: 10 };

/** How many things of a size fit into a length, with gaps between them. */
function fitting(length: number, size: number, gap: number): number {
  return Math.floor((length + gap) / (size + gap));
}

export function capacityOf({ width, height }: Size): Capacity {
  return {
    columns: fitting(width - frameGap, service.widthMin, gapMin.width),
    rows: fitting(height - 2 * pillRowHeight, service.height, roomyGapHeight),
    compactRows: fitting(height - 2 * pillRowHeight, service.compactHeight, gapMin.height),
    cards: fitting(width, card.widthMin, gapMin.width) * fitting(height, card.heightMin, gapMin.height),
  };
}

/** The columns of each frame, given how many services each has. Undefined if the frames do not fit side by side. */
export function frameColumns(counts: readonly number[], area: Size): number[] | undefined {
  const { rows, compactRows } = capacityOf(area);
  const available = fitting(area.width - counts.length * frameGap, service.widthMin, gapMin.width);
  const ideal = counts.map((count) => (count <= 2 ? 1 : Math.ceil(Math.sqrt(count)) + (count > 6 ? 1 : 0)));
  const [only = 0] = counts;
  if (counts.length === 1 && only > available * compactRows) return undefined;
  if (counts.length === 1) return [Math.min(available, Math.max(...ideal, Math.ceil(only / rows)))];
  const narrow = counts.map((count) => Math.max(count <= 2 ? 1 : 2, Math.ceil(count / rows)));
  return [ideal.map((wanted, index) => Math.max(wanted, narrow[index] ?? 1)), narrow].find(
    (columns) => columns.reduce((sum, count) => sum + count, 0) <= available,
  );
}

export function gridOf(graph: Graph, area: Size): Grid {
  if (graph.view === 'hosts') return ringGrid(graph.nodes.length, area);
  return graph.frames.length > 0 ? frameGrid(graph, area) : cardGrid(graph, area);
}

function range(count: number, start = 0): number[] {
  return Array.from({ length: count - start }, (_, index) => start + index);
}

/** Arranges the hosts on a ring, the only layout in which all edges of their full mesh are visible. */
function ringGrid(count: number, area: Size): Grid {
  const slots = count > fullSizeHostsMax ? crowdedRing(count, area) : roomyRing(count, area);
  return { slots: new Map([[zones.ring, slots]]), spare: new Map(), gap: gapMin };
}

function roomyRing(count: number, area: Size): Box[] {
  const size = count > 8 ? { width: 144, height: 62 } : { width: 164, height: 68 };
  const start = -Math.PI / 2 - (count % 2 === 0 ? Math.PI / count : 0);
  const points = range(count).map((index) => {
    const angle = start + (2 * Math.PI * index) / count;
    return { x: Math.cos(angle), y: Math.sin(angle), width: 0, height: 0 };
  });
  const extent = boundsOf(points);
  const radius = Math.max(Math.min(count * 50, 230), count * 28, 130);
  const rx = Math.min(1.45 * radius, (area.width - size.width) / extent.width);
  const ry = Math.min(radius, (area.height - size.height) / extent.height);
  return points.map(({ x, y }) => ({ x: x * rx, y: y * ry, ...size }));
}

/**
 * Places compact boxes on an ellipse. The boxes are evenly spaced when distances are measured in box widths and heights, so they stand side
 * by side at the top and above each other at the sides.
 */
function crowdedRing(count: number, area: Size): Box[] {
  const size = { width: 136, height: service.compactHeight };
  const rx = (Math.max(area.width, crowdedRingMin.width) - size.width) / 2;
  const ry = (Math.max(area.height, crowdedRingMin.height) - size.height) / 2;
  const angles = range(720).map((step) => (step * Math.PI) / 360);
  let length = 0;
  const along = angles.map(
    (angle) =>
      (length += Math.max(
        Math.abs((rx * Math.cos(angle)) / size.width),
        Math.abs((ry * Math.sin(angle)) / size.height),
      )),
  );
  return range(count).map((index) => {
    const angle = angles[along.findIndex((covered) => covered >= (index * length) / count)] ?? 0;
    return { x: rx * Math.sin(angle), y: -ry * Math.cos(angle), ...size };
  });
}

function cardGrid({ nodes }: Graph, area: Size): Grid {
  const lines = Math.min(card.linesMax, Math.max(2, ...nodes.map(({ members }) => members.length + 2)));
  const wanted = { width: card.widthMax, height: card.headerHeight + lines * card.lineHeight };
  const gap = nodes.length <= 6 ? { width: 64, height: 64 } : nodes.length <= 12 ? { width: 40, height: 40 } : gapMin;
  const choices = range(fitting(area.width, card.widthMin, gap.width) + 1, 1).map((columns) => {
    const rows = Math.ceil(nodes.length / columns);
    const width = Math.min(wanted.width, Math.floor((area.width + gap.width) / columns - gap.width));
    const height = Math.min(wanted.height, Math.floor((area.height + gap.height) / rows - gap.height));
    const score = width ** 2 * height * (height < card.heightMin ? 1e-3 : 1) - Math.abs(columns - 1.4 * rows);
    return { columns, rows, width, height: Math.max(height, card.heightMin), score };
  });
  const { columns, rows, width, height } = choices.reduce((a, b) => (b.score > a.score ? b : a));
  const row = (y: number): Box[] =>
    range(columns).map((x) => ({ x: x * (width + gap.width), y: y * (height + gap.height), width, height }));
  return {
    slots: new Map([[zones.cards, range(rows).flatMap(row)]]),
    spare: new Map([[zones.cards, range(fitting(area.height, height, gap.height), rows).flatMap(row)]]),
    gap,
  };
}

/** Arranges the stacks' frames side by side, with a row for traffic sources above them and a row for traffic destinations below. */
function frameGrid({ frames, nodes }: Graph, area: Size): Grid {
  const capacity = capacityOf(area);
  const countIn = (zone: string): number => nodes.filter((node) => node.zone === zone).length;
  const counts = frames.map(({ id }) => countIn(id));
  const columns = frameColumns(counts, area) ?? [];
  const isCompact = counts.some((count, index) => count > (columns[index] ?? 1) * capacity.rows);
  const rowsMax = isCompact ? capacity.compactRows : capacity.rows;
  // Provide about 1.5 slots per service, because empty slots leave room for the edges.
  const rows = Math.min(
    rowsMax,
    Math.max(...counts.map((count, index) => Math.min(count, Math.ceil((1.5 * count) / (columns[index] ?? 1))))),
  );
  const columnCount = columns.reduce((sum, count) => sum + count, 0);
  const pitchX = Math.min(250, (area.width - frames.length * frameGap + gapMin.width) / columnCount);
  const height = isCompact ? service.compactHeight : service.height;
  const width = Math.floor(Math.min(service.widthMax, pitchX - gapMin.width));
  const innerHeight = area.height - 2 * pillRowHeight;
  const gap = {
    width: Math.floor(
      Math.min(pitchX - width, (area.width - frames.length * frameGap - columnCount * width) / (columnCount - 1 || 1)),
    ),
    height: Math.floor(Math.min(64, (innerHeight - rows * height) / (rows - 1 || 1))),
  };
  const step = { x: width + gap.width, y: height + gap.height };
  const xs = columns.map((count, index) => {
    const first = columns.slice(0, index).reduce((sum, before) => sum + before, 0);
    return range(count).map((column) => (first + column) * step.x + index * frameGap);
  });
  const inFrames = (ys: readonly number[]): [string, Box[]][] =>
    frames.map(({ id }, index) => [
      id,
      ys.flatMap((y) => (xs[index] ?? []).map((x) => ({ x, y: y * step.y, width, height }))),
    ]);
  const pillOffset = height / 2 + pillRowHeight - pillHeight / 2;
  const { aligned, crowded } = pillSlots(xs.flat(), Math.min(step.x - 10, width + frameGap), step.x, area);
  const inPillRows = (choose: (zone: string) => readonly Box[]): [string, Box[]][] =>
    Object.entries({ [zones.entries]: -pillOffset, [zones.exits]: (rows - 1) * step.y + pillOffset }).map(
      ([zone, y]) => [zone, choose(zone).map((box) => ({ ...box, y }))],
    );
  return {
    slots: new Map([
      ...inFrames(range(rows)),
      ...inPillRows((zone) => (countIn(zone) <= aligned.length ? aligned : crowded)),
    ]),
    spare: new Map(inFrames(range(fitting(innerHeight, height, gap.height), rows))),
    crowded: new Map(inPillRows(() => crowded)),
    gap,
  };
}

/**
 * Two alternative rows of slots for traffic sources or destinations: `aligned` lines up with the columns at `xs`, and `crowded` has as many
 * slots as fit.
 */
function pillSlots(
  xs: readonly number[],
  width: number,
  step: number,
  area: Size,
): Record<'aligned' | 'crowded', Box[]> {
  const [left = 0, right = 0] = [xs[0], xs.at(-1)];
  const beside = range(Math.max(0, Math.floor((area.width - (right - left) - width) / 2 / step)) + 1, 1);
  const { columns } = capacityOf(area);
  const pitch = area.width / columns;
  const pill = { y: 0, width, height: pillHeight };
  return {
    aligned: [...xs, ...beside.flatMap((n) => [left - n * step, right + n * step])].map((x) => ({ ...pill, x })),
    crowded: range(columns).map((n) => ({
      ...pill,
      width: Math.floor(pitch - 12),
      x: (left + right) / 2 + (n - (columns - 1) / 2) * pitch,
    })),
  };
}
