import type { ComponentChildren, VNode } from 'preact';
import type { Health, Problem } from '../../api.ts';
import type { Rated, Share } from '../../tables-api.ts';
import type { Selection } from '../../view/graph.ts';
import { isFaulty } from '../../view/health.ts';
import { byName } from '../../view/text.ts';
import { HealthIcon } from '../icons.tsx';
import { Mark } from '../panel/mark.tsx';
import type { Page } from '../panel/parts.tsx';
import { markOf } from '../panel/problems.tsx';
import type { Navigate, Route } from '../route.ts';

export interface TableProps {
  readonly page: Page;
  readonly route: Route;
  readonly navigate: Navigate;
  /** The text in the header's search field. */
  readonly query: string;
  readonly onOpen: (selection: Selection) => void;
}

export interface Column<Row> {
  /** The column's heading. Empty for the column of buttons. */
  readonly title: string;
  /** Returns the value to sort a row by. Numbers sort largest first, and undefined always sorts last. */
  readonly key?: (row: Row) => string | number | undefined;
  readonly cell: (row: Row) => ComponentChildren;
  /** The cells' CSS class. `text` is truncated if the table would not fit, and `prose` wraps. */
  readonly class?: 'number' | 'text' | 'prose' | 'buttons';
}

interface Listed {
  readonly id: string;
  readonly health: Health;
  /** The row's stack. Undefined if the stack filter does not apply to the row. */
  readonly stack?: string | undefined;
  /** The texts that the search field matches for this row. */
  readonly words: readonly string[];
}

interface Props<Row> extends TableProps {
  readonly title: string;
  readonly rows: readonly Row[] | undefined;
  readonly columns: readonly Column<Row>[];
  readonly isGrouped?: boolean;
  /** Whether the rows keep their given order, instead of faults first, until the user sorts by a column. */
  readonly isOrdered?: boolean;
  /** Shown between the summary and the table. */
  readonly children?: ComponentChildren;
  readonly error?: string | undefined;
  /** Whether the rows come from the leader. They are then hidden while there is none, because they would be out of date. */
  readonly needsLeader?: boolean;
  /** Shown in place of an empty table. */
  readonly empty: string;
  readonly summary: (rows: readonly Row[]) => ComponentChildren;
}

export const usagePeriodMs = 3000;
export const severity: Readonly<Record<Health, number>> = { unknown: 0, ok: 1, degraded: 2, failed: 3 };

export function isInStack(route: Route, stack: string | undefined): boolean {
  return route.stack === undefined || stack === undefined || route.stack === stack;
}

/**
 * A table that can be sorted and filtered. Faulty rows come first until the user sorts by a column. Rows are sorted within their stack, and
 * stacks by their first row.
 */
export function Table<Row extends Listed>(props: Props<Row>): VNode {
  const { title, columns, empty, summary, route, navigate, query } = props;
  const isUnknown = props.needsLeader === true && props.page.model.lacksQuorum === true;
  const { rows, error, children } = isUnknown ? ({} as Partial<Props<Row>>) : props;
  const isReversed = route.sort?.startsWith('-') === true;
  const sorted = columns.find((column) => column.key && column.title === route.sort?.replace(/^-/, ''));
  const keyOf = sorted?.key ?? ((row: Row) => (isFaulty(row) && !props.isOrdered ? severity[row.health] : 0));
  const words = query.toLowerCase().split(/\s+/);
  const shown = (rows ?? [])
    .filter((row) => isInStack(route, row.stack))
    .filter((row) => words.every((word) => row.words.join(' ').toLowerCase().includes(word)))
    .sort((a, b) => compare(keyOf(a), keyOf(b), sorted !== undefined && isReversed));
  const isDescending = shown.some((row) => typeof keyOf(row) === 'number') !== isReversed;
  const sortBy = (column: Column<Row>): void =>
    navigate({ ...route, sort: `${column === sorted && !isReversed ? '-' : ''}${column.title}` }, 'replace');
  return (
    <section class="sheet" aria-label={title}>
      <div class="summary">
        <h2>{title}</h2>
        {rows && summary(shown)}
      </div>
      {error && <p class="warning degraded">Missing or out of date: {error}</p>}
      {children}
      {shown.length > 0 && (
        <table>
          <thead>
            <tr>
              {columns.map((column) => (
                <th
                  class={column.class}
                  aria-sort={column === sorted ? (isDescending ? 'descending' : 'ascending') : undefined}
                >
                  {column.key ? <button onClick={() => sortBy(column)}>{column.title}</button> : column.title}
                </th>
              ))}
            </tr>
          </thead>
          {[...Map.groupBy(shown, ({ stack }) => (props.isGrouped ? stack : undefined))].map(([stack, own]) => (
            <tbody key={stack}>
              {stack !== undefined && (
                <tr>
                  <th scope="rowgroup" colSpan={columns.length}>
                    <button title="Show only this stack" onClick={() => navigate({ ...route, stack })}>
                      {stack || 'No stack'}
                    </button>{' '}
                    <small>{own.length}</small>
                  </th>
                </tr>
              )}
              {own.map((row) => (
                <tr key={row.id} class={isFaulty(row) ? row.health : ''}>
                  {columns.map((column) => (
                    <td class={column.class}>
                      <div>{column.cell(row) ?? <small>–</small>}</div>
                    </td>
                  ))}
                </tr>
              ))}
            </tbody>
          ))}
        </table>
      )}
      {shown.length === 0 && !error && (
        <p class="nothing">
          {rows === undefined
            ? isUnknown
              ? 'Unknown at present'
              : 'Loading…'
            : rows.length === 0
              ? empty
              : 'Nothing matches the stack filter and the search'}
        </p>
      )}
    </section>
  );
}

function compare(a: string | number | undefined, b: string | number | undefined, isReversed: boolean): number {
  if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined);
  const order = typeof a === 'number' && typeof b === 'number' ? b - a : byName({ name: `${a}` }, { name: `${b}` });
  return isReversed ? -order : order;
}

export function State({ text, health }: Rated): VNode {
  return (
    <span class={`state ${health}`}>
      <HealthIcon health={health} /> {text}
    </span>
  );
}

/** A badge with a count for a table's summary. Renders nothing if the count is 0. */
export function Chip({ count, text, health }: Rated & { readonly count: number }): VNode | null {
  return count === 0 ? null : <span class={`chip ${health}`}>{`${count} ${text}`}</span>;
}

export function FaultChips({ rows }: { readonly rows: readonly Listed[] }): VNode[] {
  return (['failed', 'degraded'] as const).map((health) => (
    <Chip count={rows.filter((row) => row.health === health).length} text={health} health={health} />
  ));
}

export function Meter({ share, text }: { readonly share: Share; readonly text: string }): VNode {
  const percent = Math.min(100, Math.round((100 * share.used) / share.total));
  return (
    <span class="meter">
      <b>{percent}%</b> <small>{text}</small>
      <span>
        <i style={{ width: `${percent}%` }} />
      </span>
    </span>
  );
}

/** The titles of a row's problems and risks. */
export function Titles({ entries }: { readonly entries: readonly Problem[] }): VNode[] {
  return entries.map((entry) => (
    <div class={`reason listed ${markOf(entry)}`} title={entry.cause}>
      <Mark mark={markOf(entry)} /> {entry.title}
    </div>
  ));
}
