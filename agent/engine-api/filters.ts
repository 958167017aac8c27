import { AppError } from '../../proto/rpc/error.ts';
import { parseTimestamp } from './times.ts';

/** The `filters` of a list: for each name the values of which one must fit. */
export class Filters {
  readonly #values: ReadonlyMap<string, readonly string[]>;

  constructor(values: ReadonlyMap<string, readonly string[]> = new Map()) {
    this.#values = values;
  }

  get(name: string): readonly string[] {
    return this.#values.get(name) ?? [];
  }

  has(name: string): boolean {
    return this.#values.has(name);
  }

  /** True without such a filter, or when one of its values is accepted. */
  any(name: string, accept: (value: string) => boolean): boolean {
    const values = this.get(name);
    return values.length === 0 || values.some(accept);
  }

  /** Throws `invalid` for a value that is none of the known ones. */
  check(name: string, known: readonly string[]): void {
    const wrong = this.get(name).find((value) => !known.includes(value));
    if (wrong !== undefined) throw new AppError('invalid', `invalid filter '${name}=[${wrong}]'`);
  }

  /** As Docker matches names: equal, or as a regular expression. */
  matches(name: string, text: string): boolean {
    return this.any(name, (value) => value === text || toExpression(value).test(text));
  }

  /** Every wanted label is there; `!` filters none of the unwanted. */
  labels(labels: Readonly<Record<string, string>>, name = 'label'): boolean {
    const fits = (request: string): boolean => {
      const [key, value] = split(request);
      return key in labels && (value === undefined || labels[key] === value);
    };
    return this.get(name).every(fits) && !this.get(`${name}!`).some(fits);
  }

  /** `true`, `1` or their opposites; undefined when absent. */
  flag(name: string): boolean | undefined {
    const [value] = this.get(name);
    if (value === undefined) return undefined;
    if (['1', 'true'].includes(value)) return true;
    if (['0', 'false'].includes(value)) return false;
    throw new AppError('invalid', `invalid filter '${name}=[${value}]'`);
  }

  /** A time, or an age such as `24h`, in milliseconds since 1970; undefined when absent. */
  moment(name: string, nowMs: number): number | undefined {
    const moment = parseTimestamp(this.get(name)[0] ?? '', nowMs);
    return moment === undefined ? undefined : Date.parse(moment);
  }
}

function split(request: string): [string, string | undefined] {
  const at = request.indexOf('=');
  return at === -1 ? [request, undefined] : [request.slice(0, at), request.slice(at + 1)];
}

function toExpression(text: string): RegExp {
  try {
    return new RegExp(text);
  } catch {
    return /(?!)/;
  }
}

/** Both forms that clients send: `{"label":["a=b"]}` and the older `{"label":{"a=b":true}}`. */
export function parseFilters(text: string, allowed: readonly string[]): Filters {
  if (text === '') return new Filters();
  const values = new Map<string, readonly string[]>();
  for (const [name, list] of Object.entries(parseObject(text))) {
    if (!allowed.includes(name)) throw new AppError('invalid', `invalid filter '${name}'`);
    values.set(name, valuesOf(list));
  }
  return new Filters(values);
}

function parseObject(text: string): object {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === 'object' && value !== null) return value;
  } catch {
    // Said below.
  }
  throw new AppError('invalid', 'invalid filter');
}

function valuesOf(list: unknown): string[] {
  if (Array.isArray(list)) return list.map(String);
  if (typeof list !== 'object' || list === null) throw new AppError('invalid', 'invalid filter');
  return Object.entries(list).flatMap(([value, wanted]) => (wanted === true ? [value] : []));
}
