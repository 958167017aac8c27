import type { LoadContext } from './context.ts';
import { checkDepth } from './limits.ts';
import type { SourcePosition, Scalar } from './tree.ts';

/** Variables for `${NAME}`; an unset one is undefined. */
export type Variables = Readonly<Record<string, string | undefined>>;

export type Lookup = (name: string) => string | undefined;

export function lookupIn(variables: Variables): Lookup {
  return (name) => (Object.hasOwn(variables, name) ? variables[name] : undefined);
}

/**
 * Expands `$NAME`, `${NAME}`, `${NAME-default}`, `${NAME?error}` and `${NAME+replacement}`. With a colon before the operator, an empty
 * variable counts as unset. `$$`, and a `$` that starts none of these, is a dollar sign.
 */
export function interpolate(scalar: Scalar, lookup: Lookup, context: LoadContext): Scalar {
  if (typeof scalar.value !== 'string' || !scalar.value.includes('$')) return scalar;
  const text = new Expander(scalar, lookup, context).expand(scalar.value, 0, 0);
  return { ...scalar, value: text, text, ...(/^\$\{?PWD\b/.test(scalar.value) ? { startsWithPwd: true } : {}) };
}

class Expander {
  readonly #scalar: Scalar;
  readonly #lookup: Lookup;
  readonly #context: LoadContext;
  readonly #isMultiline: boolean;

  constructor(scalar: Scalar, lookup: Lookup, context: LoadContext) {
    this.#scalar = scalar;
    this.#lookup = lookup;
    this.#context = context;
    this.#isMultiline = scalar.text.includes('\n');
  }

  /** Expands the variables in `text`, which starts at `offset` in the scalar. */
  expand(text: string, offset: number, depth: number): string {
    checkDepth(depth, this.#scalar.at, 'variable');
    const reference = /\$(?:\$|([A-Za-z_]\w*)|\{(?:([A-Za-z_]\w*)(?:\}|(:?[-?+])))?)/g;
    let result = '';
    let from = 0;
    for (let match = reference.exec(text); match !== null; match = reference.exec(text)) {
      const [token, bare, name = bare, operator] = match;
      const at = this.#positionOf(offset + match.index);
      const start = reference.lastIndex;
      const end = operator === undefined ? start : endOfArgument(text, start);
      if (token === '${' || end === undefined) {
        this.#context.problem(at, 'invalid interpolation: write ${NAME}, or $$ for a literal dollar sign');
        return result;
      }
      const argument = (): string => this.expand(text.slice(start, end - 1), offset + start, depth + 1);
      const value = name === undefined ? '$' : this.#valueOf(name, operator, argument, at);
      this.#context.budget.spend(at, 1, value.length);
      result += text.slice(from, match.index) + value;
      from = end;
      reference.lastIndex = end;
    }
    return result + text.slice(from);
  }

  #valueOf(name: string, operator: string | undefined, argument: () => string, at: SourcePosition): string {
    const { variables } = this.#context;
    variables.noteReference(this.#scalar.at, name);
    const value = variables.resolve(name, this.#lookup(name));
    const text = this.#apply(name, value, operator, argument, at);
    if (value === undefined && !operator?.endsWith('?')) variables.noteUnset(name, text, at);
    return text;
  }

  #apply(
    name: string,
    value: string | undefined,
    operator: string | undefined,
    argument: () => string,
    at: SourcePosition,
  ): string {
    const advice = (): string => this.#context.variables.adviceFor(name);
    if (operator === undefined) {
      if (value === undefined)
        this.#context.warning(at, `the variable ${name} is not set; using an empty string; ${advice()}`);
      return value ?? '';
    }
    const isSet = value !== undefined && !(operator.startsWith(':') && value === '');
    if (operator.endsWith('+')) return isSet ? argument() : '';
    if (isSet) return value;
    if (operator.endsWith('-')) return argument();
    const reason = argument();
    this.#context.problem(at, `the variable ${name} must be set${reason === '' ? '' : `: ${reason}`}; ${advice()}`);
    return '';
  }

  /** The source position of an offset in the scalar. For a multi-line scalar, this is the position of the scalar's start. */
  #positionOf(offset: number): SourcePosition {
    const { at, quoted = false } = this.#scalar;
    return this.#isMultiline ? at : { ...at, column: at.column + offset + Number(quoted) };
  }
}

/**
 * The index after the matching `}`, or after the line's last `}` when the braces are unbalanced. Docker Compose does not count
 * a brace that directly follows `{`, which decides what `${A:-{}}` and `${A:-{{.Name}}}` expand to.
 */
function endOfArgument(text: string, start: number): number | undefined {
  let open = 1;
  let end: number | undefined;
  let uncounted = -1;
  for (let index = start; open > 0 && index < text.length && text[index] !== '\n'; index += 1) {
    if (text[index] === '}') end = index + 1;
    if (index === uncounted) continue;
    if (text[index] === '}') open -= 1;
    if (text[index] === '{') {
      open += 1;
      uncounted = index + 1;
    }
  }
  return end;
}
