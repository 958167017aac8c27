/** Prints the table of leftovers, in which the copies that one operation has kept are one row. */
import type { Clock } from '../../../proto/base/clock.ts';
import { listSome } from '../../../proto/base/text/list-some.ts';
import { isBindSource } from '../../../proto/model/index.ts';
import { note } from '../../base/io.ts';
import type { Context } from '../../context.ts';
import { printList, type ListFlags, type Listing } from '../../output/list.ts';
import { matcherOf } from '../../output/match.ts';
import { printableCell } from '../../output/table.ts';
import { ago, decimalSize } from '../../output/units.ts';
import type { FilterFlags } from '../shared/filters.ts';
import { byOperation, findLeftovers, titleOf, warningsOf, type Row } from './leftovers.ts';

const sinceOf = ({ leftover, usedAtMs }: Row): number | undefined => leftover.sinceMs ?? usedAtMs;

function listingOf(clock: Clock): Listing<Row> {
  const ageText = (atMs: number | undefined): string => (atMs === undefined ? '' : ago(atMs, clock.now()));
  return {
    id: ({ source }) => source,
    columns: [
      { title: 'NAME', whole: true, value: ({ source }) => source },
      { title: 'NODE', value: ({ hostname }) => hostname },
      { title: 'KIND', value: ({ leftover }) => leftover.kind },
      { title: 'ORIGIN', detail: true, value: ({ leftover }) => leftover.origin },
      { title: 'SINCE', value: (row) => ageText(sinceOf(row)) },
      { title: 'SIZE', value: ({ sizeBytes }) => (sizeBytes === undefined ? '' : decimalSize(sizeBytes)) },
      { title: 'NOTE', detail: true, value: (row) => warningsOf(row).join('; ') },
      { title: 'OPERATION', wide: true, value: ({ leftover }) => leftover.operation?.id ?? '' },
    ],
    raw(row) {
      const { source, nodeId, hostname, stack, leftover, sizeBytes } = row;
      return {
        source,
        nodeId,
        hostname,
        stack,
        ...leftover,
        warnings: warningsOf(row),
        sinceMs: sinceOf(row),
        sizeBytes,
      };
    },
    filters: {
      name: ({ source }, value) => source.includes(value),
      node: ({ hostname, nodeId }, value) => value === hostname || value === nodeId,
      operation: ({ leftover }, value) => leftover.operation?.id === value,
      stack: ({ stack }, value) => stack === value,
    },
  };
}

/** One row for the copies of an operation. Its name is the operation's ID, which every command with `--leftover` accepts. */
function merged(rows: readonly Row[]): Row[] {
  const [first, second] = rows;
  if (first?.leftover.operation === undefined) return [...rows];
  if (second === undefined) {
    const [title, { subject }] = [titleOf(rows), first.leftover.operation];
    // The name of an anonymous volume says nothing about its data.
    const origin = first.source.startsWith(subject) || title.startsWith(subject) ? title : `${title} (${subject})`;
    return [{ ...first, leftover: { ...first.leftover, origin } }];
  }
  const all = (valueOf: (row: Row) => string): string[] => [...new Set(rows.map(valueOf))];
  const noun = rows.some(({ source }) => isBindSource(source)) ? 'copies' : 'volumes';
  const { sizeBytes: _, ...common } = first;
  const sizes = rows.flatMap(({ sizeBytes }) => sizeBytes ?? []);
  const leftover = {
    ...first.leftover,
    kind: all((row) => row.leftover.kind).join(', '),
    origin: `${titleOf(rows)} (${rows.length} ${noun})`,
    warnings: [...new Set(rows.flatMap(warningsOf))],
  };
  return [
    {
      ...common,
      source: first.leftover.operation.id,
      hostname: listSome(
        all(({ hostname }) => hostname),
        3,
      ),
      leftover,
      ...(sizes.length === rows.length && { sizeBytes: sizes.reduce((sum, size) => sum + size, 0) }),
    },
  ];
}

export async function printLeftovers(context: Context, flags: ListFlags & FilterFlags): Promise<void> {
  const { output = 'table', format, quiet = false, filter = [] } = flags;
  const listing = listingOf(context.io.clock);
  const matches = matcherOf(listing, filter);
  const rows = (await findLeftovers(context)).filter(matches);
  // A filter may hide some copies of an operation, which its ID would still remove.
  const isMerged = output === 'table' && format === undefined && !quiet && filter.length === 0;
  const shown = isMerged ? byOperation(rows).flatMap(merged) : rows;
  await printList(context.io, listing, shown, flags);
  if (shown.length < rows.length) note(context.io, 'To list each copy of an operation, add -o wide.');
  for (const error of new Set(rows.flatMap((row) => row.error ?? [])))
    note(context.io, printableCell(`warning: cannot measure all leftovers: ${error}`));
}
