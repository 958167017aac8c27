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

export function storedValuesOf(stored: StoredVariables, name: string): string[] {
  return [stored, ...stored.envFiles].flatMap(({ variables }) => valueIn(variables, name) ?? []);
}

/**
 * Returns the container variables and secret files that have a locked value in `before`, and lose it in `after`. A spec does not record
 * where its values came from, so a locked value is recognized by its text. Whatever depends on an unknown secret is left out.
 */
export function replacedValues(
  stored: LockedVariables,
  { before, after }: { readonly before: ServiceSpec; readonly after: ServiceSpec },
  readSecret: SecretReader,
): ReplacedValue[] {
  if (stored.lockedVariables.length === 0) return [];
  const wanted = textsOf(after.task.container, readSecret);
  const changes = [...textsOf(before.task.container, readSecret)].flatMap(([key, text]) => {
    const next = wanted.get(key);
    return text === null || next === null || next === text ? [] : { key, text, next };
  });
  return stored.lockedVariables.flatMap((name) => {
    const values = formsOf(storedValuesOf(stored, name));
    // After `stack env set`, a service has the value that the last deploy substituted.
    const known = formsOf([...storedValuesOf(stored, name), valueIn(stored.inputs?.variables, name) ?? []].flat());
    return changes
      .filter(({ key, text, next }) => {
        if (next !== undefined && values.includes(next)) return false;
        // Every text contains an empty value, so only the variable of the same name counts as having it.
        const held = known.filter((one) => (one === '' ? key === name && text === '' : text.includes(one)));
        const kept = next === undefined ? new Map<string, number>() : countPlaces(next, [...values, ...held]);
        return [...countPlaces(text, held)].some(([place, count]) => (kept.get(place) ?? 0) < count);
      })
      .map(({ key }) => ({ name, service: after.name, key }));
  });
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

/** What a process reads from each of its variables and secret files. The text is null if it depends on an unknown secret. */
function textsOf({ env, secrets }: ContainerSpec, readSecret: SecretReader): Map<string, string | null> {
  const texts = new Map<string, string | null>();
  const contents = new Map<string, Uint8Array>();
  const unknown = new Set<string>();
  for (const { source, target, inEnv } of secrets) {
    const data = readSecret(source);
    const path = target.startsWith('/') ? target : `/run/secrets/${target || source}`;
    if (!inEnv) texts.set(path, data === undefined ? null : withoutFinalNewlines(new TextDecoder().decode(data)));
    else if (data === undefined) unknown.add(target);
    else contents.set(target, data);
  }
  for (const entry of env) {
    const [key = '', text = ''] = withSecretValues(entry, contents).split(/=(.*)/s);
    texts.set(key, placeholdersIn(entry).some((one) => unknown.has(one)) ? null : withoutFinalNewlines(text));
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
