import Elk from 'elkjs/lib/elk-api.js';
import { useLayoutEffect, useState } from 'preact/hooks';
import { place, ring, sizeOf, wrapRows, type Point, type Positions } from '../../view/geometry.ts';
import type { Graph } from '../../view/graph.ts';

export interface Layout {
  readonly graph: Graph;
  readonly positions: Positions;
  /** Identifies the view, the open group and the arrangement. While it stays the same, no node moves by itself. */
  readonly key: string;
}

const elk = new Elk({ workerUrl: 'elk-worker.js' });
const layoutOptions = {
  'elk.algorithm': 'layered',
  'elk.direction': 'DOWN',
  'elk.aspectRatio': '2',
  'elk.edgeRouting': 'POLYLINE',
  'elk.spacing.nodeNode': '44',
  'elk.spacing.edgeNode': '50',
  'elk.spacing.componentComponent': '44',
  'elk.layered.spacing.nodeNodeBetweenLayers': '62',
};

/** By layout key, the last position of every node that has been shown. */
const memory = new Map<string, Positions>();

export function useLayout(graph: Graph): {
  layout: Layout | undefined;
  move: (id: string, to: Point) => void;
  rearrange: () => void;
} {
  const [layout, setLayout] = useState<Layout>();
  const [arrangement, setArrangement] = useState(0);
  const key = `${arrangement} ${graph.view} ${graph.scope}`;
  const remember = (next: Layout): Layout => {
    memory.set(next.key, new Map([...(memory.get(next.key) ?? []), ...next.positions]));
    return next;
  };
  const apply = (fresh: Positions): void =>
    setLayout((last) => {
      const current = last?.key === key ? last.positions : new Map();
      return remember({
        graph,
        key,
        positions: place(graph, { current, remembered: memory.get(key) ?? current, fresh }),
      });
    });
  const unplaced = graph.nodes.filter(({ id }) => !memory.get(key)?.has(id)).map(({ id }) => id);
  // While ELK works, only a change of the nodes restarts it. Otherwise frequent snapshots could starve a slow layout.
  useLayoutEffect(() => {
    let isCurrent = true;
    if (unplaced.length === 0) apply(new Map());
    else if (graph.view === 'hosts') apply(ring(graph.nodes));
    else
      void layered(graph)
        .then(
          (fresh) => wrapRows(graph, fresh),
          () => ring(graph.nodes),
        )
        .then((fresh) => isCurrent && apply(fresh));
    return () => {
      isCurrent = false;
    };
  }, [key, unplaced.join() || graph]);
  return {
    layout,
    move: (id, to) =>
      setLayout((last) => last && remember({ ...last, positions: new Map(last.positions).set(id, to) })),
    rearrange: () => {
      memory.clear();
      setArrangement(arrangement + 1);
    },
  };
}

async function layered({ nodes, edges }: Graph): Promise<Positions> {
  const { children = [] } = await elk.layout({
    id: 'root',
    layoutOptions,
    children: nodes.map((node) => ({ id: node.id, ...sizeOf(node) })),
    edges: edges.map(({ id, source, target }) => ({ id, sources: [source], targets: [target] })),
  });
  return new Map(children.map(({ id, x = 0, y = 0, width, height }) => [id, { x: x + width / 2, y: y + height / 2 }]));
}
