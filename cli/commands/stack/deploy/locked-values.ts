import type { ServiceSpec } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Service } from '../../../../proto/model/index.ts';
import {
  describeReplacedValues,
  replacedValues,
  storedValuesOf,
} from '../../../../proto/model/stacks/locked-environment.ts';
import { placeholderOf } from '../../../../proto/model/stacks/stack-variables.ts';
import type { ReadProject } from '../read-compose.ts';
import { LockedError } from '../variable-sources.ts';

/** Refuses a plan in which a deployed service would get another value in place of a locked variable's. */
export function refuseReplacedValues(
  { stored, inputs, sources }: ReadProject,
  stack: string,
  specs: readonly ServiceSpec[],
  deployed: readonly Service[],
): void {
  const replaced = specs
    .flatMap((after) => {
      const before = deployed.find(({ spec, removing }) => !removing && spec.name === after.name)?.spec;
      return before === undefined ? [] : replacedValues(stored, { before, after }, inputs);
    })
    // A read-only credential cannot tell whether the new value is a stored one that is hidden from it.
    .filter(({ name }) => !stored.isRedacted || !storedValuesOf(stored, name).includes(placeholderOf(name)));
  if (replaced.length > 0) throw new LockedError(describeReplacedValues(stack, replaced), stack, sources);
}
