import { fieldName, fieldsOf, renderTable, type RowFields } from './table.ts';
import { evaluate } from '../../proto/template/evaluate.ts';
import { parseTemplate } from '../../proto/template/parse.ts';
import { unescape } from '../../proto/template/tokens.ts';
import { isRecord, keyOf, MissingFieldError } from '../../proto/template/fields.ts';
import { withOmittedFields } from './omitted-fields.ts';

/** One value through a template of `--format`. */
export function renderTemplate(template: string, value: unknown): string {
  return evaluate(parseTemplate(unescapeOutside(template)), withOmittedFields(value));
}

/**
 * Renders cluster objects, whose fields have two sets of names. The stored form answers when it has every field that the template reads;
 * otherwise Docker's form does, and a template that mixes both sets sees the two merged.
 */
export async function renderEitherForm(
  template: string,
  stored: readonly unknown[],
  loadDocker: () => Promise<readonly unknown[]>,
): Promise<string[]> {
  const parts = parseTemplate(unescapeOutside(template));
  const attempt = (values: readonly unknown[], root: string): string[] | undefined => {
    try {
      return values.map((value) => evaluate(parts, withOmittedFields(value, root), { strict: true }));
    } catch (error) {
      if (error instanceof MissingFieldError) return undefined;
      throw error;
    }
  };
  const lines = attempt(stored, 'stored');
  if (lines !== undefined) return lines;
  const docker = await loadDocker();
  return attempt(docker, '') ?? stored.map((value, index) => renderTemplate(template, merge(docker[index], value)));
}

function merge(docker: unknown, stored: unknown): unknown {
  if (!isRecord(docker) || !isRecord(stored)) return docker ?? stored;
  const merged = { ...docker };
  for (const [name, value] of Object.entries(stored)) {
    const key = keyOf(docker, name) ?? name;
    merged[key] = merge(docker[key], value);
    // A name in the stored spelling keeps its stored value.
    if (key !== name) merged[name] = value;
  }
  return merged;
}

/** `\t` and `\n` in the text between actions; inside of them quotes have rules of their own. */
function unescapeOutside(template: string): string {
  return template.replace(/\{\{[\s\S]*?\}\}|\\[tnr]/g, (piece) => (piece.startsWith('{{') ? piece : unescape(piece)));
}

const tablePrefix = /^table\s+/;

/** Rows through a template; with `table ` in front, tabs make columns under the titles of the fields. */
export function renderRows<Row>(
  template: string,
  listing: RowFields<Row>,
  rows: readonly Row[],
  full: boolean,
): string[] {
  const isTable = tablePrefix.test(template);
  const parts = parseTemplate(unescapeOutside(template.replace(tablePrefix, '')));
  const { columns, fields = {}, labels } = listing;
  const render = (values: object, label: (key: string) => string): string =>
    evaluate(parts, labels === undefined ? values : Object.defineProperty(values, 'Label', { value: label }), {
      strict: true,
    });
  const titles = Object.fromEntries([
    ...Object.keys(fields).map((name) => [name, name.replace(/([a-z])([A-Z])/g, '$1 $2').toUpperCase()] as const),
    ...columns.map(({ title }) => [fieldName(title), title] as const),
  ]);
  // Always rendered, so that an unknown field is an error even when the list is empty.
  const header = render(titles, (key) => String(key).toUpperCase());
  const lines = rows.map((row) => render(fieldsOf(listing, row, full), (key) => labels?.(row)[key] ?? ''));
  if (!isTable) return lines;
  return renderTable(
    header.split('\t'),
    lines.map((line) => line.split('\t')),
  );
}
