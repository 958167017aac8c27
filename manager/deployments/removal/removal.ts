/** Removes a stack: its services, then what they used, and on request its volumes. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { ChangeInput } from '../../../proto/gen/tallship/v1/Change.ts';
import type { DeploymentStep, DeploymentStepInput } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { Mount } from '../../../proto/gen/tallship/v1/Mount.ts';
import type { RemovalPlan } from '../../../proto/gen/tallship/v1/RemovalPlan.ts';
import type { RemovalRequest } from '../../../proto/gen/tallship/v1/RemovalRequest.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { backupConfigId } from '../../../proto/model/backups/backups.ts';
import { isWithin, managedPathOf } from '../../../proto/model/images/content.ts';
import { isBindSource, type Service } from '../../../proto/model/index.ts';
import { describeRelease, releaseNetwork } from '../../../proto/model/network/shared-network.ts';
import { stackOfLabels } from '../../../proto/model/services/service-options.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { clusterVersion, projectsDirectories, type Transaction, type View } from '../../store/index.ts';
import { announceServices, existingEntryOf, listCopies, stacksOfCopy, stacksOfVolume } from '../../volumes/index.ts';
import { completeChange, completeStep } from '../steps.ts';
import { updateStack } from '../stored/stack.ts';
import { storedStack } from '../stored/stored-stack.ts';
import { waitSteps } from '../waits/wait-steps.ts';
import type { StackWriter } from '../writer.ts';
import { currentPreviewOf, markRemoving } from './preview-removal.ts';

/**
 * The services that a stack removal covers, including those from an earlier removal that are still stopping, and the jobs of `stack run`.
 */
function servicesOf(view: View, stack: string): Service[] {
  const jobs = view.lookup('SERVICE', 'one-off').filter(({ spec }) => stackOfLabels(spec.labels) === stack);
  return [...new Set([...view.lookup('SERVICE', 'stack', stack), ...jobs])];
}

/** The named volumes that the services mount, split into those that the stack creates and external ones. */
function mountedVolumes(services: readonly Service[], stack: string): Record<'own' | 'external', string[]> {
  const mounts = services.flatMap(({ spec }) => spec.task.container.mounts);
  const named = mounts.filter(({ type, source }) => type === 'VOLUME' && source !== '');
  const isOwn = ({ volumeLabels: labels }: Mount): boolean => stackOf({ labels }) === stack;
  const names = (some: readonly Mount[]): string[] => [...new Set(some.map(({ source }) => source))];
  return { own: names(named.filter(isOwn)), external: names(named.filter((mount) => !isOwn(mount))) };
}

/**
 * Plans which volumes a stack removal deletes, without side effects. `declaredExternal` are volumes that the user's files declare as
 * external.
 */
export function planRemoval(view: View, stack: string, declaredExternal: readonly string[]): RemovalPlan {
  const services = servicesOf(view, stack);
  const mounted = mountedVolumes(services, stack);
  const external = [...declaredExternal, ...mounted.external, ...(view.get('STACK', stack)?.externalVolumes ?? [])];
  const preview = currentPreviewOf(view, stack);
  // Whether a volume copy may be deleted with the stack. It is not enough that the stack owns the volume, because a copy without a stack
  // label may have been created by a user, or lost with its node.
  const isCovered = (copy: VolumeCopy): boolean => {
    const entry = existingEntryOf(view, copy);
    if (entry?.stack !== undefined) return true;
    // Delete an anonymous volume with the stack only while its service exists, or if it holds a database. Nodes delete the other anonymous
    // volumes of removed services automatically.
    if (copy.anonymousTarget) return copy.isDatabase || services.some(({ spec }) => copy.services.includes(spec.name));
    // For a preview, use the service names in its record, because the services are already gone when its removal is repeated.
    if (preview && entry === undefined) return copy.services.some((name) => preview.services.includes(name));
    return mounted.own.includes(copy.source);
  };
  const own = listCopies(view).filter(
    (copy) => !isBindSource(copy.source) && isCovered(copy) && stacksOfCopy(view, copy).includes(stack),
  );
  const reasons = own.map((copy) => {
    if (external.includes(copy.source)) return 'it is external';
    // For a preview, plan to delete every copy without this check. Nobody sees a preview's plan, and the deletion step checks each copy and
    // reports those that it keeps.
    return preview ? undefined : reasonToKeep(view, stack, copy);
  });
  const copies = own.filter((_, index) => reasons[index] === undefined);
  const uncreated = mounted.own.filter(
    (name) =>
      !external.includes(name) &&
      !own.some(({ source }) => source === name) &&
      stacksOfVolume(view, name).includes(stack),
  );
  return {
    volumes: [...new Set([...copies.map(({ source }) => source), ...uncreated])],
    copies,
    serviceIds: services.map(({ id }) => id),
    kept: own.flatMap((copy, index) => (reasons[index] === undefined ? [] : describeKept(copy, reasons[index]))),
  };
}

export function keyOf({ nodeId, source }: VolumeCopy): string {
  return `${nodeId}/${source}`;
}

/**
 * Why a copy must not be deleted with the stack, or undefined if it may be. This is checked again before each deletion, because a service
 * may have started to use the volume since the plan.
 */
export function reasonToKeep(view: View, stack: string, copy: VolumeCopy): string | undefined {
  const { source, hostname, services } = copy;
  const owners = stacksOfCopy(view, copy);
  const [owner] = owners;
  if (owner !== undefined && !owners.includes(stack)) return `it belongs to stack ${owner}`;
  const candidates = [
    ...view.lookup('SERVICE', 'mounts', source),
    ...services.flatMap((name) => view.byName('SERVICE', name) ?? []),
    // Include services that are being removed. They cannot be found by name, but their tasks may still write.
    ...view.lookup('SERVICE', 'removing'),
  ];
  const user = candidates
    .filter(({ spec }) => stackOfLabels(spec.labels) !== stack)
    .find(
      ({ spec }) => services.includes(spec.name) || spec.task.container.mounts.some((one) => one.source === source),
    );
  if (user !== undefined) return `service ${user.spec.name} uses it`;
  const { keptFrom } = { ...existingEntryOf(view, copy) };
  return (
    keptFrom &&
    `it was set aside from ${keptFrom}; delete it with ${command('--node', hostname, 'volume', 'rm', '--leftover', source)}`
  );
}

export function describeKept({ source, hostname }: VolumeCopy, reason: string): string {
  return `not deleting volume ${source} on ${hostname}: ${reason}`;
}

/**
 * Returns the steps of a stack removal, and stores in the Stack record what a later deploy or removal needs. Throws `notFound` if there is
 * nothing to remove.
 */
export function beginRemoval(
  tx: Transaction,
  stack: string,
  request: RemovalRequest,
  isDetached: boolean,
): DeploymentStep[] {
  const { view } = tx;
  const services = servicesOf(view, stack);
  const preview = currentPreviewOf(view, stack);
  // A preview's volumes are deleted without confirmation, because all of its data is its own.
  const confirmed = preview ? planRemoval(view, stack, []) : request.confirmed;
  const { networks, secrets, configs } = storedStack(view, stack);
  const deletesFiles = preview !== undefined || (confirmed !== undefined && hasRehearsalFiles(view, stack, services));
  const binds = services
    .flatMap(({ spec }) => spec.task.container.mounts)
    .flatMap(({ type, readOnly, source }) => (type === 'BIND' && !readOnly && !deletesFiles ? source : []));
  // Store the external volumes and bind sources in the Stack record, because a later removal with `--volumes` has no services left to read
  // them from.
  const external = [
    ...new Set([
      ...(view.get('STACK', stack)?.externalVolumes ?? []),
      ...mountedVolumes(services, stack).external,
      ...binds,
    ]),
  ];
  const keepsData = !confirmed || external.length + confirmed.kept.length > 0;
  const files = [...secrets, ...configs].filter(({ rotation }) => rotation === undefined);
  // Remove rotated secrets and configs only if all the data that may need them is deleted too, because their content exists in no file.
  const rotated = keepsData ? [] : [...secrets, ...configs].filter(({ rotation }) => rotation !== undefined);
  const { volumes = [], copies = [], serviceIds = [] } = { ...confirmed };
  if (confirmed && services.some(({ id, spec }) => stackOf(spec) === stack && !serviceIds.includes(id)))
    throw new AppError('conflict', `stack ${stack} was deployed meanwhile, so nothing was removed`);
  if (
    !view.get('STACK', stack)?.preview &&
    !deletesFiles &&
    [services, networks, files, rotated, volumes].every(({ length }) => length === 0)
  )
    throw new AppError('notFound', `no such stack: ${stack}; see \`tsctl stack ls\``);
  // The variables of a failed import may be its cause, so the next attempt must not inherit them.
  const keepsInputs = keepsData && !services.some(({ importing }) => importing);
  updateStack(tx, stack, ({ inputs }) => ({
    externalVolumes: external,
    preview: preview && markRemoving(preview, services),
    inputs:
      !keepsInputs || !inputs || Object.keys(inputs.variables).length + inputs.envFiles.length === 0
        ? undefined
        : inputs,
  }));
  // A service that a deploy has announced but not written would otherwise go on counting as a user of its volumes.
  announceServices(tx, stack, []);
  const remove = (objects: readonly { readonly id: string }[]): DeploymentStepInput => ({
    action: 'STEP_REMOVE',
    ids: objects.map(({ id }) => id),
  });
  const epoch = view.cluster()?.epoch ?? 0;
  const rest: DeploymentStepInput[] = [
    ...waitSteps(services.map(({ id, spec }) => ({ id, name: spec.name, until: 'UNTIL_REMOVED' }))),
    remove(networks),
    remove(files),
    { action: 'STEP_DELETE_VOLUMES', ids: volumes, copies: copies.map(keyOf), epoch },
    ...(deletesFiles
      ? [{ action: 'STEP_DELETE_FILES', epoch, ...(!preview && serviceIds.length > 0 && { ids: serviceIds }) } as const]
      : []),
    remove(rotated),
  ];
  const later = isDetached && !preview ? [] : rest.filter(({ ids }) => ids?.length !== 0);
  return [remove(services), ...later].map(completeStep);
}

/** Whether the stack is the copy of a rehearsal that has ended, and may have files on a node. They are its own, like a preview's. */
function hasRehearsalFiles(view: View, stack: string, services: readonly Service[]): boolean {
  const copy = view.get('BACKUP_CONFIG', backupConfigId)?.rehearsalCopy;
  if (copy?.name !== stack || copy.error === undefined || clusterVersion(view) < 6) return false;
  const roots = projectsDirectories(view).map((directory) => managedPathOf(directory, stack));
  return services.length > 0 || listCopies(view).some(({ source }) => roots.some((root) => isWithin(source, root)));
}

/** Carries out STEP_REMOVE, and returns its results. Objects that are gone already are no error. */
export function removeObjects(tx: Transaction, writer: StackWriter, ids: readonly string[]): string[] {
  const { view } = tx;
  const results: string[] = [];
  const changes = ids.flatMap((id): ChangeInput[] => {
    const [service, network] = [view.get('SERVICE', id), view.get('NETWORK', id)];
    if (service?.removing === false) {
      if (stackOf(service.spec) !== undefined) results.push(`removed service ${service.spec.name}`);
      return [{ action: 'DELETE', object: { service: { id } } }];
    }
    if (network?.removing === false) {
      const endpoints = view.endpointsOfNetwork(id);
      const release = releaseNetwork(network, view.servicesUsing(id), endpoints);
      results.push(describeRelease(network, release, endpoints, view.list('NODE')));
      return release;
    }
    if (view.get('SECRET', id) !== undefined) return [{ action: 'DELETE', object: { secret: { id } } }];
    return view.get('CONFIG', id) === undefined ? [] : [{ action: 'DELETE', object: { config: { id } } }];
  });
  writer.change(tx, changes.map(completeChange));
  return results;
}
