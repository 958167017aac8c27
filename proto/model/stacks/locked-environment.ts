/** Finds the changes to a service's environment that replace the value of a locked variable, wherever the new value comes from. */
import { command } from '../../base/text/command-line.ts';
import type { ContainerSpec } from '../../gen/tallship/v1/ContainerSpec.ts';
import type { DeployInputs } from '../../gen/tallship/v1/DeployInputs.ts';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import type { Stack } from '../../gen/tallship/v1/Stack.ts';
import { valueIn, type StoredVariables } from './stored-variables.ts';

type Stored = StoredVariables & Pick<Stack, 'inputs'>;

export interface ReplacedValue {
  /** The locked variable. */
  readonly name: string;
  readonly service: string;
  /** The container's variable that has the locked value. */
  readonly key: string;
}

/** A short word or a number, which an unrelated variable may have by coincidence. */
const commonValue = /^([a-z]{0,12}|[\d.]+[a-z]{0,3})$/i;

export function storedValuesOf(stored: StoredVariables, name: string): string[] {
  return [stored, ...stored.envFiles].flatMap(({ variables }) => valueIn(variables, name) ?? []);
}

/**
 * Returns the container variables that have a locked value in `before`, and not in `after`. `inputs` are those of the deploy that brings
 * `after`, and are absent if the service is updated directly. Only a deploy may remove such a variable, because the Compose file decides
 * which variables a service needs.
 */
export function replacedValues(
  stored: Stored,
  { before, after }: { readonly before: ServiceSpec; readonly after: ServiceSpec },
  inputs?: DeployInputs,
): ReplacedValue[] {
  if (stored.lockedVariables.length === 0) return [];
  const { container } = after.task;
  const [deployed, wanted] = [environmentOf(before.task.container), environmentOf(container)];
  return stored.lockedVariables.flatMap((name) => {
    const values = storedValuesOf(stored, name);
    const substituted = valueIn(stored.inputs?.variables, name);
    const isDropped = inputs !== undefined && valueIn(inputs.variables, name) === undefined;
    // A spec does not record where its values came from, so a container variable with another name is recognized by its value.
    const isFromVariable = (key: string, text: string): boolean => {
      if (key === name && (values.includes(text) || text === substituted)) return true;
      if (substituted === undefined || substituted === '') return false;
      return hasPassword(text, substituted) || (text === substituted && (isDropped || !commonValue.test(text)));
    };
    const isKept = (text: string | undefined): boolean => {
      if (text === undefined) return inputs !== undefined;
      if (container.secrets.some(({ inEnv, target }) => inEnv && text.includes(target))) return true;
      return values.some(
        (one) => text === one || hasPassword(text, one) || (!commonValue.test(one) && text.includes(one)),
      );
    };
    return [...deployed]
      .filter(([key, text]) => wanted.get(key) !== text && isFromVariable(key, text) && !isKept(wanted.get(key)))
      .map(([key]) => ({ name, service: after.name, key }));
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

function environmentOf({ env }: ContainerSpec): Map<string, string> {
  return new Map(env.map((entry) => entry.split(/=(.*)/s)).map(([key = '', text = '']) => [key, text]));
}

function hasPassword(url: string, password: string): boolean {
  return password !== '' && url.includes(`:${password}@`);
}
