import { Option, type Command } from 'commander';
import { columnsOf, printable, printVerbatim, type Io } from '../base/io.ts';
import { withoutBytes } from '../../proto/template/bytes.ts';
import { withSinglePorts } from './single-ports.ts';
import { fieldsOf, fitTable, renderTable, type RowFields } from './table.ts';

/** How one kind of object is listed. */
export interface Listing<Row> extends RowFields<Row> {
  /** Marks a table that is fitted to a width although it goes to a file or a pipe. */
  readonly isPiped?: boolean;
  /** What `--quiet` prints. */
  readonly id: (row: Row, full: boolean) => string;
  /** What `-o json` and `-o yaml` print; the row itself when absent. */
  readonly raw?: (row: Row) => unknown;
  /** `--filter` keys that do not simply match the start of a column. */
  readonly filters?: Readonly<Record<string, (row: Row, value: string) => boolean>>;
}

/** The flags that every list takes. */
export interface ListFlags {
  readonly output?: 'table' | 'wide' | 'json' | 'yaml';
  readonly format?: string;
  readonly trunc?: boolean;
  readonly quiet?: boolean;
}

export function withListFlags(command: Command): Command {
  return command
    .addOption(new Option('-o, --output <format>', 'output format').choices(['table', 'wide', 'json', 'yaml']))
    .option('--format <template>', "format each row with a Go template, 'table TEMPLATE' or 'json'")
    .option('--no-trunc', 'show full IDs and values')
    .option('-q, --quiet', 'print only IDs');
}

export async function printList<Row>(
  io: Io,
  listing: Listing<Row>,
  rows: readonly Row[],
  flags: ListFlags,
): Promise<void> {
  for (const line of await listLines(listing, rows, flags, columnsOf(io.stdout))) printVerbatim(io, line);
}

/**
 * The lines of a list, with their data escaped. `width` is the terminal's width, into which a table is fitted, or infinite for a file or
 * pipe.
 */
export async function listLines<Row>(
  listing: Listing<Row>,
  rows: readonly Row[],
  { output = 'table', format, trunc = true, quiet = false }: ListFlags,
  width = Number.POSITIVE_INFINITY,
): Promise<string[]> {
  const full = !trunc;
  const { columns, id, raw } = listing;
  if (quiet && format === undefined) return rows.map((row) => printable(id(row, full)));
  if (format !== undefined && !['table', 'json'].includes(format)) {
    const { renderRows } = await import('./format.ts');
    return renderRows(format, listing, rows, { full, isTerminal: Number.isFinite(width) });
  }
  if (format === 'json') return rows.map((row) => printable(JSON.stringify(fieldsOf(listing, row, full))));
  const values = raw === undefined ? rows : rows.map(raw);
  switch (output) {
    case 'json':
      return [printable(JSON.stringify(withSinglePorts(values), withoutBytes, 2))];
    case 'yaml':
      return [printable(await yamlOf(values))];
    case 'table':
    case 'wide': {
      const usual = columns.filter((column) => column.wide === undefined);
      // Assume 80 columns for a terminal whose size was never set, which reports a width of 0.
      if (output === 'table' && !full && Number.isFinite(width))
        return fitTable(usual, rows, width || 80, !listing.isPiped);
      const shown = output === 'wide' ? columns : usual;
      const lines = rows.map((row) => shown.map((column) => column.value(row, full)));
      return renderTable(
        shown.map(({ title }) => title),
        lines,
      );
    }
  }
}

export async function yamlOf(value: unknown): Promise<string> {
  const { stringify } = await import('yaml');
  return stringify(JSON.parse(JSON.stringify(withSinglePorts(value), withoutBytes)), {
    aliasDuplicateObjects: false,
  }).trimEnd();
}
