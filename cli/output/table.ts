import { printable } from '../base/io.ts';

/** One column of a list. */
export interface Column<Row> {
  /** As printed: `CURRENT STATE`. Templates call the same column `.CurrentState`. */
  readonly title: string;
  /** `full`: nothing may be shortened. */
  readonly value: (row: Row, full: boolean) => string;
  /** Shown only with `-o wide`. */
  readonly wide?: true;
  /** Left out where the terminal is too narrow for all columns, the lowest number first. */
  readonly spare?: number;
}

const gap = '  ';

/** Drops spare columns until the table fits into `width`. */
export function fittingColumns<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  width: number,
): readonly Column<Row>[] {
  const lines = renderTable(
    columns.map(({ title }) => title),
    rows.map((row) => columns.map(({ value }) => value(row, false))),
  );
  const [next] = columns
    .filter(({ spare }) => spare !== undefined)
    .toSorted((a, b) => Number(a.spare) - Number(b.spare));
  if (next === undefined || lines.every((line) => visibleLength(line) <= width)) return columns;
  return fittingColumns(
    columns.filter((column) => column !== next),
    rows,
    width,
  );
}

/** A cell stays on its line and in its column. */
export function printableCell(text: string): string {
  return printable(text).replaceAll(/[\n\t]+/g, ' ');
}

/** Lines of a table whose columns are as wide as their longest cell. The last column is not padded. */
export function renderTable(header: readonly string[], rows: readonly (readonly string[])[]): string[] {
  return alignColumns(
    header.map(printableCell),
    rows.map((row) => row.map(printableCell)),
  );
}

/** Like `renderTable`, for cells that are escaped already and may have colours. */
export function alignColumns(header: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const all = [header, ...rows];
  const widths = header.map((_, index) => Math.max(...all.map((row) => visibleLength(row[index] ?? ''))));
  return all.map((row) =>
    row
      .map((cell, index) => pad(cell, widths[index] ?? 0))
      .join(gap)
      .trimEnd(),
  );
}

export function pad(cell: string, width: number): string {
  return cell + ' '.repeat(Math.max(0, width - visibleLength(cell)));
}

/** Colour codes take no room on the screen. */
export function visibleLength(text: string): number {
  // oxlint-disable-next-line no-control-regex
  return text.replace(/\u001B\[[\d;]*m/g, '').length;
}

const initials = new Set(['ID', 'IP', 'CPU', 'IPV6', 'OS', 'VNI']);

/** `CURRENT STATE` -> `CurrentState`, `IMAGE ID` -> `ImageID`: the name by which a template finds the column. */
export function fieldName(title: string): string {
  return title
    .split(/[\s/%]+/)
    .filter((word) => word !== '')
    .map((word) => (initials.has(word) ? word : word.slice(0, 1) + word.slice(1).toLowerCase()))
    .join('');
}

/** What a template can read of a row. */
export interface RowFields<Row> {
  readonly columns: readonly Column<Row>[];
  /** Template fields that are not named after a column, under Docker's names. */
  readonly fields?: Readonly<Record<string, (row: Row, full: boolean) => string | boolean>>;
  /** For `--filter label=…` and `{{.Label "key"}}`. */
  readonly labels?: (row: Row) => Readonly<Record<string, string>>;
}

/** A row as `--format` sees it: `{ Name: 'web', … }`. */
export function fieldsOf<Row>({ columns, fields = {} }: RowFields<Row>, row: Row, full: boolean): object {
  return Object.fromEntries([
    ...columns.map(({ title, value }) => [fieldName(title), value(row, full)]),
    ...Object.entries(fields).map(([name, value]) => [name, value(row, full)]),
  ]);
}
