/** A deploy writes the file's replica count, unless the service asks to keep the count that it has. */
import type { ServiceSpec } from '../gen/tallship/v1/ServiceSpec.ts';

export const keepScaleLabel = 'tallship.keep-scale';

type Scale = Pick<ServiceSpec, 'name' | 'labels' | 'replicas'>;

function keepsScale({ labels }: Scale): boolean {
  return labels[keepScaleLabel] === 'true';
}

export function problemsOfKeptScale({ labels, mode }: Pick<ServiceSpec, 'labels' | 'mode'>): string[] {
  const value = labels[keepScaleLabel];
  if (value === undefined || value === 'false') return [];
  if (value !== 'true') return [`label ${keepScaleLabel} must be "true" or "false", not ${JSON.stringify(value)}`];
  return mode === 'GLOBAL' || mode === 'GLOBAL_JOB' ? [`label ${keepScaleLabel} needs a replicated mode`] : [];
}

/** The count that a deploy writes. A deploy or rollback that stops a service for a while writes 0 without the label. */
export function deployedReplicas(wanted: Scale, stored: Scale): number {
  return keepsScale(wanted) && (stored.replicas > 0 || keepsScale(stored)) ? stored.replicas : wanted.replicas;
}

/** A warning for each service that a deploy would scale down from a count that `lastDeployed` did not set. */
export function manualScaleWarnings(
  wanted: readonly Scale[],
  storedOf: (name: string) => Scale | undefined,
  lastDeployed: readonly Scale[],
): string[] {
  const deployedCounts = new Map(lastDeployed.map(({ name, replicas }) => [name, replicas]));
  return wanted.flatMap((spec) => {
    const { name, replicas } = spec;
    const stored = storedOf(name);
    if (stored === undefined || deployedReplicas(spec, stored) >= stored.replicas) return [];
    if (deployedCounts.get(name) === stored.replicas && !keepsScale(stored)) return [];
    const remedy = `to keep the count, add ${keepScaleLabel}: "true" to its deploy.labels`;
    return [
      `${name} was scaled to ${stored.replicas} outside the file, and this deploy reduces it to ${replicas}; ${remedy}`,
    ];
  });
}
