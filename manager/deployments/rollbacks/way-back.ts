/** Decides which rollback can undo a failed deployment: a plain one, one with data, or none. */
import type { DeploymentStatus } from '../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import { stoppedServiceOf } from '../../../proto/model/health/recorded-faults.ts';
import {
  dataMountsOf,
  isJob,
  optionsOf,
  ownerOfSlot,
  type Deployment,
  type Service,
} from '../../../proto/model/index.ts';
import { isRolledBack } from '../../../proto/model/services/convergence.ts';
import {
  hasRunOtherImage,
  hasStarted,
  isSameImage,
  isUpgradedDatabase,
  type Image,
} from '../../../proto/model/services/rollback-hazard.ts';
import { isRollback, outcomeOf } from '../../../proto/model/stacks/deployment.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { graphOf, reachedBy, type View } from '../../store/index.ts';
import { mounts } from '../../volumes/inventory/spec-mounts.ts';
import { localCopiesOf } from '../data/local-copies.ts';
import { rollbackWithData } from '../data/replaced.ts';
import { dataOfRevision, hasCheckpoint } from '../data/revision-data.ts';
import { lastWorkingOf } from '../stored/stored-stack.ts';

const imageIn = ({ services }: Revision, name: string): Image | undefined =>
  services.find((spec) => spec.name === name)?.task.container;
const noImage: Image = { image: '' };

/** Whether a service has run another image than `oldImage` on its data. */
export function mayHaveChangedData(view: View, service: Service, oldImage: Image | undefined): boolean {
  const tasks = view.tasksOfService(service.id);
  const writes =
    dataMountsOf(ownerOfSlot(service, 1)).some(({ mount }) => !mount.readOnly) ||
    localCopiesOf(view, [service]).length > 0;
  return (writes ? hasRunOtherImage : isUpgradedDatabase)(service, tasks, oldImage);
}

/** A job that the deployment has run, or a service with a new image, that may have changed data so that `target` cannot read it. */
export function dataChanger(view: View, deployment: Deployment, target: Revision): Service | undefined {
  const { status, dependencies, createdAtMs } = deployment;
  return view.lookup('SERVICE', 'stack', status.stack).find((service) => {
    const { name, mode } = service.spec;
    const isMigration =
      (isJob(mode) && !optionsOf(service).schedule) ||
      dependencies.some(({ on }) => on.name === name && on.until === 'UNTIL_COMPLETED');
    if (!isMigration) return mayHaveChangedData(view, service, imageIn(target, name));
    const tasks = view.tasksOfService(service.id);
    // A migration may come in the job's command or in its mounted files, with the same image.
    const isChanged = status.changes.some((change) => change.kind === 'service' && change.name === name);
    return (
      (isChanged && tasks.some((task) => task.createdAtMs >= createdAtMs && hasStarted(task))) ||
      hasRunOtherImage(service, tasks, imageIn(target, name) ?? noImage)
    );
  });
}

/**
 * Whether a rollback with data is the way back to `target` after the deployment has failed. It is after a deploy that may have changed
 * the data, and after a rollback to `target` that failed on the data as it is.
 */
export function needsCheckpoint(view: View, deployment: Deployment, target: Revision): boolean {
  const { status, hasReplacedData = false } = deployment;
  const data = dataOfRevision(view, target);
  if (!('saved' in data)) return false;
  if (status.rollback !== undefined) {
    const isPlain = deployment.isWithData !== true && !hasReplacedData;
    // The checkpoint of a failed revision has the data on which it failed.
    const mayWork = target.summary.revision === status.rollback.revision && target.summary.status !== 'failed';
    return isPlain && mayWork && hasRunOnData(view, deployment);
  }
  const graph = graphOf(view, status.stack);
  const usesSavedData = ({ spec }: Service): boolean =>
    reachedBy(spec, graph).some((other) => data.saved.some((one) => mounts(view, other.spec, one.data)));
  const hasChangedData = triedImages(view, deployment, target).some(
    (service) => usesSavedData(service) || mayHaveChangedData(view, service, imageIn(target, service.spec.name)),
  );
  return hasReplacedData || hasChangedData || dataChanger(view, deployment, target) !== undefined;
}

/** Whether a failed deployment has started a task, or has found running tasks failing a route. Otherwise the data is not the cause. */
function hasRunOnData(view: View, deployment: Deployment): boolean {
  const { status, createdAtMs } = deployment;
  const { fault } = { ...outcomeOf(deployment) };
  if (stoppedServiceOf(fault) !== undefined) return false;
  if (fault?.kind === 'route-down') return true;
  return view
    .lookup('SERVICE', 'stack', status.stack)
    .some(({ id }) => view.tasksOfService(id).some((task) => task.createdAtMs >= createdAtMs && hasStarted(task)));
}

/**
 * The services that have run another image than `target`'s since the deployment began, each with that image. A service that has rolled
 * itself back has its old spec again, but its failed tasks still show which image has run.
 */
function triedImages(view: View, { status, createdAtMs }: Deployment, target: Revision): Service[] {
  return view.lookup('SERVICE', 'stack', status.stack).flatMap((service) => {
    const [tasks, oldImage] = [view.tasksOfService(service.id), imageIn(target, service.spec.name)];
    const recent = tasks.filter((task) => task.createdAtMs >= createdAtMs && hasStarted(task));
    const other = recent.find(({ spec }) => !isSameImage(spec.container, oldImage ?? noImage));
    if (other === undefined || oldImage === undefined) return [];
    return { ...service, spec: { ...service.spec, task: other.spec } };
  });
}

/** Whether a failed deploy has run an image that may have changed the data of `target`'s checkpoint, even if it shows no sign of using it. */
export function mayNeedCheckpoint(view: View, deployment: Deployment, target: Revision): boolean {
  return hasCheckpoint(view, target) && triedImages(view, deployment, target).length > 0;
}

/**
 * The warning of an automatic rollback to `target`, by the stack or by its services, which never restores data. If only services have
 * rolled back, the deploy's error already names a checkpoint that is needed.
 */
export function warningsOfPlainRollback(view: View, deployment: Deployment, target: Revision): string[] {
  const isUnnamed = needsCheckpoint(view, deployment, target)
    ? wantsStackRollback(deployment)
    : mayNeedCheckpoint(view, deployment, target);
  if (!isUnnamed) return [];
  const undo = rollbackWithData(target.stack, target.summary.revision);
  return [
    `the failed release may have changed the data, which the rollback leaves as it is; to restore it and set the later writes aside, run: ${undo}`,
  ];
}

/** The names of the databases on whose files a rollback to `working` would start an earlier image. */
export function upgradedDatabases(view: View, working: Revision): string[] {
  return working.services.flatMap(({ name, task }) => {
    const service = view.byName('SERVICE', name);
    return service && isUpgradedDatabase(service, view.tasksOfService(service.id), task.container) ? name : [];
  });
}

/** Whether a deploy has changed only services that have rolled themselves back. */
export function hasUndoneItself(source: Pick<View, 'get'>, { status, services }: Deployment): boolean {
  const isUndone = ({ kind, name }: DeploymentStatus['changes'][number]): boolean => {
    const expected = kind === 'service' ? services.find((one) => one.name === name) : undefined;
    if (expected === undefined) return false;
    const service = source.get('SERVICE', expected.id);
    return service !== undefined && isRolledBack(service, expected.specVersion);
  };
  return status.changes.length > 0 && status.changes.every(isUndone);
}

/** Whether a rollback of its stack has written a service's spec, so that its previous spec is the release that the user has left. */
export function isWrittenByRollback(view: View, { spec, specVersion }: Service): boolean {
  return view
    .lookup('DEPLOYMENT', 'stack', stackOf(spec) ?? '')
    .some((one) => isRollback(one) && specVersion > one.startVersion && specVersion <= one.version);
}

/** Whether a failure is to roll the stack back. That would discard the writes to data that the deploy has replaced. */
export function wantsStackRollback({ options, hasReplacedData = false }: Deployment): boolean {
  return options.rollbackOnFailure && !hasReplacedData;
}

/** Whether `--rollback-on-failure` takes the place of the services' own `failure_action`. It needs an earlier revision that worked. */
export function rollsStackBack(view: View, deployment: Deployment): boolean {
  const { recorded, status } = deployment;
  const isOwn = ({ summary }: Revision): boolean => recorded === 'unverified' && summary.revision === status.revision;
  const earlier = view.lookup('REVISION', 'stack', status.stack).filter((one) => !isOwn(one));
  return wantsStackRollback(deployment) && lastWorkingOf(earlier) !== undefined;
}
