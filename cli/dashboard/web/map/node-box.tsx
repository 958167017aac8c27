import type { VNode } from 'preact';
import type { Health } from '../../api.ts';
import type { Box } from '../../view/geometry.ts';
import type { CardLine, MapNode } from '../../view/graph.ts';
import { card } from '../../view/grid.ts';
import { isFaulty, worstFirst } from '../../view/health.ts';
import { requestFigures, requestHealth } from '../../view/requests.ts';
import { describeChange } from '../../view/rollout.ts';
import { HealthIcon } from '../icons.tsx';
import { Mark } from '../panel/mark.tsx';
import { toneOf, VersionBar } from '../panel/rollout.tsx';

export interface ItemProps {
  readonly isSelected: boolean;
  readonly onOpen: () => void;
  /** `onReach` is called when the item gets the keyboard focus, and `onLeave` when it loses the focus. */
  readonly onReach: () => void;
  readonly onLeave: () => void;
}

interface NodeProps extends ItemProps {
  readonly node: MapNode;
  readonly box: Box | undefined;
  readonly isDimmed: boolean;
  readonly isHovered: boolean;
}

/** The least height of a full-size box. A shorter box is compact: it has two lines of text and no dots. */
const fullHeightMin = 60;
const dotPitch = 11;
const padding = 24;
const neutralMarks: ReadonlySet<CardLine['mark']> = new Set(['rollout', 'denied', 'audit'] as const);

export function placeAt(box: Box | undefined): Record<string, string> {
  const { x = 0, y = 0, width = 0, height = 0 } = box ?? {};
  return { left: `${x - width / 2}px`, top: `${y - height / 2}px`, width: `${width}px`, height: `${height}px` };
}

export function NodeBox({ node, box, isSelected, isDimmed, isHovered, onOpen, onReach, onLeave }: NodeProps): VNode {
  const { kind, health, name, shortName = name, detail, dots, progress, note, requests, lines = [] } = node;
  const figures = requests && requestFigures(requests);
  const label = [detail, note, ...(figures ?? [])].filter(Boolean).join(', ');
  const { width = 0, height = 0 } = box ?? {};
  const lineCount = Math.floor((height - card.headerHeight) / card.lineHeight);
  const isList = lines.length > 0 && lineCount >= 2;
  const isCompact = height < fullHeightMin;
  const isLong = shortName.length * 9.5 > width - padding - (isFaulty(node) ? 18 : 0);
  const classes = [isList && 'list', isCompact && 'compact', isDimmed && 'dimmed', isHovered && 'hovered'];
  const marks = [...new Set(lines.map(({ mark }) => mark))].filter((mark) => neutralMarks.has(mark));
  return (
    <button
      class={['node', kind, health, ...classes].filter(Boolean).join(' ')}
      style={placeAt(box)}
      aria-label={`${kind} ${name}${label && `: ${label}`}`}
      aria-pressed={isSelected}
      onClick={onOpen}
      onFocus={onReach}
      onBlur={onLeave}
    >
      <b class={isLong ? 'long' : ''}>
        {isFaulty(node) && <HealthIcon health={health} />}
        {(kind === 'domain' || kind === 'neighbour') && <Mark mark={kind} />}
        {isLong && kind !== 'domain' ? <Shortened text={shortName} /> : <span>{shortName}</span>}
      </b>
      {detail && (
        <small class={progress ? toneOf(progress) : marks[0]}>
          <span>{detail}</span>
          {!isList && marks.map((mark) => <Mark mark={mark} />)}
        </small>
      )}
      {figures && (
        <small class={`figures ${requestHealth(requests)}`}>
          <span>{figures.join(' · ')}</span>
        </small>
      )}
      {note && !progress && !isCompact && (
        <small>
          <span>{note}</span>
        </small>
      )}
      {progress && !isCompact && (
        <small>
          <span>{(progress.state !== 'updating' && progress.message) || describeChange(progress)}</span>
        </small>
      )}
      {progress && <VersionBar progress={progress} />}
      {isList && <Lines lines={lines} countMax={lineCount} />}
      {!progress && !note && !figures && !isList && !isCompact && (
        <Dots dots={dots} countMax={(width - padding) / dotPitch} />
      )}
    </button>
  );
}

/** Shortens a long name in the middle rather than at the end, because similar names tend to differ at their end. */
function Shortened({ text }: { readonly text: string }): VNode {
  const [, head, tail] = /^(.*?)(.{0,5})$/su.exec(text) ?? [];
  return (
    <>
      <span>{head}</span>
      {tail}
    </>
  );
}

function Lines({ lines, countMax }: { readonly lines: readonly CardLine[]; readonly countMax: number }): VNode {
  const shown = lines.slice(0, lines.length > countMax ? countMax - 1 : countMax);
  return (
    <span class="lines">
      {shown.map(({ mark, name, detail }) => (
        <span class={mark}>
          <Mark mark={mark} />
          <span>{name}</span>
          <small>{detail}</small>
        </span>
      ))}
      {shown.length < lines.length && <small>and {lines.length - shown.length} more</small>}
    </span>
  );
}

/** Draws one dot for each health value, or a single proportional bar if there are more than `countMax`. */
function Dots({ dots, countMax }: { readonly dots: readonly Health[]; readonly countMax: number }): VNode {
  if (dots.length <= countMax)
    return (
      <span class="tasks">
        {dots.map((health) => (
          <i class={health} />
        ))}
      </span>
    );
  const shares = [...Map.groupBy(worstFirst(dots.map((health) => ({ health }))), ({ health }) => health)];
  return (
    <span class="tasks bar">
      {shares.map(([health, { length }]) => (
        <i class={health} style={{ flexGrow: length }} />
      ))}
    </span>
  );
}
