/** Decides what a rehearsal's copy may consist of, whether it has passed, and what may be deleted with it. */
import type { RemovalPlan } from '../../../proto/gen/tallship/v1/RemovalPlan.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isSaved, labelOf, type BackupRun } from '../../../proto/model/backups/backups.ts';
import type { RehearsalCopy } from '../../../proto/model/backups/rehearsal.ts';
import { isUnderway, type Restore } from '../../../proto/model/backups/restore.ts';
import { isWithin, managedPathOf } from '../../../proto/model/images/content.ts';
import { isBindSource, mountsOf } from '../../../proto/model/index.ts';
import { isRelease } from '../../../proto/model/stacks/deployment.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { AppError, decode, encode } from '../../../proto/rpc/index.ts';
import { planRemoval } from '../../deployments/index.ts';
import { slowStartDeadline } from '../../orchestrator/index.ts';
import { projectsDirectories, type View } from '../../store/index.ts';
import { listCopies } from '../../volumes/index.ts';
import { deployRequestIdOf } from '../restore/create.ts';
import type { RestorePlan } from '../restore/plan.ts';

/** Throws unless the run has all data of the stack, because a restore leaves out the services that lack theirs. */
export function requireSaved(run: BackupRun | undefined, stack: string): void {
  const items = run?.items.filter(({ stacks }) => stacks.includes(stack)) ?? [];
  const failed = items.find(({ error }) => error !== '');
  if (failed === undefined && items.some(isSaved)) return;
  throw new AppError(
    'failedPrecondition',
    `the newest backup lacks ${failed ? labelOf(failed) : 'its data'}; make another with \`tsctl backup run\``,
  );
}

/** Throws if anything has the copy's name, or a name that one of the copy's objects could get. */
export function requireUnused(view: View, name: string): void {
  const specs = (['SERVICE', 'NETWORK', 'SECRET', 'CONFIG'] as const).flatMap((kind) =>
    view.list(kind).map(({ spec }) => spec),
  );
  const names = [
    ...specs.flatMap((spec) => [spec.name, spec.labels[stackLabel] ?? '']),
    ...view.list('STACK').map(({ id }) => id),
    ...view.list('DEPLOYMENT').map(({ status }) => status.stack),
    ...listCopies(view).map(({ source }) => source),
  ];
  if (names.some((one) => one.startsWith(name)) || planRemoval(view, name, []).volumes.length > 0)
    throw new AppError('alreadyExists', `the name ${name} is in use`);
}

/**
 * Adapts the copy to running unattended. Its networks become internal, because it has the credentials of the original's outside databases.
 * Throws if a stack removal would leave some of its data behind.
 */
export function confined(plan: RestorePlan, name: string, view: View): RestorePlan {
  const { items, objects, copiedPaths } = plan;
  const own = projectsDirectories(view).map((directory) => managedPathOf(directory, name));
  const mounted = objects.services.flatMap((spec) => mountsOf({ id: '', spec }, 1));
  const directory = [...items.map(({ data }) => data), ...mounted].find(
    ({ source }) => isBindSource(source) && !own.some((root) => isWithin(source, root)),
  );
  if (directory !== undefined)
    throw new AppError(
      'failedPrecondition',
      `it writes to the host's ${copiedPaths.find((path) => directory.source.startsWith(`${path}-${name}`)) ?? directory.source}, and a rehearsal can delete only volumes and project files; choose other stacks with the flag --rehearse-stacks of \`tsctl backup configure\``,
    );
  const fallback = decode(
    'NetworkSpec',
    encode('NetworkSpec', { name, driver: 'overlay', labels: { [stackLabel]: name } }),
  );
  const networks = [...objects.networks, ...(objects.services.some(lacksNetwork) ? [fallback] : [])].map((spec) => ({
    ...spec,
    internal: true,
  }));
  const services = objects.services.map((spec) => confinedService(spec, name));
  return { ...plan, objects: { ...objects, networks, services } };
}

function lacksNetwork({ task }: ServiceSpec): boolean {
  return task.networks.length === 0 && task.container.networkMode === '';
}

function confinedService(spec: ServiceSpec, name: string): ServiceSpec {
  const { task } = spec;
  // Declare every named volume as the copy's own, because a removal would keep the copy of a volume that was external in the original.
  const mounts = task.container.mounts.map((mount) =>
    mount.type === 'VOLUME' && mount.source !== ''
      ? { ...mount, volumeLabels: { ...mount.volumeLabels, [stackLabel]: name } }
      : mount,
  );
  const networks = lacksNetwork(spec) ? [{ network: name }] : task.networks;
  return decode(
    'ServiceSpec',
    encode('ServiceSpec', { ...spec, task: { ...task, networks, container: { ...task.container, mounts } } }),
  );
}

/** Why the copy has failed. Empty if it is healthy, and undefined while that is open. */
export function errorOfCopy(view: View, { name, restoreId }: RehearsalCopy, nowMs: number): string | undefined {
  const restore = view.get('RESTORE', restoreId);
  if (restore === undefined) return 'not checked: the rehearsal was interrupted';
  if (isUnderway(restore)) return undefined;
  const { phase, error, unrestored } = restore.status;
  if (phase !== 'RESTORE_DONE' || unrestored.length > 0) return `the restore failed: ${error || unrestored.join('; ')}`;
  const deployment = view
    .lookup('DEPLOYMENT', 'stack', name)
    .find(({ requestId }) => requestId === deployRequestIdOf(restoreId));
  if (deployment === undefined) return 'not checked: the backup has no running service of it';
  const { status, failedServices } = deployment;
  if (status.state === 'DEPLOYMENT_RUNNING') return errorOfUnhealthy(view, name, nowMs);
  if (status.state === 'DEPLOYMENT_SUCCEEDED' && failedServices.length === 0) return '';
  return `its copy did not become healthy: ${status.error?.message ?? failedServices.join(', ')}`;
}

/** Gives an unhealthy task the time that an update would. The copy's services are new, so their deploy would wait for its whole timeout. */
function errorOfUnhealthy(view: View, stack: string, nowMs: number): string | undefined {
  for (const service of view.lookup('SERVICE', 'stack', stack)) {
    const overdue = view.tasksOfService(service.id).find((task) => nowMs >= slowStartDeadline(task, service));
    if (overdue === undefined) continue;
    return `its copy did not become healthy: ${service.spec.name}: ${overdue.status.error}`;
  }
  return undefined;
}

/** Whether a user may have put something into the copy's stack, which is then no longer the rehearsal's to delete. */
export function isTakenOver(view: View, { name, restoreId, epoch }: RehearsalCopy): boolean {
  const created = view.get('RESTORE', restoreId)?.status.created ?? [];
  const deploys = view.lookup('DEPLOYMENT', 'stack', name).filter(isRelease);
  const fillsCopy = ({ id, status }: Restore): boolean =>
    id !== restoreId && status.items.some(({ data }) => data.source.startsWith(name));
  return (
    epoch !== view.cluster()?.epoch ||
    deploys.some(({ requestId }) => requestId !== deployRequestIdOf(restoreId)) ||
    view.lookup('SERVICE', 'stack', name).some(({ spec }) => !created.includes(`service ${spec.name}`)) ||
    view.list('RESTORE').some(fillsCopy)
  );
}

/** The plan of `stack rm --volumes`, plus the restored anonymous volumes, which belong to no stack until their service is created. */
export function removalOf(view: View, { name, restoreId }: RehearsalCopy): RemovalPlan {
  const plan = planRemoval(view, name, []);
  const { items = [], isSwitched = false } = { ...view.get('RESTORE', restoreId)?.status };
  const anonymous = items.flatMap(({ data }) =>
    isSwitched && data.isAnonymous && !plan.volumes.includes(data.source) ? data.source : [],
  );
  const copies = listCopies(view).filter(({ source }) => anonymous.includes(source));
  return {
    ...plan,
    volumes: [...plan.volumes, ...copies.map(({ source }) => source)],
    copies: [...plan.copies, ...copies],
  };
}
