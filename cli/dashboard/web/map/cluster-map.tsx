import type { VNode } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { Entry } from '../../view/entries.ts';
import { route } from '../../view/geometry.ts';
import { selectedId, type Graph, type Selection } from '../../view/graph.ts';
import { isFaulty } from '../../view/health.ts';
import { clockTime } from '../../view/text.ts';
import type { Theme } from '../theme.ts';
import { useKeys } from '../use-keys.ts';
import { Canvas, clearEdgesMax } from './canvas.ts';
import { EdgeLabel, Legend, NodeBox } from './overlay.tsx';
import { useLayout } from './use-layout.ts';

interface MapProps {
  readonly graph: Graph;
  readonly selection: Selection | undefined;
  readonly results: readonly Entry[] | undefined;
  readonly theme: Theme;
  readonly pastMs: number | undefined;
  readonly onSelect: (selection: Selection | undefined) => void;
  readonly onOverview: () => void;
}

const panStep = 80;
const zoomStep = 1.25;

export function ClusterMap({ graph, selection, results, theme, pastMs, onSelect, onOverview }: MapProps): VNode {
  const { layout, move, rearrange } = useLayout(graph);
  const { nodes = [], edges = [] } = layout?.graph ?? {};
  const routes = useMemo(() => (layout ? route(layout.graph, layout.positions) : []), [layout]);
  const selected = layout && selection && selectedId(layout.graph, selection);
  const [hovered, onHover] = useState<string>();
  const [canvas, setCanvas] = useState<Canvas>();
  const [container, overlay] = [useRef<HTMLDivElement>(null), useRef<HTMLDivElement>(null)];

  const onTap = (id: string | undefined): void => {
    const node = nodes.find((one) => one.id === id);
    onSelect(node ? { kind: node.kind, id: node.id } : edges.find((one) => one.id === id)?.selection);
  };
  const events = useRef({ onTap, onHover, onDrag: move });
  events.current.onTap = onTap;
  useLayoutEffect(() => {
    if (!container.current || !overlay.current) return undefined;
    const created = new Canvas(container.current, overlay.current, events);
    setCanvas(created);
    return () => created.destroy();
  }, []);
  useLayoutEffect(() => canvas?.applyTheme(), [canvas, theme]);
  useLayoutEffect(() => layout && canvas?.draw(layout, routes, selected), [canvas, layout, selected]);
  useLayoutEffect(() => (selected === undefined ? undefined : canvas?.scrollTo(selected)), [selected]);

  const keys = {
    '+': () => canvas?.zoomBy(zoomStep),
    '-': () => canvas?.zoomBy(1 / zoomStep),
    f: () => canvas?.fit(),
    r: rearrange,
    ArrowLeft: () => canvas?.panBy(panStep, 0),
    ArrowRight: () => canvas?.panBy(-panStep, 0),
    ArrowUp: () => canvas?.panBy(0, panStep),
    ArrowDown: () => canvas?.panBy(0, -panStep),
  };
  useKeys(keys);

  const found = results && new Set(results.map((entry) => ('id' in entry.selection ? entry.selection.id : '')));
  const labelled = routes.filter(({ edge }) => edge.selection);
  const itemProps = (id: string) => ({
    isSelected: id === selected,
    onOpen: () => onTap(id),
    onReach: () => canvas?.scrollTo(id),
  });
  return (
    <section class={pastMs ? 'map past' : 'map'} aria-label="Map">
      <div
        class="canvas"
        ref={container}
        style={{ cursor: hovered ? 'pointer' : 'grab' }}
        title={nodes.find(({ id }) => id === hovered)?.name ?? ''}
      />
      <div class="overlay" ref={overlay}>
        {nodes.map((node) => (
          <NodeBox
            key={node.id}
            node={node}
            at={layout?.positions.get(node.id)}
            isDimmed={found !== undefined && !node.members.some((id) => found.has(id))}
            {...itemProps(node.id)}
          />
        ))}
        {labelled.map(({ edge, label, hasRoom }, index) => {
          const isImportant = isFaulty(edge) ? index === 0 || hasRoom : hasRoom && labelled.length <= clearEdgesMax;
          return (
            <EdgeLabel
              key={edge.id}
              edge={edge}
              at={label}
              isShown={isImportant || [hovered, selected].includes(edge.id)}
              {...itemProps(edge.id)}
            />
          );
        })}
      </div>
      {graph.nodes.length === 0 && (
        <p class="empty">
          <b>No {graph.view}</b>
          {pastMs ? (
            'None are recorded for this time.'
          ) : (
            <span>
              Deploy a Compose project with <code>tsctl stack deploy NAME</code>
            </span>
          )}
        </p>
      )}
      <div class="scope">
        {pastMs && <b class="moment">Viewing {clockTime(pastMs)}</b>}
        {graph.scope && <button onClick={onOverview}>← All {graph.view}</button>}
        <b>{graph.scope}</b>
      </div>
      <div class="tools">
        <button aria-label="Zoom in" onClick={keys['+']}>
          +
        </button>
        <button aria-label="Zoom out" onClick={keys['-']}>
          −
        </button>
        <button onClick={keys.f}>Fit</button>
        <button onClick={rearrange}>Rearrange</button>
      </div>
      <Legend view={graph.view} />
    </section>
  );
}
