/**
 * Enforces `stack env lock` when a deploy is stored or a service is updated. A plan is not checked here, because the answer would let a
 * read-only credential test its guesses of a value.
 */
import { command } from '../../../proto/base/text/command-line.ts';
import type { DesiredStack } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Stack } from '../../../proto/gen/tallship/v1/Stack.ts';
import type { Service } from '../../../proto/model/index.ts';
import {
  describeReplacedValues,
  replacedValues,
  storedValuesOf,
  type ReplacedValue,
} from '../../../proto/model/stacks/locked-environment.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { filesWith, valueIn } from '../../../proto/model/stacks/stored-variables.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { View } from '../../store/index.ts';

/** Throws `failedPrecondition` if the deploy overrides a locked variable. Only a deploy from a Compose file has variables. */
export function refuseLockedOverrides(view: View, stack: string, desired: DesiredStack | undefined): void {
  const stored = view.get('STACK', stack);
  if (stored === undefined || desired?.inputs === undefined) return;
  const names = stored.lockedVariables.filter((name) => isOverridden(view, stored, desired, name));
  if (names.length === 0) {
    const replaced = desired.services.flatMap((after) => {
      const before = view.byName('SERVICE', after.name)?.spec;
      return before === undefined ? [] : replacedValues(stored, { before, after }, desired.inputs);
    });
    return refuseReplaced(stack, replaced);
  }
  throw new AppError(
    'failedPrecondition',
    `a locked variable cannot be overridden: ${names.join(', ')}\n` +
      'to use the stored value, unset the variable in the shell and move the env file away; ' +
      `to allow the override, run ${command('stack', 'env', 'unlock', '-p', stack, ...names)}`,
  );
}

/** Throws `failedPrecondition` if an update outside a deploy replaces or removes a locked variable's value. `view` precedes the update. */
export function refuseLockedUpdate(view: View, { id, spec: after }: Service): void {
  const before = view.get('SERVICE', id)?.spec;
  const stack = before && stackOf(before);
  const stored = stack === undefined ? undefined : view.get('STACK', stack);
  if (before !== undefined && stored !== undefined)
    refuseReplaced(stored.id, replacedValues(stored, { before, after }));
}

/** The warnings of a rollback that replaces or removes a locked variable's value. A lock never stops a rollback, which may be urgent. */
export function lockedValueWarnings(view: View, restored: readonly ServiceSpec[]): string[] {
  return restored
    .flatMap((after) => {
      const stored = view.get('STACK', stackOf(after) ?? '');
      const before = view.byName('SERVICE', after.name)?.spec;
      return before === undefined || stored === undefined ? [] : replacedValues(stored, { before, after });
    })
    .map(
      ({ name, service, key }) => `${key} of service ${service} loses the stored value of the locked variable ${name}`,
    );
}

function refuseReplaced(stack: string, replaced: readonly ReplacedValue[]): void {
  if (replaced.length > 0) throw new AppError('failedPrecondition', describeReplacedValues(stack, replaced));
}

function isOverridden(view: View, stored: Stack, desired: DesiredStack, name: string): boolean {
  const { inputs, overrides } = desired;
  const values = storedValuesOf(stored, name);
  const substituted = valueIn(inputs?.variables, name);
  const differs = Object.hasOwn(stored.variables, name) && substituted !== undefined && !values.includes(substituted);
  // A name that is stored for an env file may have an unrelated value in another file, which only the client can tell.
  if (overrides !== undefined)
    return overrides.names.includes(name) || (differs && filesWith(stored, name).length === 0);
  return differs || replacesSecret(view, stored.id, desired, values);
}

/** Whether a secret that is in use and holds a stored value would get other content. */
function replacesSecret(view: View, stack: string, { secrets }: DesiredStack, values: readonly string[]): boolean {
  const isStored = (data: Uint8Array): boolean => values.some((value) => Buffer.from(value).equals(data));
  const withoutDigest = (name: string): string => name.replace(/-[0-9a-f]{10}t?$/, '');
  const held = view
    .lookup('SECRET', 'stack', stack)
    .filter(({ id, spec }) => isStored(spec.data) && view.servicesUsing(id).length > 0)
    .map(({ spec }) => withoutDigest(spec.name));
  return secrets.some(({ name, data }) => held.includes(withoutDigest(name)) && !isStored(data));
}
