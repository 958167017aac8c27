/** Finds the changes to a service that take a locked variable's value out of its environment or its secrets. */
import { command } from '../../base/text/command-line.ts';
import type { ContainerSpec } from '../../gen/tallship/v1/ContainerSpec.ts';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import type { Stack } from '../../gen/tallship/v1/Stack.ts';
import { percentEncoded, placeholdersIn, withSecretValues } from './secret-variables.ts';
import { valueIn, type StoredVariables } from './stored-variables.ts';

export type LockedVariables = StoredVariables & Pick<Stack, 'inputs'>;

/** Returns the content of the secret with this name or ID, or undefined if the content is not known. */
export type SecretReader = (source: string) => Uint8Array | undefined;

export interface ReplacedValue {
  /** The locked variable. */
  readonly name: string;
  readonly service: string;
  /** The container's variable that has the locked value, or the path of the secret's file that has it. */
  readonly key: string;
}

/** What a process reads from a variable or a secret's file. */
interface Text {
  /** Null if the text depends on an unknown secret. */
  readonly text: string | null;
  readonly hasSecret: boolean;
}

/** The length from which a value is not expected to occur in an unrelated variable. */
const distinctiveLengthMin = 12;

export function storedValuesOf(stored: StoredVariables, name: string): string[] {
  return [stored, ...stored.envFiles].flatMap(({ variables }) => valueIn(variables, name) ?? []);
}

/** The stored values of a variable, and the value that the last deploy substituted, which a service still has after `stack env set`. */
export function knownValuesOf(stored: LockedVariables, name: string): string[] {
  return formsOf([...storedValuesOf(stored, name), valueIn(stored.inputs?.variables, name) ?? []].flat());
}

/** Whether the last deploy took the container variable `key` from the variable `name`. Undefined if it has no record of `key`. */
function isFedBy({ inputs }: LockedVariables, key: string, name: string): boolean | undefined {
  return key === name || inputs?.environment.find((one) => one.name === key)?.variables.includes(name);
}

/**
 * Returns the container variables and secret files that have a locked value in `before`, and lose it in `after`. A locked value is
 * recognized by its text, unless the text is there by coincidence. Whatever depends on an unknown secret is left out.
 */
export function replacedValues(
  stored: LockedVariables,
  { before, after }: { readonly before: ServiceSpec; readonly after: ServiceSpec },
  readSecret: SecretReader,
): ReplacedValue[] {
  if (stored.lockedVariables.length === 0) return [];
  const wanted = textsOf(after.task.container, readSecret);
  const changes = [...textsOf(before.task.container, readSecret)].flatMap(([key, { text, hasSecret }]) => {
    const next = wanted.get(key)?.text;
    return text === null || next === null || next === text ? [] : { key, text, hasSecret, next };
  });
  return stored.lockedVariables.flatMap((name) => {
    const values = formsOf(storedValuesOf(stored, name));
    const known = knownValuesOf(stored, name);
    return changes
      .filter(({ key, text, hasSecret, next }) => {
        if (next !== undefined && values.includes(next)) return false;
        // Every text contains an empty value, so only the variable of the same name counts as having it.
        const found = known.filter((one) => (one === '' ? key === name && text === '' : text.includes(one)));
        const held = found.filter((one) => !isCoincidence(one, { text, hasSecret }, isFedBy(stored, key, name)));
        const kept = next === undefined ? new Map<string, number>() : countPlaces(next, [...values, ...held]);
        return [...countPlaces(text, held)].some(([place, count]) => (kept.get(place) ?? 0) < count);
      })
      .map(({ key }) => ({ name, service: after.name, key }));
  });
}

/** Whether a text contains a locked value although it does not come from the locked variable. A deploy records no sources of secrets. */
function isCoincidence(value: string, { text, hasSecret }: Text, isFed: boolean | undefined): boolean {
  if (isFed === true || value.length >= distinctiveLengthMin) return false;
  return hasSecret ? text !== value && /^(\d{1,5}|true|false)$/i.test(value) : isFed === false;
}

/** The message with which a change is refused. It shows no value. */
export function describeReplacedValues(stack: string, replaced: readonly ReplacedValue[]): string {
  const names = [...new Set(replaced.map(({ name }) => name))];
  return [
    `a locked variable cannot be overridden: ${names.join(', ')}`,
    ...replaced.map(({ name, service, key }) => `${key} of service ${service} would lose the stored value of ${name}`),
    `to allow the change, run ${command('stack', 'env', 'unlock', '-p', stack, ...names)}`,
  ].join('\n');
}

/** The texts of a container's variables by name, and of its secret files by path. */
function textsOf({ env, secrets }: ContainerSpec, readSecret: SecretReader): Map<string, Text> {
  const texts = new Map<string, Text>();
  const contents = new Map<string, Uint8Array>();
  const unknown = new Set<string>();
  for (const { source, target, inEnv } of secrets) {
    const data = readSecret(source);
    const path = target.startsWith('/') ? target : `/run/secrets/${target || source}`;
    const text = data === undefined ? null : withoutFinalNewlines(new TextDecoder().decode(data));
    if (!inEnv) texts.set(path, { text, hasSecret: true });
    else if (data === undefined) unknown.add(target);
    else contents.set(target, data);
  }
  for (const entry of env) {
    const [key = '', text = ''] = withSecretValues(entry, contents).split(/=(.*)/s);
    const used = placeholdersIn(entry);
    texts.set(key, {
      text: used.some((one) => unknown.has(one)) ? null : withoutFinalNewlines(text),
      hasSecret: used.some((one) => contents.has(one)),
    });
  }
  return texts;
}

/** The values as they are written, and as a secret puts them into a URL. */
function formsOf(values: readonly string[]): string[] {
  return [...new Set(values.map(withoutFinalNewlines).flatMap((value) => [value, percentEncoded(value)]))];
}

function withoutFinalNewlines(text: string): string {
  return text.replace(/(?<![\r\n])[\r\n]+$/, '');
}

/**
 * Counts the occurrences of the values by their place, which is the pair of characters around an occurrence. The place tells the password
 * in `postgres://app:postgres@db` from the scheme, and stays the same if another part of the URL changes.
 */
function countPlaces(text: string, values: readonly string[]): Map<string, number> {
  const longestFirst = values.toSorted((a, b) => b.length - a.length);
  const counts = new Map<string, number>();
  for (let start = 0; start <= text.length; start++) {
    const value = longestFirst.find(
      (one) => text.startsWith(one, start) && !splitsWord(text, start) && !splitsWord(text, start + one.length),
    );
    if (value === undefined) continue;
    const place = JSON.stringify([text.charAt(start - 1), text.charAt(start + value.length)]);
    counts.set(place, (counts.get(place) ?? 0) + 1);
    start += Math.max(value.length - 1, 0);
  }
  return counts;
}

/** Whether an index is inside a word, or inside a dotted number such as `1.4.2`. */
function splitsWord(text: string, index: number): boolean {
  const inside = /(?<=[a-z\d])[a-z\d]|(?<=\d)\.\d|(?<=\d\.)\d/iy;
  inside.lastIndex = index;
  return inside.test(text);
}
