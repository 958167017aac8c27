import { alignColumns, fieldName, fieldsOf, printableCell, type RowFields } from './table.ts';
import { evaluate } from '../../proto/template/evaluate.ts';
import { parseTemplate } from '../../proto/template/parse.ts';
import { unescape } from '../../proto/template/tokens.ts';
import { isRecord, keyOf, MissingFieldError } from '../../proto/template/fields.ts';
import { withSinglePorts } from './single-ports.ts';
import { isTerminal, printable, printVerbatim, type Io } from '../base/io.ts';
import { withOmittedFields } from './omitted-fields.ts';
import type { Schema } from './stored-schema.ts';

type Escape = (text: string) => string;

/**
 * The function that escapes control characters in a template's values. Values are escaped only for a terminal, so that a script gets them
 * unchanged.
 */
function escapeFor({ stdout }: Io): Escape | undefined {
  return isTerminal(stdout) ? printable : undefined;
}

export function printTemplate(io: Io, template: string, value: unknown): void {
  printVerbatim(io, renderTemplate(template, value, escapeFor(io)));
}

/** Renders one value with a `--format` template. */
export function renderTemplate(template: string, value: unknown, escape?: Escape): string {
  return evaluate(parseTemplate(unescapeOutside(template)), withOmittedFields(withSinglePorts(value)), { escape });
}

interface BothForms {
  readonly stored: readonly unknown[];
  readonly schema: Schema | undefined;
  readonly loadDocker: () => Promise<readonly unknown[]>;
}

/**
 * Prints cluster objects through a template, which may use the field names of the stored form or of Docker's form. The stored form is used
 * if it has every field that the template reads. Otherwise Docker's form is used, and a template that mixes both sets of names sees the two
 * merged.
 */
export async function printEitherForm(
  io: Io,
  template: string,
  { stored: objects, schema, loadDocker }: BothForms,
): Promise<void> {
  const stored = objects.map(withSinglePorts);
  const escape = escapeFor(io);
  const parts = parseTemplate(unescapeOutside(template));
  const attempt = (values: readonly unknown[], root: string, known?: Schema): string[] | undefined => {
    try {
      return values.map((value) => evaluate(parts, withOmittedFields(value, root, known), { strict: true, escape }));
    } catch (error) {
      if (error instanceof MissingFieldError) return undefined;
      throw error;
    }
  };
  const withDocker = (docker: readonly unknown[]): string[] =>
    attempt(docker, '') ??
    stored.map((value, index) =>
      evaluate(parts, withOmittedFields(merge(docker[index], value), '', schema), { escape }),
    );
  for (const line of attempt(stored, 'stored', schema) ?? withDocker(await loadDocker())) printVerbatim(io, line);
}

function merge(docker: unknown, stored: unknown): unknown {
  if (!isRecord(docker) || !isRecord(stored)) return docker ?? stored;
  const merged = { ...docker };
  for (const [name, value] of Object.entries(stored)) {
    const key = keyOf(docker, name) ?? name;
    merged[key] = merge(docker[key], value);
    // If Docker spells the name differently, also keep the stored value under the stored spelling.
    if (key !== name) merged[name] = value;
  }
  return merged;
}

/** Unescapes `\t` and `\n` outside actions, whose strings have their own rules. */
function unescapeOutside(template: string): string {
  return template.replace(/\{\{[\s\S]*?\}\}|\\[tnr]/g, (piece) => (piece.startsWith('{{') ? piece : unescape(piece)));
}

const tablePrefix = /^table\s+/;

/**
 * Renders each row with a template. If the template starts with `table `, its tabs separate columns, and a header shows the fields' titles.
 */
export function renderRows<Row>(
  template: string,
  listing: RowFields<Row>,
  rows: readonly Row[],
  { full, isTerminal: isShown }: { readonly full: boolean; readonly isTerminal: boolean },
): string[] {
  const isTable = tablePrefix.test(template);
  const parts = parseTemplate(unescapeOutside(template.replace(tablePrefix, '')));
  const { columns, fields = {}, labels } = listing;
  const render = (values: object, label: (key: string) => string): string =>
    evaluate(parts, labels === undefined ? values : Object.defineProperty(values, 'Label', { value: label }), {
      strict: true,
      escape: isShown && !isTable ? printable : undefined,
    });
  const titles = Object.fromEntries([
    ...Object.keys(fields).map((name) => [name, name.replace(/([a-z])([A-Z])/g, '$1 $2').toUpperCase()] as const),
    ...columns.map(({ title }) => [fieldName(title), title] as const),
  ]);
  // Render the header even if it is not printed, so that an unknown field is an error even when the list is empty.
  const header = render(titles, (key) => String(key).toUpperCase());
  // A table's values are escaped beforehand, because an action such as `printf` may produce the tabs between columns.
  const cell = (text: string): string => (isTable ? printableCell(text) : text);
  const lines = rows.map((row) => {
    const values = Object.entries(fieldsOf(listing, row, full)).map(([name, value]) => [
      name,
      typeof value === 'string' ? cell(value) : value,
    ]);
    return render(Object.fromEntries(values), (key) => cell(labels?.(row)[key] ?? ''));
  });
  if (!isTable) return lines;
  return alignColumns(
    header.split('\t'),
    lines.map((line) => line.split('\t')),
  );
}
