import type { LoadContext } from './context.ts';
import { interpolate, type Lookup } from './interpolate.ts';
import { FatalProblem, textScalar, type SourcePosition, type Scalar } from './tree.ts';
import { positionsIn } from './yaml-syntax.ts';

export interface EnvFile {
  readonly path: string;
  /** The position at which a Compose file refers to this env file. */
  readonly from?: SourcePosition;
  readonly required?: boolean;
  /** Whether the file has the format of `docker run --env-file`: no quotes, inline comments or interpolation. */
  readonly raw?: boolean;
  /** Literal values to use instead of reading the file. */
  readonly standIn?: Readonly<Record<string, string>>;
  /** Collects the names that the file assigns. */
  readonly names?: Set<string>;
}

interface Assignment {
  readonly name: string;
  readonly offset: number;
  /** The assigned value. It is absent for a name without `=`, which inherits its value from the environment. */
  readonly value?: string;
  readonly isLiteral?: boolean;
}

type Fail = (offset: number, message: string) => FatalProblem;

/** Reads env files in order; later assignments win. In `${NAME}`, `outer` takes precedence over earlier assignments. */
export function readEnvFiles(files: readonly EnvFile[], outer: Lookup, context: LoadContext): Map<string, Scalar> {
  const found = new Map<string, Scalar>();
  const lookup: Lookup = (name) => outer(name) ?? found.get(name)?.text;
  for (const { path, from, required, raw, standIn, names } of files) {
    const text = standIn ? '' : context.text(path, from, required);
    const positionAt = positionsIn(text, path, '');
    context.budget.spend(from ?? positionAt(0), 0, text.length);
    // Error messages never quote the line, because it may hold a password.
    const fail: Fail = (offset, message) => new FatalProblem(positionAt(offset), message);
    const all: Iterable<Assignment> = standIn
      ? Object.entries(standIn).map(([name, value]) => ({ name, offset: 0, value, isLiteral: true }))
      : (raw ? rawAssignments : assignments)(text, fail);
    for (const { name, offset, value, isLiteral } of all) {
      const at = positionAt(offset);
      context.budget.spend(at, 1, 0);
      const source = value ?? context.variables.resolve(name, outer(name));
      if (source === undefined && !found.has(name)) context.variables.noteUnset(name, '', at);
      if (name === '') context.warning(at, 'a value without a variable name is ignored');
      if (source === undefined || name === '') continue;
      names?.add(name);
      const scalar = textScalar(source, at);
      found.set(name, isLiteral || value === undefined ? scalar : interpolate(scalar, lookup, context));
      context.variables.noteAssignment(name, at);
    }
  }
  return found;
}

function* rawAssignments(text: string, fail: Fail): Generator<Assignment> {
  for (const { 0: line, index: offset } of text.matchAll(/\S[^\n]*/g)) {
    if (line.startsWith('#')) continue;
    const [, name = '', value] = /^([^=]*)(?:=(.*))?$/s.exec(line.replace(/\r$/, '')) ?? [];
    if (!/^[^ \t]+$/.test(name)) throw fail(offset, 'a variable name cannot be empty or contain whitespace');
    yield value === undefined ? { name, offset } : { name, offset, value, isLiteral: true };
  }
}

function* assignments(text: string, fail: Fail): Generator<Assignment> {
  const statement = /#[^\n]*|(?=\S)(?:export[ \t]+)?([^=:\n]*)([=:][^\S\n]*)?/g;
  for (let match = statement.exec(text); match !== null; match = statement.exec(text)) {
    const name = match[1]?.trimEnd();
    if (name === undefined) continue;
    const invalid = /[^\p{L}\p{N}_.[\]-]/u.exec(name)?.[0];
    if (invalid !== undefined) {
      throw fail(match.index, `a variable name cannot contain ${JSON.stringify(invalid)}; write NAME=value`);
    }
    const offset = statement.lastIndex;
    if (match[2] === undefined) {
      yield { name, offset };
      continue;
    }
    const read = /["']/.test(text.charAt(offset)) ? quotedValue(text, offset) : unquotedValue(text, offset);
    if (read === undefined) throw fail(offset, `the value of ${name} has no closing quote`);
    yield { name, offset, value: read.value, isLiteral: text[offset] === "'" };
    statement.lastIndex = read.end;
  }
}

interface Value {
  readonly value: string;
  readonly end: number;
}

function unquotedValue(text: string, start: number): Value {
  const lineEnd = text.indexOf('\n', start);
  const end = lineEnd < 0 ? text.length : lineEnd;
  const [value = ''] = text.slice(start, end).split(' #', 1);
  return { value: value.trimEnd(), end };
}

function quotedValue(text: string, start: number): Value | undefined {
  const quote = text.charAt(start);
  let index = start + 1;
  while (index < text.length && text[index] !== quote) index += text[index] === '\\' ? 2 : 1;
  if (index >= text.length) return undefined;
  const value = text.slice(start + 1, index).replace(/\\(0\d{0,3}|.)/gs, (sequence, code: string) => {
    if (code === quote) return quote;
    return quote === '"' ? unescaped(code) : sequence;
  });
  return { value, end: index + 1 };
}

/** The escape sequences of a double-quoted value. `\$` becomes `$$`, which interpolation then turns into a dollar sign. */
const escapes: Readonly<Record<string, string>> = {
  a: '\u0007',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
  $: '$$',
};

function unescaped(code: string): string {
  if (/^0[0-3][0-7]{2}$/.test(code)) return String.fromCharCode(Number.parseInt(code, 8));
  // Docker Compose drops the zero of an incomplete octal escape.
  return escapes[code] ?? `\\${code.replace(/^0/, '')}`;
}
