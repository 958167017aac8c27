/**
 * Transcript files: comments, then per directive one command line, optional input lines, `----`, and the output up to the
 * next empty line. An output that itself holds empty lines stands between doubled `----` lines.
 */

export type Argument = { readonly key: string; readonly values: readonly string[] };

export type Directive = {
  readonly line: number;
  readonly command: string;
  readonly args: readonly Argument[];
  readonly input: string;
  readonly expected: readonly string[];
  /** First line after the separator and first line behind the output, counted from 0: what `--rewrite` replaces. */
  readonly outputStart: number;
  readonly outputEnd: number;
};

const separator = '----';

/** The value of `key=value`; the first one of a list. */
export function option(args: readonly Argument[], key: string): string | undefined {
  return args.find((argument) => argument.key === key)?.values[0];
}

/** Absent means false. */
export function flagOf(args: readonly Argument[], key: string): boolean {
  const value = option(args, key) ?? 'false';
  if (value !== 'true' && value !== 'false') throw new Error(`${key} must be true or false, not ${value}`);
  return value === 'true';
}

/** Throws on a `key=value` that the directive would ignore. */
export function checkOptions({ command, args }: Directive, known: readonly string[]): void {
  const strange = args.find(({ key, values }) => values.length > 0 && !known.includes(key));
  if (strange !== undefined) throw new Error(`${command}: unknown argument ${strange.key}`);
}

/** Throws with the line number on a directive without a separator. */
export function parseTranscript(text: string): readonly Directive[] {
  const lines = text.split('\n');
  const directives: Directive[] = [];
  let at = 0;
  while (at < lines.length) {
    const line = lines[at] ?? '';
    if (line.trim() === '' || line.startsWith('#')) {
      at += 1;
      continue;
    }
    const directive = parseDirective(lines, at);
    directives.push(directive);
    at = directive.outputEnd;
  }
  return directives;
}

function parseDirective(lines: readonly string[], start: number): Directive {
  let at = start;
  let head = lines[at] ?? '';
  while (head.endsWith('\\') && at + 1 < lines.length) head = head.slice(0, -1) + ' ' + (lines[(at += 1)] ?? '').trim();
  const end = lines.indexOf(separator, at);
  if (end < 0) throw new Error(`line ${start + 1}: no ${separator} follows "${head}"`);
  const { expected, outputEnd } = parseOutput(lines, end + 1);
  const [command, ...args] = parseArguments(head);
  const input = lines.slice(at + 1, end).join('\n');
  return { line: start + 1, command: command?.key ?? '', args, input, expected, outputStart: end + 1, outputEnd };
}

function parseOutput(lines: readonly string[], start: number): Pick<Directive, 'expected' | 'outputEnd'> {
  if (lines[start] === separator) {
    let end = start + 1;
    while (end < lines.length && !(lines[end] === separator && lines[end + 1] === separator)) end += 1;
    return { expected: lines.slice(start + 1, end), outputEnd: end + 2 };
  }
  let end = start;
  while (end < lines.length && (lines[end] ?? '').trim() !== '') end += 1;
  return { expected: lines.slice(start, end), outputEnd: end };
}

/** `key`, `key=value` and `key=(value, value)`, separated by spaces. */
function parseArguments(head: string): readonly Argument[] {
  return [...head.matchAll(/([^\s=]+)(?:=(?:\(([^)]*)\)|(\S*)))?/g)].map(([, key = '', list, single]) => {
    const values = list === undefined ? [single] : list.split(/[\s,]+/);
    return { key, values: values.filter((value) => value !== undefined && value !== '').map(String) };
  });
}

/** The file with the outputs replaced, in the order of its directives. */
export function rewriteTranscript(
  text: string,
  directives: readonly Directive[],
  outputs: readonly (readonly string[])[],
): string {
  const lines = text.split('\n');
  const parts: string[] = [];
  let at = 0;
  for (const [position, directive] of directives.entries()) {
    parts.push(...lines.slice(at, directive.outputStart), ...(outputs[position] ?? []));
    at = directive.outputEnd;
  }
  parts.push(...lines.slice(at));
  return parts.join('\n');
}
