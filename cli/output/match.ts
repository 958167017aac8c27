import { AppError } from '../../proto/rpc/error.ts';
import type { Listing } from './list.ts';
import { fieldName } from './table.ts';

/**
 * Tests rows against filters such as `name=web` or `desired-state=running`: every column is a key, values may be shortened at the end, and
 * `label=key[=value]` looks at labels. As in Docker, all labels must match, and values of any other key are alternatives.
 */
export function matcherOf<Row>(listing: Listing<Row>, filters: readonly string[]): (row: Row) => boolean {
  const malformed = filters.find((filter) => filter.indexOf('=') < 1);
  if (malformed !== undefined) throw new AppError('invalid', `--filter ${malformed}: expected key=value`);
  const groups = Map.groupBy(filters, (filter) => filter.split('=')[0] ?? '');
  const tests = [...groups].map(([key, members]) => {
    const values = members.map((filter) => filter.slice(key.length + 1));
    const fits = testOf(listing, key);
    return (row: Row): boolean => values[key.endsWith('label') ? 'every' : 'some']((value) => fits(row, value));
  });
  return (row) => tests.every((test) => test(row));
}

function testOf<Row>(
  { columns, labels, filters = {} }: Listing<Row>,
  key: string,
): (row: Row, value: string) => boolean {
  const own = Object.hasOwn(filters, key) ? filters[key] : undefined;
  if (own !== undefined) return own;
  if (key === 'label' && labels !== undefined) return (row, value) => hasLabel(labels(row), value);
  const column = columns.find(({ title }) => plain(fieldName(title)) === plain(key));
  if (column === undefined) {
    const keys = columns.map(({ title }) => title.toLowerCase().replaceAll(' ', '-'));
    const all = new Set([...keys, ...Object.keys(filters), ...(labels === undefined ? [] : ['label'])]);
    throw new AppError('invalid', `--filter: unknown key '${key}' (available: ${[...all].join(', ')})`);
  }
  return (row, value) => column.value(row, true).toLowerCase().startsWith(value.toLowerCase());
}

function plain(name: string): string {
  return name.toLowerCase().replace(/[^a-z0-9]/g, '');
}

/** Matches `key` or `key=value`. */
export function hasLabel(labels: Readonly<Record<string, string>>, wanted: string): boolean {
  const equals = wanted.indexOf('=');
  const key = equals < 0 ? wanted : wanted.slice(0, equals);
  return Object.hasOwn(labels, key) && (equals < 0 || labels[key] === wanted.slice(equals + 1));
}
