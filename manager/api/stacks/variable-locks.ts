/** Enforces `stack env lock` when a deploy is planned or stored, and when a service is updated. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { ClientCredential } from '../../../proto/gen/tallship/v1/ClientCredential.ts';
import type { DesiredStack } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Stack } from '../../../proto/gen/tallship/v1/Stack.ts';
import type { Service } from '../../../proto/model/index.ts';
import { hasRole } from '../../../proto/model/rights/rights.ts';
import {
  describeReplacedValues,
  knownValuesOf,
  replacedValues,
  storedValuesOf,
  type LockedVariables,
  type ReplacedValue,
  type SecretReader,
} from '../../../proto/model/stacks/locked-environment.ts';
import { placeholderOf } from '../../../proto/model/stacks/stack-variables.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { filesWith, valueIn } from '../../../proto/model/stacks/stored-variables.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import { redactedVariables } from './stack-variables.ts';

/** Throws `failedPrecondition` if the deploy overrides a locked variable, or takes its value from a deployed service. */
export function refuseLockedOverrides(view: View, stack: string, desired: DesiredStack | undefined): void {
  const stored = view.get('STACK', stack);
  if (stored === undefined || desired === undefined) return;
  const names = stored.lockedVariables.filter((name) => isOverridden(stored, desired, name));
  if (names.length === 0) return refuseReplaced(stack, replacedBy(view, stored, desired, secretsIn(view, desired)));
  throw new AppError(
    'failedPrecondition',
    `a locked variable cannot be overridden: ${names.join(', ')}\n` +
      'to use the stored value, unset the variable in the shell and move the env file away; ' +
      `to allow the override, run ${command('stack', 'env', 'unlock', '-p', stack, ...names)}`,
  );
}

/**
 * Throws `failedPrecondition` if the planned deploy would take a locked value from a deployed service. The plan of a read-only credential
 * is compared with placeholders instead of hidden values, so that the answer is the same for a right and a wrong guess of such a value.
 */
export function refuseLockedPlan(
  view: View,
  stack: string,
  desired: DesiredStack,
  credential?: ClientCredential,
): void {
  const stored = view.get('STACK', stack);
  // A plan without inputs is not for a deploy: `stack run` sends one to check the mounts of its job.
  if (stored === undefined || stored.lockedVariables.length === 0 || desired.inputs === undefined) return;
  if (credential === undefined || hasRole(credential, 'deployer'))
    return refuseReplaced(stack, replacedBy(view, stored, desired, secretsIn(view, desired)));
  const shown = redactedVariables(view, stack);
  const replaced = stored.lockedVariables.flatMap((name) => replacedAsShown(view, { stored, shown }, desired, name));
  if (replaced.length === 0) return;
  const hidden = new Set(replaced.map(({ name }) => name).filter((name) => isHidden(shown, name)));
  const notes = [...hidden].map(
    (name) => `this credential cannot read ${name}, so any local value counts as another one`,
  );
  throw new AppError('failedPrecondition', [describeReplacedValues(stack, replaced), ...notes].join('\n'));
}

function isHidden(shown: LockedVariables, name: string): boolean {
  return knownValuesOf(shown, name).includes(placeholderOf(name));
}

/** Checks one lock for a read-only credential, after putting the variable's placeholder where a stored secret has its hidden value. */
function replacedAsShown(
  view: View,
  { stored, shown }: { readonly stored: LockedVariables; readonly shown: LockedVariables },
  desired: DesiredStack,
  name: string,
): ReplacedValue[] {
  const visible = ['', ...knownValuesOf(shown, name)];
  const hidden = knownValuesOf(stored, name)
    .filter((value) => !visible.includes(value))
    .toSorted((a, b) => b.length - a.length);
  const mask = (text: string): string => maskValues(text, hidden, placeholderOf(name));
  const readSecret: SecretReader = (source) => {
    const data = secretsIn(view)(source);
    return data === undefined ? secretsIn(view, desired)(source) : Buffer.from(mask(Buffer.from(data).toString()));
  };
  return replacedBy(view, { ...shown, lockedVariables: [name] }, desired, readSecret);
}

/** Replaces each of the values in a text, in the given order. */
function maskValues(text: string, [value, ...rest]: readonly string[], placeholder: string): string {
  if (value === undefined) return text;
  return text
    .split(value)
    .map((part) => maskValues(part, rest, placeholder))
    .join(placeholder);
}

/** Throws `failedPrecondition` if an update that `tx` has made outside a deploy takes a locked value from the service. */
export function refuseLockedUpdate(tx: Transaction, { id, spec: after }: Service): void {
  const before = tx.view.get('SERVICE', id)?.spec;
  const stack = before && stackOf(before);
  const stored = stack === undefined ? undefined : tx.view.get('STACK', stack);
  if (before === undefined || stored === undefined) return;
  const readSecret: SecretReader = (source) => (tx.get('SECRET', source) ?? tx.view.get('SECRET', source))?.spec.data;
  refuseReplaced(stored.id, replacedValues(stored, { before, after }, readSecret));
}

/** The warnings of a rollback that replaces or removes a locked variable's value. A lock never stops a rollback, which may be urgent. */
export function lockedValueWarnings(view: View, restored: readonly ServiceSpec[]): string[] {
  return restored
    .flatMap((after) => {
      const stored = view.get('STACK', stackOf(after) ?? '');
      return stored === undefined ? [] : replacedBy(view, stored, { services: [after] }, secretsIn(view));
    })
    .map(
      ({ name, service, key }) => `${key} of service ${service} loses the stored value of the locked variable ${name}`,
    );
}

function refuseReplaced(stack: string, replaced: readonly ReplacedValue[]): void {
  if (replaced.length > 0) throw new AppError('failedPrecondition', describeReplacedValues(stack, replaced));
}

function replacedBy(
  view: View,
  stored: LockedVariables,
  { services }: { readonly services: readonly ServiceSpec[] },
  readSecret: SecretReader,
): ReplacedValue[] {
  return services.flatMap((after) => {
    const service = view.byName('SERVICE', after.name);
    if (service === undefined || service.removing) return [];
    return replacedValues(stored, { before: service.spec, after }, readSecret);
  });
}

/** Reads the stored secrets, and those that a deploy would create. A deploy leaves the content of a stored secret as it is. */
function secretsIn(view: View, desired?: DesiredStack): SecretReader {
  return (source) => {
    const stored = view.get('SECRET', source) ?? view.byName('SECRET', source);
    return (stored?.spec ?? desired?.secrets.find(({ name }) => name === source))?.data;
  };
}

function isOverridden(stored: Stack, { inputs, overrides }: DesiredStack, name: string): boolean {
  const values = storedValuesOf(stored, name);
  const substituted = valueIn(inputs?.variables, name);
  const differs = Object.hasOwn(stored.variables, name) && substituted !== undefined && !values.includes(substituted);
  if (overrides === undefined) return differs;
  // A name that is stored for an env file may have an unrelated value in another file, which only the client can tell.
  return overrides.names.includes(name) || (differs && filesWith(stored, name).length === 0);
}
