import type { VNode } from 'preact';
import type { Box, Point } from '../../view/geometry.ts';
import type { Frame, MapEdge, Selection, ViewName } from '../../view/graph.ts';
import { isNotable } from '../../view/route.ts';
import { LockIcon } from '../icons.tsx';
import { Mark } from '../panel/mark.tsx';
import { placeAt, type ItemProps } from './node-box.tsx';

interface FrameProps {
  readonly frame: Frame;
  readonly box: Box | undefined;
  readonly selection: Selection | undefined;
  readonly onSelect: (selection: Selection) => void;
}

/**
 * The captions of a stack's frame: its name and its networks. Networks are listed rather than drawn, because edges from every service to
 * its networks would hide the traffic.
 */
export function FrameCaptions({ frame, box, selection, onSelect }: FrameProps): VNode {
  const [problem, ...others] = frame.problems;
  return (
    <div class="captions" role="group" aria-label={`stack ${frame.name}`} style={placeAt(box)}>
      <b title={frame.problems.map(({ title }) => title).join('\n') || undefined}>
        {frame.name}
        {problem && (
          <span class={problem.health}>
            <Mark mark={problem.health} /> {problem.title}
            {others.length > 0 && ` +${others.length}`}
          </span>
        )}
      </b>
      <span>
        {frame.networks.map(({ id, name, encrypted }) => (
          <button
            title={`Network ${name}`}
            aria-label={`network ${name}${encrypted ? ', encrypted' : ''}`}
            aria-pressed={selection?.kind === 'network' && selection.id === id}
            onClick={() => onSelect({ kind: 'network', id })}
          >
            {encrypted && <LockIcon />} {name.startsWith(`${frame.name}_`) ? name.slice(frame.name.length + 1) : name}
          </button>
        ))}
      </span>
    </div>
  );
}

interface LabelProps extends ItemProps {
  readonly edge: MapEdge;
  readonly at: Point;
  /** How much of the label is shown. `brief` shows only the icon, and a `quiet` label appears only when it gets the focus. */
  readonly form: 'full' | 'brief' | 'quiet';
}

export function EdgeLabel({ edge, at, form, isSelected, onOpen, onReach, onLeave }: LabelProps): VNode {
  const extent = edge.encryptedShare === 1 ? '' : 'partly ';
  const mark = edge.denial ?? edge.health;
  return (
    <button
      class={`edge ${mark} ${form}`}
      style={{ left: `${at.x}px`, top: `${at.y}px` }}
      title={form === 'brief' ? `${edge.name}: ${edge.label}` : ''}
      aria-label={`${edge.name}: ${edge.label.replace(`${edge.name} `, '')}${edge.encryptedShare ? `, ${extent}encrypted` : ''}`}
      aria-pressed={isSelected}
      onClick={onOpen}
      onFocus={({ currentTarget }) => currentTarget.matches(':focus-visible') && onReach()}
      onBlur={onLeave}
    >
      {isNotable(edge) && <Mark mark={mark} />} {form !== 'brief' && edge.label}{' '}
      {edge.encryptedShare && !isNotable(edge) ? [<LockIcon />, ` ${extent}`] : ''}
    </button>
  );
}

interface EmptyProps {
  readonly view: ViewName;
  readonly stack: string | undefined;
  readonly isPast: boolean;
}

export function Empty({ view, stack, isPast }: EmptyProps): VNode {
  const where = view === 'hosts' || stack === undefined ? '' : stack === '' ? ' outside a stack' : ` in ${stack}`;
  return (
    <p class="empty">
      <b>
        No {view}
        {where}
      </b>
      {isPast ? (
        'None are recorded for this time.'
      ) : (
        <span>
          Deploy a Compose project with <code>tsctl stack deploy NAME</code>
        </span>
      )}
    </p>
  );
}

const legends = {
  services: {
    busy: 'traffic',
    failed: 'failing',
    degraded: 'some failures',
    denied: 'denied by policy',
    audit: 'would be denied',
  },
  hosts: { busy: 'traffic', idle: 'idle', failed: 'down', degraded: 'loss or MTU fault', unknown: 'not measured' },
};

export function Legend({ view, dot }: { readonly view: ViewName; readonly dot: string }): VNode {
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
        {dot}
      </li>
      <li>
        <LockIcon /> encrypted
      </li>
    </ul>
  );
}
