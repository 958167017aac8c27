import type { VNode } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { Entry } from '../../view/entries.ts';
import type { Selection } from '../../view/graph.ts';
import { isFaulty } from '../../view/health.ts';
import type { Model } from '../../view/model.ts';
import { clockTime, counted } from '../../view/text.ts';
import { compactLegend, pictureOf, type Band, type Chip, type Column, type Row } from '../../view/topology.ts';
import { HealthIcon } from '../icons.tsx';
import { Empty } from '../map/overlay.tsx';

interface TopologyProps {
  readonly model: Model;
  readonly stack: string | undefined;
  readonly selection: Selection | undefined;
  readonly results: readonly Entry[] | undefined;
  readonly pastMs: number | undefined;
  readonly onSelect: (selection: Selection) => void;
}

/** How many characters of hostnames fit side by side in a compact picture. With more, the names are turned. */
const levelCharactersMax = 40;
const tooltipLinesMax = 20;
/** A large cluster is drawn in pages of this many cells, because the table is drawn again after each poll. */
const pageCells = 10_000;

export function Topology({ model, stack, selection, results, pastMs, onSelect }: TopologyProps): VNode {
  const { columns, bands, isCompact } = useMemo(
    () => pictureOf(model, stack === undefined ? undefined : { kind: 'stack', name: stack }),
    [model, stack],
  );
  const section = useRef<HTMLElement>(null);
  const selected = JSON.stringify(selection);
  useLayoutEffect(() => {
    // A service has a row on each of its networks. If the user has clicked one of them, the others must not pull the view away.
    if (section.current?.contains(document.activeElement)) return;
    section.current?.querySelector('[aria-pressed=true]')?.scrollIntoView({ block: 'nearest', inline: 'nearest' });
  }, [selected]);
  const found = new Set(results?.map((entry) => JSON.stringify(entry.selection)));
  const control: Control = (target) => ({
    disabled: target === undefined,
    'aria-pressed': target && JSON.stringify(target) === selected,
    'data-found': found.has(JSON.stringify(target)) || undefined,
    onClick: () => target && onSelect(target),
  });
  const [pages, setPages] = useState(1);
  const rowsMax = pages * Math.ceil(pageCells / (columns.length || 1));
  const hiddenRows = bands.reduce((sum, { rows }) => sum + rows.length, 0) - rowsMax;
  const isTurned = isCompact && columns.map(({ label }) => label).join('').length > levelCharactersMax;
  return (
    <section ref={section} class={`topology ${pastMs ? 'past' : ''}`} aria-label="Topology">
      {pastMs && <b class="moment">Viewing {clockTime(pastMs)}</b>}
      <div class="scroller">
        <table class={`${isCompact ? 'counts' : ''} ${isTurned ? 'turned' : ''}`}>
          <colgroup>
            <col span={3} />
            {columns.map(({ health }) => (
              <col class={`host ${health}`} />
            ))}
          </colgroup>
          <Head columns={columns} control={control} />
          {firstRows(bands, rowsMax).map((band) => (
            <BandRows key={band.selection ? band.name : ''} {...{ band, columns, control }} />
          ))}
        </table>
        {hiddenRows > 0 && (
          <button class="more" onClick={() => setPages(pages + 1)}>
            Show more ({counted(hiddenRows, 'row')} left)
          </button>
        )}
        {bands.length === 0 && <Empty view="services" stack={stack} isPast={pastMs !== undefined} />}
      </div>
      {isCompact && (
        <ul class="legend" aria-label="Legend">
          <li>Tasks on a host:</li>
          {compactLegend.map(({ meaning, health, text }) => (
            <li>
              <span class={`pill ${health}`}>
                <Marked health={health} text={text} />
              </span>
              {meaning}
            </li>
          ))}
        </ul>
      )}
    </section>
  );
}

/** The attributes of a button that selects something. */
type Control = (target: Selection | undefined) => object;

interface PartProps {
  readonly columns: readonly Column[];
  readonly control: Control;
}

function Head({ columns, control }: PartProps): VNode {
  return (
    <thead>
      <tr>
        <th scope="col">Network</th>
        <th scope="col">Service</th>
        <th scope="col">Published</th>
        {columns.map(({ name, label, note, health, selection }) => (
          <th scope="col" class={`host ${health}`}>
            <button title={name} aria-label={`host ${name}`} {...control(selection)}>
              <b>
                <Marked health={health} text={label} />
              </b>
              {note && <small>{note}</small>}
            </button>
          </th>
        ))}
      </tr>
      {columns.some(({ links }) => links) && (
        <tr class="links">
          <th scope="row" colSpan={3}>
            Failing links between hosts
          </th>
          {columns.map(({ name, links }) => (
            <td>{links && <Pill chip={links} label={`links of ${name}`} attributes={control(links.selection)} />}</td>
          ))}
        </tr>
      )}
    </thead>
  );
}

function BandRows({ band, columns, control }: PartProps & { readonly band: Band }): VNode {
  return (
    <tbody aria-label={`network ${band.name}`}>
      {band.rows.map((row, index) => (
        <tr>
          {index === 0 && (
            <th scope="rowgroup" class="network" rowSpan={band.rows.length}>
              <button title={band.name} {...control(band.selection)}>
                <b>{band.label}</b>
                {band.notes.map((note) => (
                  <small>{note}</small>
                ))}
              </button>
            </th>
          )}
          <th scope="row" class={`member ${row.health}`}>
            <button
              title={row.name}
              aria-label={`${row.selection ? 'service' : 'container'} ${row.name}`}
              {...control(row.selection)}
            >
              <b>
                <Marked health={row.health} text={`${row.isSidecar ? '↳ ' : ''}${row.label}`} />
              </b>{' '}
              {row.note && <small>{row.note}</small>}
            </button>
          </th>
          <td class="published">
            {row.published.map((text) => (
              <div>{text}</div>
            ))}
          </td>
          {cellsOf(row, { columns, control })}
        </tr>
      ))}
    </tbody>
  );
}

function cellsOf({ name, cells, selection }: Row, { columns, control }: PartProps): VNode[] {
  return columns.map((column, index) => (
    <td>
      {cells.get(index)?.map((chip) => (
        <Pill
          chip={chip}
          label={`${name} on ${column.name}`}
          // A standalone container has no panel of its own, so a click opens that of its host.
          attributes={{ ...control(selection ?? column.selection), 'aria-pressed': undefined, tabIndex: -1 }}
        />
      ))}
    </td>
  ));
}

/** The bands with only the first `count` of all their rows. */
function firstRows(bands: readonly Band[], count: number): Band[] {
  let left = count;
  return bands.flatMap((band) => {
    const rows = band.rows.slice(0, left);
    left -= rows.length;
    return rows.length === 0 ? [] : { ...band, rows };
  });
}

interface PillProps {
  readonly chip: Chip;
  readonly label: string;
  readonly attributes: object;
}

function Pill({ chip: { health, text, details }, label, attributes }: PillProps): VNode {
  const more = details.length > tooltipLinesMax ? [`and ${details.length - tooltipLinesMax} more`] : [];
  return (
    <button
      class={`pill ${health}`}
      title={[...details.slice(0, tooltipLinesMax), ...more].join('\n')}
      aria-label={`${label}: ${text}, ${health}`}
      {...attributes}
    >
      <Marked health={health} text={text} />
    </button>
  );
}

function Marked({ health, text }: Pick<Chip, 'health' | 'text'>): VNode {
  return (
    <>
      {isFaulty({ health }) && <HealthIcon health={health} />}
      <bdi>{text}</bdi>
    </>
  );
}
