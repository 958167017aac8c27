/** Writes the objects that a restore brings back, through the control API's own checks. */
import type { Change, ChangeInput } from '../../../proto/gen/tallship/v1/Change.ts';
import type { ObjectInput } from '../../../proto/gen/tallship/v1/Object.ts';
import type { RestoreWork } from '../../../proto/gen/tallship/v1/RestoreWork.ts';
import type { ServiceDependency } from '../../../proto/gen/tallship/v1/ServiceDependency.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Stack } from '../../../proto/gen/tallship/v1/Stack.ts';
import type { StartGroup } from '../../../proto/gen/tallship/v1/StartGroup.ts';
import type { SubmitDeploymentRequest } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { Service } from '../../../proto/model/index.ts';
import { overlaid, valueIn, variablesOfFile } from '../../../proto/model/stacks/stored-variables.ts';
import { updateStack } from '../../deployments/index.ts';
import { markCompleted } from '../../orchestrator/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import { stackOf, type Objects } from './objects.ts';
import type { SavedState } from './repository.ts';

export interface Writer {
  /** Applies the changes as the control API does, and returns the services that they name in their updated state. */
  change(tx: Transaction, changes: readonly Change[]): Service[];
}

export function changeOf(action: NonNullable<ChangeInput['action']>, object: ObjectInput): Change {
  return decode('Change', encode('Change', { action, object }));
}

/**
 * The changes that create the networks, secrets and configs that the services refer to. Each is applied in its own transaction, because a
 * secret can be large.
 */
export function prerequisitesOf({ networks, secrets, configs }: Objects): Change[] {
  return [
    ...networks.map((spec) => changeOf('CREATE', { network: { spec } })),
    ...secrets.map((spec) => changeOf('CREATE', { secret: { spec } })),
    ...configs.map((spec) => changeOf('CREATE', { config: { spec } })),
  ];
}

/** Marks the restored secrets and configs that had been rotated. Their content is in no file, so `stack rm` must keep them. */
export function restoreRotations(tx: Transaction, objects: Objects, state: SavedState): void {
  for (const [kind, field] of [
    ['SECRET', 'secret'],
    ['CONFIG', 'config'],
  ] as const) {
    for (const { spec, rotation } of state.list(field)) {
      const restored = objects[`${field}s`].some(({ name }) => name === spec.name)
        ? tx.view.byName(kind, spec.name)
        : undefined;
      if (restored && rotation) tx.patch(kind, restored.id, { rotation });
    }
  }
}

type Services = Pick<Objects, 'services' | 'stoppedServices' | 'dependencies'> & Pick<RestoreWork, 'completedJobs'>;

function isDeployed({ stoppedServices }: Services, spec: ServiceSpec): boolean {
  return stackOf(spec) !== '' && !stoppedServices.includes(spec.name);
}

/** Creates the services that no deployment will create: those outside any stack, and stopped services, which stay stopped. */
export function createServices(tx: Transaction, work: RestoreWork, writer: Writer): void {
  const specs = work.services.filter((spec) => !isDeployed(work, spec) && !tx.view.byName('SERVICE', spec.name));
  if (specs.length === 0) return;
  const changes = specs.map((spec) => changeOf('CREATE', { service: { spec } }));
  const created = writer.change(tx, changes);
  markCompleted(tx, created, work.completedJobs);
  for (const { id, spec } of created)
    if (work.stoppedServices.includes(spec.name)) tx.patch('SERVICE', id, { stopped: true });
}

export function deployRequestIdOf(restoreId: string): string {
  return `restore-${restoreId}`;
}

/** The deployment requests that create the restored services: one for each stack, with start groups in `depends_on` order. */
export function deploymentsOf(work: Services, restoreId: string, message: string): SubmitDeploymentRequest[] {
  const deployed = work.services.filter((spec) => isDeployed(work, spec));
  return [...Map.groupBy(deployed, stackOf)].map(([stack, services]) => {
    const names = services.map(({ name }) => name);
    const dependencies = work.dependencies.filter(
      ({ service, on }) => names.includes(service) && names.includes(on.name),
    );
    const completedJobs = work.completedJobs.filter((name) => names.includes(name));
    const desired = { services, dependencies, completedJobs, groups: groupsOf(names, dependencies) };
    const request = { stack, requestId: deployRequestIdOf(restoreId), options: { message }, desired };
    return decode('SubmitDeploymentRequest', encode('SubmitDeploymentRequest', request));
  });
}

function groupsOf(names: readonly string[], dependencies: readonly ServiceDependency[]): StartGroup[] {
  const left = new Set(names);
  const groups: StartGroup[] = [];
  while (left.size > 0) {
    const ready = [...left].filter(
      (name) => !dependencies.some(({ service, on }) => service === name && left.has(on.name)),
    );
    // If no service is ready, the dependencies have a cycle, which deploys of single services can leave behind. Start all remaining
    // services together.
    const services = ready.length > 0 ? ready : [...left];
    const met = dependencies.filter(({ service, on }) => services.includes(service) && !left.has(on.name));
    groups.push({ services, dependencies: met.map(({ on }) => on) });
    for (const name of services) left.delete(name);
  }
  return groups;
}

/** Gives the stack `name` the variables of a saved stack. Variables that are currently set keep their values. */
export function restoreVariables(tx: Transaction, name: string, saved: Stack): void {
  updateStack(tx, name, (current) => {
    const { variables, envFiles } = overlaid(saved, current);
    const lockedVariables = [...new Set([...saved.lockedVariables, ...current.lockedVariables])];
    return { variables, envFiles, lockedVariables, inputs: saved.inputs };
  });
}

export function describeNewerVariables(view: View, name: string, saved: Stack): string[] {
  const current = view.get('STACK', name);
  const pairs = [
    [saved.variables, current?.variables] as const,
    ...saved.envFiles.map(({ path, variables }) => [variables, current && variablesOfFile(current, path)] as const),
  ];
  const differing = pairs.flatMap(([before, after]) =>
    Object.entries(before).flatMap(([key, value]) => ((valueIn(after, key) ?? value) === value ? [] : key)),
  );
  const changed = [...new Set(differing)];
  if (changed.length === 0) return [];
  return [
    `the stored variables ${changed.join(', ')} of stack ${name} differ from the backup's, and its next deploy will use them`,
  ];
}
