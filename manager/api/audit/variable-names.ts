/** The names of the stack variables that a call changes or reads. No value leaves this file. */
import type { StackVariablesInput } from '../../../proto/gen/tallship/v1/StackVariables.ts';
import type { UpdateStackVariablesRequest } from '../../../proto/gen/tallship/v1/UpdateStackVariablesRequest.ts';
import { isVariableName } from '../../../proto/model/stacks/stack-variables.ts';

/** The names in a request, by what the request does to them. */
export function changedVariables(request: UpdateStackVariablesRequest): Record<string, string[]> {
  const { set, unset, imported, lock, unlock } = request;
  return {
    set: safeNames(Object.keys({ ...set, ...imported?.variables })),
    unset: safeNames(unset),
    lock: safeNames(lock),
    unlock: safeNames(unlock),
  };
}

/** The names whose values a response of `GetStackVariables` reveals. A redacted response reveals only what the services' specs do. */
export function readVariables(response: unknown): string[] {
  const { variables, envFiles = [], inputs, isRedacted } = (response ?? {}) as StackVariablesInput;
  const all = [variables, inputs?.variables, ...envFiles.map((file) => file.variables)];
  return isRedacted ? [] : safeNames(all.flatMap((one) => Object.keys(one ?? {})));
}

/** Leaves out what is no valid name, because a request that is refused for that may have a value in a name's place. */
function safeNames(names: readonly string[]): string[] {
  return [...new Set(names)].filter(isVariableName).toSorted();
}
