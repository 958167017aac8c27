/** Decides in which order a deploy writes its services, and what each batch waits for. */
import type { DesiredStack } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { WaitCondition } from '../../../proto/gen/tallship/v1/WaitCondition.ts';
import { judge } from '../../../proto/model/services/convergence.ts';
import { judgedTasks } from '../../../proto/model/services/lost-tasks.ts';
import type { View } from '../../store/index.ts';

export interface Batch {
  readonly services: readonly ServiceSpec[];
  readonly conditions: readonly WaitCondition[];
}

export interface StartOrder {
  readonly first: readonly Batch[];
  /**
   * The batches of services that must wait for an unchanged dependency to recover, and their dependents. They come last, so that they hold
   * up no other service.
   */
  readonly held: readonly Batch[];
}

/**
 * Orders the written services into batches, without side effects. As in Compose, an `unchanged` service already meets `service_started`,
 * because an earlier deploy started it.
 */
export function startOrder(
  view: View,
  { groups, dependencies }: DesiredStack,
  written: readonly ServiceSpec[],
  unchanged: ReadonlySet<string>,
): StartOrder {
  const indexes = new Map(groups.flatMap(({ services }, index) => services.map((name) => [name, index] as const)));
  const edges = Map.groupBy(dependencies, ({ service }) => service);
  // Whether a service waits for a condition. If the client sent only groups and no dependencies, a group's conditions apply to all of its
  // services.
  const needs = ({ name }: ServiceSpec, condition: WaitCondition): boolean =>
    edges.size === 0 ||
    (edges.get(name) ?? []).some(({ on }) => on.name === condition.name && on.until === condition.until);
  const heldNames = new Set<string>();
  const first: Batch[] = [];
  const held: Batch[] = [];
  const byGroup = Map.groupBy(written, ({ name }) => indexes.get(name) ?? -1);
  for (const [index, members] of [...byGroup].toSorted(([a], [b]) => a - b)) {
    const all = distinct(groups[index]?.dependencies ?? []).filter(
      ({ name, until }) => until !== 'UNTIL_STARTED' || !unchanged.has(name),
    );
    const blocking = all.filter((one) => heldNames.has(one.name) || (unchanged.has(one.name) && !isMet(view, one)));
    const blocked = members.filter((spec) => blocking.some((one) => needs(spec, one)));
    const free = members.filter((spec) => !blocked.includes(spec));
    if (free.length > 0) first.push({ services: free, conditions: all.filter((one) => !blocking.includes(one)) });
    if (blocked.length > 0) held.push({ services: blocked, conditions: all });
    for (const { name } of blocked) heldNames.add(name);
  }
  return { first, held };
}

function isMet(view: View, { name, until }: WaitCondition): boolean {
  const service = view.byName('SERVICE', name);
  const goal = until === 'UNTIL_COMPLETED' ? 'completed' : 'healthy';
  if (service === undefined) return true;
  const tasks = judgedTasks(service, view.tasksOfService(service.id), (id) => view.get('NODE', id));
  return judge(service, tasks, service, goal).state === 'done';
}

function distinct(conditions: readonly WaitCondition[]): WaitCondition[] {
  return [...new Map(conditions.map((one) => [`${one.name} ${one.until} ${one.optional}`, one])).values()];
}
