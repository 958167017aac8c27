/** Finds out which services of a stack use which others. */
import type { ServiceDependency } from '../../proto/gen/tallship/v1/ServiceDependency.ts';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import { engineOf } from '../../proto/model/data/database-upgrades.ts';
import { isJob, joinedServicesOf, optionsOf, type Service } from '../../proto/model/index.ts';
import { namesService } from './dependencies.ts';
import type { View } from './view.ts';

/** A stack's stored services, and the dependencies between them. */
export interface StackGraph {
  readonly services: readonly Service[];
  readonly dependencies: readonly ServiceDependency[];
}

export function graphOf(view: View, stack: string, added: readonly ServiceDependency[] = []): StackGraph {
  const { dependencies = [] } = { ...view.lookup('DEPLOYMENT', 'stack', stack).at(-1) };
  const services = view.lookup('SERVICE', 'stack', stack).filter(({ removing }) => !removing);
  return { services, dependencies: [...dependencies, ...added] };
}

/** Whether a service runs once for each deploy that writes it. */
export function runsOnce(spec: ServiceSpec, { dependencies }: StackGraph): boolean {
  if (optionsOf(spec).schedule !== undefined) return false;
  return isJob(spec.mode) || dependencies.some(({ on }) => on.name === spec.name && on.until === 'UNTIL_COMPLETED');
}

/** The services that a spec depends on or names in its command or environment, directly or through others. */
export function reachedBy(spec: ServiceSpec, { services, dependencies }: StackGraph): Service[] {
  const reached = new Set<Service>();
  const queue = [spec];
  const declares = (from: string, to: string): boolean =>
    dependencies.some(({ service, on }) => service === from && on.name === to);
  const uses = (client: ServiceSpec, other: Service): boolean => {
    const { name } = other.spec;
    if (declares(client.name, name) || joinedServicesOf(client.task.container).includes(name)) return true;
    // A database often has the name of its application in its environment, as in `POSTGRES_DB=gitea`.
    return engineOf(client) === undefined && !declares(name, client.name) && namesService(client.task, other);
  };
  for (const client of queue)
    for (const other of services.filter((one) => one.spec.name !== spec.name && !reached.has(one))) {
      if (!uses(client, other)) continue;
      reached.add(other);
      queue.push(other.spec);
    }
  return [...reached];
}
