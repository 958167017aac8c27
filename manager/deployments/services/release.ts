/**
 * Keeps the services and settings that a deploy or rollback removes until the old tasks, which may still need them, have stopped. Such a
 * deployment is called a release here.
 */
import type { DeploymentStep, DeploymentStepInput } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { occupiesNode, optionsOf, type Service } from '../../../proto/model/index.ts';
import { replacesTasks, runsOldTask, withdrawsSettings } from '../../orchestrator/index.ts';
import { clusterVersion, type View } from '../../store/index.ts';

/** Whether the service has a task that runs another spec than its stored one. */
export function hasOldTask(view: View, id: string): boolean {
  const service = view.get('SERVICE', id);
  return service !== undefined && runsOldTask(service, view.tasksOfService(id), (node) => view.get('NODE', node));
}

/**
 * The step that waits for the old tasks to stop. Empty if the deployment removes nothing that they may need. `services` and `specs` refer
 * to other objects by name.
 */
export function releaseSteps(
  view: View,
  services: readonly Service[],
  specs: readonly ServiceSpec[],
  leavingIds: readonly string[],
): DeploymentStepInput[] {
  if (clusterVersion(view) < 4) return [];
  const wanted = new Map(specs.map((spec) => [spec.name, spec]));
  const specOf = ({ spec }: Service): ServiceSpec => wanted.get(spec.name) ?? spec;
  const withdraws = services.some((one) => one.retained.length > 0 || withdrawsSettings(one, specOf(one)));
  if (!withdraws && leavingIds.length === 0) return [];
  const isReplaced = (one: Service): boolean =>
    replacesTasks(one.spec, specOf(one)) && view.tasksOfService(one.id).some(occupiesNode);
  const old = services.filter((one) =>
    leavingIds.includes(one.id)
      ? withdraws
      : wanted.has(one.spec.name) && (isReplaced(one) || hasOldTask(view, one.id)),
  );
  const conditions = old.map(({ id, spec: { name } }) => ({ id, name, until: 'UNTIL_REPLACED' as const }));
  return old.length === 0 ? [] : [{ action: 'STEP_WAIT', conditions }];
}

export function awaitsOldTasks(step: DeploymentStep | undefined): boolean {
  return step?.conditions[0]?.until === 'UNTIL_REPLACED';
}

/** Whether a service that a deploy or rollback removes shares a route with a service that it creates, as happens in a rename. */
export function awaitsSuccessor(view: View, { spec }: Service, restored: readonly ServiceSpec[]): boolean {
  const routesOf = (one: ServiceSpec): string[] => optionsOf(one).domain?.routes.map(formatRoute) ?? [];
  const created = restored.filter(({ name }) => view.byName('SERVICE', name) === undefined);
  return clusterVersion(view) >= 4 && !new Set(routesOf(spec)).isDisjointFrom(new Set(created.flatMap(routesOf)));
}

/** Whether a service that a rollback removes can run beside the restored ones: it holds no port, resource or alias that they may need. */
export function mayLinger({ spec }: Pick<Service, 'spec'>, restored: readonly ServiceSpec[]): boolean {
  const aliasesOf = ({ task }: ServiceSpec): string[] => task.networks.flatMap(({ aliases }) => aliases);
  const { nanoCpus, memoryBytes, generic } = spec.task.reservations;
  return (
    spec.ports.length + nanoCpus + memoryBytes + generic.length === 0 &&
    new Set(aliasesOf(spec)).isDisjointFrom(new Set(restored.flatMap(aliasesOf)))
  );
}
