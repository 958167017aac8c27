import type { DesiredStack } from '../../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { WaitConditionInput } from '../../../../proto/gen/tallship/v1/WaitCondition.ts';
import type { StackSpecs } from '../../../../proto/model/stacks/stack-plan.ts';
import { withDefaults } from '../../../client/defaults.ts';
import { startOrder } from '../../../compose/convert/project.ts';
import type { Dependency, Project } from '../../../compose/project.ts';

const goals = { started: 'UNTIL_STARTED', healthy: 'UNTIL_HEALTHY', completed: 'UNTIL_COMPLETED' } as const;

function conditionOf({ service, condition, optional = false }: Dependency): WaitConditionInput {
  return { name: service, until: goals[condition], optional };
}

/** Converts a Compose project and its completed specs to the `DesiredStack` message that the managers deploy. */
export function desiredStack(
  project: Project,
  specs: StackSpecs,
  { prune, inactiveServices }: { readonly prune: boolean; readonly inactiveServices: readonly string[] },
): DesiredStack {
  const groups = (startOrder(project.services) ?? []).map((group) => ({
    services: group.map(({ spec }) => spec.name ?? ''),
    dependencies: group.flatMap(({ dependsOn }) => dependsOn).map(conditionOf),
  }));
  // A selected job must complete even if the service that waits for it is left out, so include that service's dependency on the job.
  const selected = new Set(project.services.map(({ spec }) => spec.name));
  const waiting = (project.omitted ?? []).map(({ spec, dependsOn }) => ({
    spec,
    dependsOn: dependsOn.filter(({ service, condition }) => condition === 'completed' && selected.has(service)),
  }));
  return withDefaults('DesiredStack', {
    services: [...specs.services],
    networks: [...specs.networks],
    secrets: [...specs.secrets],
    configs: [...specs.configs],
    groups,
    dependencies: [...project.services, ...waiting].flatMap(({ spec, dependsOn }) =>
      dependsOn.map((one) => ({ service: spec.name ?? '', on: conditionOf(one), restart: one.restart ?? false })),
    ),
    externalVolumes: [...project.externalVolumes],
    prune,
    ...(project.preview && { preview: project.preview }),
    inactiveServices: [...inactiveServices],
    omittedServices: (project.omitted ?? []).map(({ spec }) => spec.name ?? ''),
  });
}
