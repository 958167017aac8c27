/** Decides whose data a deploy may change, and which services must stop while data is replaced. */
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { engineOf } from '../../../proto/model/data/database-upgrades.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { isUpToDate, mountsOf, occupiesNode, type Service } from '../../../proto/model/index.ts';
import { isSameImage } from '../../../proto/model/services/rollback-hazard.ts';
import { hasCompleted, replacesTasks } from '../../orchestrator/index.ts';
import { graphOf, reachedBy, runsOnce, type StackGraph, type View } from '../../store/index.ts';
import { dataOf } from '../../volumes/inventory/data-inventory.ts';
import { storedStack } from '../stored/stored-stack.ts';
import { localCopiesOf, sharedDataOf } from './local-copies.ts';

/**
 * How a deploy may change a service's data:
 * - `direct`: through a job, or through a new image for a service that has data itself.
 * - `client`: through a new image for a service without data, which may migrate its database when it starts.
 * - `possible`: through a new image for a service that shows no dependency, and may have its database's address in a file.
 */
export type Reach = 'direct' | 'client' | 'possible';

/** A spec of a deploy that may change data. */
export interface Cause {
  readonly spec: ServiceSpec;
  /** The services whose data it may change. Each has local data, or writes to a network file system. */
  readonly holders: readonly { readonly service: Service; readonly reach: Reach }[];
}

export function hasOtherImage(first: ServiceSpec, second: ServiceSpec): boolean {
  return !isSameImage(first.task.container, second.task.container);
}

/** The jobs and the services with a new image among the `written` specs. Those in `rebuilt` count as having a new image. */
export function causesAmong(
  view: View,
  graph: StackGraph,
  written: readonly ServiceSpec[],
  rebuilt: readonly ServiceSpec[],
): Cause[] {
  const withData = new Set(
    graph.services.filter((one) => localCopiesOf(view, [one]).length + sharedDataOf(view, one).length > 0),
  );
  const holding = (services: readonly Service[], reach: Reach): Cause['holders'] =>
    services.filter((one) => withData.has(one)).map((service) => ({ service, reach }));
  return [...new Set([...written, ...rebuilt])].flatMap((spec) => {
    const sources = mountsOf({ id: '', spec }, 1).flatMap(({ source, mount }) => (mount.readOnly ? [] : source));
    const stored = graph.services.filter((one) => one.spec.name === spec.name);
    // A service under a new name may take over the data of another.
    const own = stored.length > 0 ? stored : usersOf(view, graph, (source) => sources.includes(source));
    const isOnce = runsOnce(spec, graph);
    if (!isOnce && !rebuilt.includes(spec) && own.some((one) => !hasOtherImage(one.spec, spec))) return [];
    const reached = reachedBy(spec, graph);
    // A job that shows no dependency may still use any service of its stack.
    if (isOnce)
      return { spec, holders: holding([...own, ...(reached.length > 0 ? reached : graph.services)], 'direct') };
    const hasData = own.some((one) => withData.has(one));
    const known = holding([...own, ...reached], hasData ? 'direct' : 'client');
    if (reached.some((one) => withData.has(one)) || engineOf(spec) !== undefined) return { spec, holders: known };
    // A service does not use its own clients. If it has data itself, it is unlikely to use that of another application.
    const mayUse = (other: Service): boolean =>
      !own.includes(other) &&
      (!hasData || engineOf(other.spec) !== undefined) &&
      !reachedBy(other.spec, graph).some((one) => own.includes(one));
    return { spec, holders: [...known, ...holding([...withData].filter(mayUse), 'possible')] };
  });
}

/** The services that mount one of the sources. */
export function usersOf(view: View, { services }: StackGraph, isListed: (source: string) => boolean): Service[] {
  return services.filter((service) => dataOf(service, view).some(({ source }) => isListed(source)));
}

/** The services that mount one of the sources, or a directory above or below it. */
export function usersOfAny(view: View, graph: StackGraph, sources: readonly string[]): Service[] {
  return usersOf(view, graph, (source) => sources.some((one) => isWithin(source, one) || isWithin(one, source)));
}

/**
 * The services that stop while the data of `users` is replaced: first their clients, then they themselves. Jobs that run once are left
 * out, because they serve no clients; for unfinished ones, see `outgoingServices`.
 */
export function stopOrder(graph: StackGraph, users: readonly Service[]): Service[][] {
  const lasting = graph.services.filter(({ spec }) => !runsOnce(spec, graph));
  const clients = lasting.filter((one) => reachedBy(one.spec, graph).some((other) => users.includes(other)));
  return [clients, lasting.filter((one) => users.includes(one) && !clients.includes(one))].filter(
    ({ length }) => length > 0,
  );
}

/**
 * The services that could still run a task which `specs` remove or replace. Any such task may write to the data that a rollback restores,
 * whether or not it shows a sign of using it. A job that runs once counts until it has completed, because it may be retried.
 */
export function outgoingServices(view: View, stack: string, specs: readonly ServiceSpec[]): Service[] {
  const graph = graphOf(view, stack);
  return storedStack(view, stack).services.filter(({ id, spec }) => {
    const [service, tasks] = [view.get('SERVICE', id), view.tasksOfService(id)];
    if (service === undefined || (runsOnce(spec, graph) && hasCompleted(service, tasks))) return false;
    const next = specs.find(({ name }) => name === spec.name);
    const isUpdating = tasks.some((task) => occupiesNode(task) && !isUpToDate(task, service));
    return next === undefined || replacesTasks(spec, next) || isUpdating;
  });
}
