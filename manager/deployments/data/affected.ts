/** Decides whose data a deploy may change, and which services must stop while data is replaced. */
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { mountsOf, type Service } from '../../../proto/model/index.ts';
import { label, readLabel } from '../../../proto/model/labels/table.ts';
import { isSameImage } from '../../../proto/model/services/rollback-hazard.ts';
import { reachedBy, runsOnce, type StackGraph, type View } from '../../store/index.ts';
import { dataOf } from '../../volumes/inventory/data-inventory.ts';
import { localCopiesOf, sharedDataOf } from './local-copies.ts';

export { graphOf, reachedBy } from '../../store/index.ts';

export interface Affected {
  /** The services whose data the checkpoint covers. */
  readonly names: readonly string[];
  /** The services whose data would be covered, but whose label forbids it. */
  readonly excluded: readonly string[];
  /** The sources that would be covered, but that are on a network file system. */
  readonly shared: readonly string[];
  readonly isRequired: boolean;
}

export function hasOtherImage(first: ServiceSpec, second: ServiceSpec): boolean {
  return !isSameImage(first.task.container, second.task.container);
}

/**
 * The services whose data the `written` specs may change. A job, and a service with data that gets another image, may also migrate the
 * databases that it uses. A service without data counts only if its label says so, or every deploy would copy the database.
 */
export function affectedBy(view: View, graph: StackGraph, written: readonly ServiceSpec[]): Affected {
  const specs = new Map([...graph.services.map(({ spec }) => spec), ...written].map((spec) => [spec.name, spec]));
  const modeOf = (name: string): string => readLabel(specs.get(name)?.labels ?? {}, label.checkpoint);
  const hasData = (service: Service): boolean => localCopiesOf(view, [service]).length > 0;
  const causes = written.flatMap((spec) => {
    const sources = mountsOf({ id: '', spec }, 1).flatMap(({ source, mount }) => (mount.readOnly ? [] : source));
    const stored = graph.services.filter((one) => one.spec.name === spec.name);
    // A service under a new name may take over the data of another.
    const own = stored.length > 0 ? stored : usersOf(view, graph, (source) => sources.includes(source));
    const isNewImage = own.every((one) => hasOtherImage(one.spec, spec));
    const isOnce = runsOnce(spec, graph);
    const writes = own.some((one) => hasData(one) || sharedDataOf(view, one).length > 0);
    if (!isOnce && !(isNewImage && (modeOf(spec.name) === 'always' || writes))) return [];
    const reached = reachedBy(spec, graph);
    // A job that shows no dependency may still use any service of its stack.
    const others = isOnce && reached.length === 0 ? graph.services : reached;
    const holders = [...own, ...others].filter(hasData).map((one) => one.spec.name);
    return { name: spec.name, holders, shared: [...own, ...others].flatMap((one) => sharedDataOf(view, one)) };
  });
  const holdersOf = (some: typeof causes): string[] => [...new Set(some.flatMap(({ holders }) => holders))];
  const wanted = causes.filter(({ name }) => modeOf(name) !== 'never');
  const names = holdersOf(wanted).filter((name) => modeOf(name) !== 'never');
  return {
    names,
    shared: [...new Set(wanted.flatMap(({ shared }) => shared).map(({ source }) => source))],
    excluded: holdersOf(causes).filter((name) => !names.includes(name)),
    isRequired: [...wanted.map(({ name }) => name), ...names].some((name) => modeOf(name) === 'always'),
  };
}

/** The services that mount one of the sources. */
export function usersOf(view: View, { services }: StackGraph, isListed: (source: string) => boolean): Service[] {
  return services.filter((service) => dataOf(service, view).some(({ source }) => isListed(source)));
}

/**
 * The services that stop while the data of `users` is replaced: first their clients, then they themselves. Jobs that run once are left
 * out, because a stop and a start would run them again.
 */
export function stopOrder(graph: StackGraph, users: readonly Service[]): Service[][] {
  const lasting = graph.services.filter(({ spec }) => !runsOnce(spec, graph));
  const clients = lasting.filter((one) => reachedBy(one.spec, graph).some((other) => users.includes(other)));
  return [clients, lasting.filter((one) => users.includes(one) && !clients.includes(one))].filter(
    ({ length }) => length > 0,
  );
}
