import type { VNode } from 'preact';
import type { Task } from '../../api.ts';
import { sizeOf, type Point } from '../../view/geometry.ts';
import type { MapEdge, MapNode, ViewName } from '../../view/graph.ts';
import { isFaulty, worstFirst } from '../../view/health.ts';
import { HealthIcon, LockIcon } from '../icons.tsx';

interface ItemProps {
  readonly at: Point | undefined;
  readonly isSelected: boolean;
  readonly onOpen: () => void;
  /** Called when it gets the focus from the keyboard. */
  readonly onReach: () => void;
}

/** More tasks are drawn as one bar. */
const taskDotsMax = 12;

export function NodeBox({
  node,
  at,
  isSelected,
  isDimmed,
  onOpen,
  onReach,
}: ItemProps & { readonly node: MapNode; readonly isDimmed: boolean }): VNode {
  const isLong = node.name.length > (node.detail ? 14 : 21);
  const { width, height } = sizeOf(node);
  return (
    <button
      class={`node ${node.kind} ${node.health} ${isDimmed ? 'dimmed' : ''}`}
      style={{ left: `${at?.x}px`, top: `${at?.y}px`, width: `${width}px`, height: `${height}px` }}
      aria-label={`${node.kind} ${node.name}${node.detail && `: ${node.detail}`}${node.encrypted ? ', encrypted' : ''}`}
      aria-pressed={isSelected}
      onClick={onOpen}
      onFocus={onReach}
    >
      <b class={isLong ? 'long' : ''}>
        {isFaulty(node) && <HealthIcon health={node.health} />}
        {node.encrypted && <LockIcon />}
        {isLong ? twoLines(node.name) : node.name}
      </b>
      {node.detail && [<small>{node.detail}</small>, <TaskDots tasks={node.tasks} />]}
    </button>
  );
}

/** Breaks after the stack's name or within a range, and otherwise so that the end of the name stays visible. */
function twoLines(name: string): string {
  return name.replace(/^(.* … |[^_]*_|.{4,}(?=.{14}))/, '$1\n');
}

function TaskDots({ tasks }: { readonly tasks: readonly Task[] }): VNode {
  if (tasks.length <= taskDotsMax)
    return (
      <span class="tasks">
        {tasks.map(({ health }) => (
          <i class={health} />
        ))}
      </span>
    );
  const shares = [...Map.groupBy(worstFirst(tasks), ({ health }) => health)];
  return (
    <span class="tasks bar">
      {shares.map(([health, { length }]) => (
        <i class={health} style={{ flexGrow: length }} />
      ))}
    </span>
  );
}

export function EdgeLabel({
  edge,
  at,
  isSelected,
  isShown,
  onOpen,
  onReach,
}: ItemProps & { readonly edge: MapEdge; readonly isShown: boolean }): VNode {
  const extent = edge.encryptedShare === 1 ? '' : 'partly ';
  return (
    <button
      class={`edge ${edge.health} ${isShown ? '' : 'quiet'}`}
      style={{ left: `${at?.x}px`, top: `${at?.y}px` }}
      aria-label={`${edge.name}: ${edge.label.replace(`${edge.name} `, '')}${edge.encryptedShare ? `, ${extent}encrypted` : ''}`}
      aria-pressed={isSelected}
      onClick={onOpen}
      onFocus={({ currentTarget }) => currentTarget.matches(':focus-visible') && onReach()}
    >
      {isFaulty(edge) && <HealthIcon health={edge.health} />} {edge.label}{' '}
      {edge.encryptedShare && !isFaulty(edge) ? [<LockIcon />, ` ${extent}`] : ''}
    </button>
  );
}

const legends = {
  services: { busy: 'traffic', failed: 'failing', degraded: 'some failures', attachment: 'network' },
  hosts: { busy: 'traffic', idle: 'idle', failed: 'down', degraded: 'loss or MTU fault', unknown: 'not measured' },
};

export function Legend({ view }: { readonly view: ViewName }): VNode {
  return (
    <ul class="legend" aria-label="Legend">
      {Object.entries(legends[view]).map(([name, meaning]) => (
        <li>
          <i class={`line ${name}`} /> {meaning}
        </li>
      ))}
      <li>
        <span class="tasks">
          <i class="ok" />
        </span>{' '}
        task
      </li>
      <li>
        <LockIcon /> encrypted
      </li>
    </ul>
  );
}
