/** Decides when no message may suggest starting an earlier version, because a newer one may have changed or taken over the data. */
import { processOf, serverOf } from '../data/database-servers.ts';
import type { Service, Task } from '../objects.ts';

/** A built image keeps its name from one release to the next, so only `imageContent` tells two builds apart. */
export interface Image {
  readonly image: string;
  readonly imageContent?: string;
}

/** Compares only the names if the content of `second` is unknown. */
export function isSameImage(first: Image, second: Image): boolean {
  return first.image === second.image && first.imageContent === (second.imageContent ?? first.imageContent);
}

/** Whether a task's container has been started, even if it has ended since. */
export function hasStarted({ status }: Task): boolean {
  return ['STARTING', 'RUNNING'].includes(status.state) || status.exitCode !== undefined;
}

/** Whether a container of the service's current image has been started, and `oldImage` is another image. */
export function hasRunOtherImage({ id, spec }: Service, tasks: readonly Task[], oldImage: Image | undefined): boolean {
  const { container } = spec.task;
  return (
    oldImage !== undefined &&
    !isSameImage(container, oldImage) &&
    tasks.some((task) => task.serviceId === id && isSameImage(task.spec.container, container) && hasStarted(task))
  );
}

/** Whether the service is a database whose current image may have converted the files that `oldImage` wrote. */
export function isUpgradedDatabase(service: Service, tasks: readonly Task[], oldImage: Image | undefined): boolean {
  return hasRunOtherImage(service, tasks, oldImage) && serverOf(processOf(service.spec)) !== undefined;
}

export function describeRollbackHazard(name: string): string {
  return `the new version of ${name} may have changed its data, so a rollback is safe only if the old version can still read that data`;
}

/**
 * The database that may have replaced a stopped one, as in a major upgrade: it is newer, with the same engine and another image.
 * Starting the stopped database would let a forgotten client write to outdated data.
 */
export function successorOf(stopped: Service, services: readonly Service[]): Service | undefined {
  const engineOf = ({ spec }: Service): string | undefined => serverOf(processOf(spec))?.engine;
  const engine = engineOf(stopped);
  const isNewer = ({ createdAtMs, spec }: Service): boolean =>
    createdAtMs > stopped.createdAtMs && spec.task.container.image !== stopped.spec.task.container.image;
  return engine === undefined
    ? undefined
    : services.find((one) => one.stopped !== true && isNewer(one) && engineOf(one) === engine);
}
