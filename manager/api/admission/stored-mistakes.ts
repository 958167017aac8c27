/** A change is refused only for the mistakes that it adds. An earlier release, or a cluster that has changed since, may have left others. */
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isScaling } from '../../../proto/model/stacks/kept-scale.ts';

/**
 * The spec whose mistakes `wanted` may keep. A mistake that depends on the replica count passes at the stored count and below, but not
 * above, because each new replica would repeat it.
 */
export function baselineOf(stored: ServiceSpec, wanted: ServiceSpec): ServiceSpec {
  return { ...stored, replicas: wanted.replicas > stored.replicas ? Math.min(stored.replicas, 1) : wanted.replicas };
}

/** The problems that a spec has and the baseline of `stored` lacks. Each stored problem excuses one problem with the same message. */
export function addedProblems(
  problemsOf: (spec: ServiceSpec) => readonly string[],
  wanted: ServiceSpec,
  stored: ServiceSpec | undefined,
): string[] {
  const problems = [...problemsOf(wanted)];
  if (problems.length === 0 || stored === undefined) return problems;
  for (const known of problemsOf(baselineOf(stored, wanted)))
    if (problems.includes(known)) problems.splice(problems.indexOf(known), 1);
  return problems;
}

export function isScaleDown(wanted: ServiceSpec, stored: ServiceSpec | undefined): boolean {
  return stored !== undefined && wanted.replicas < stored.replicas && isScaling(wanted, stored);
}
