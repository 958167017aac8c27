import type { Health, Named } from '../api.ts';
import type { MapNode, Selection, ViewName } from './graph.ts';
import { isFaulty, worstHealth } from './health.ts';
import type { Model } from './model.ts';
import { counted } from './text.ts';

/** Larger clusters are shown as groups, which open one at a time. */
export const hostsShownMax = 12;
export const servicesShownMax = 24;

type Member = Named & { readonly health: Health };

export interface Group extends Named {
  readonly members: readonly Member[];
}

/** Empty when everything fits on the map. */
export function groupsOf({ hosts, services }: Model, view: ViewName): Group[] {
  if (view === 'hosts') return hosts.length <= hostsShownMax ? [] : ranges('hosts', hosts, 10);
  if (services.length <= servicesShownMax) return [];
  const stacks = Map.groupBy(services, ({ stack }) => stack);
  if (stacks.size > servicesShownMax) return ranges('services', services, 16);
  return [...stacks].flatMap(([stack, members]) =>
    members.length > servicesShownMax
      ? ranges(`stack:${stack}`, members, 16)
      : [{ id: `stack:${stack}`, name: stack || 'No stack', members }],
  );
}

/** Splits a list that is sorted by name. */
function ranges(prefix: string, all: readonly Member[], sizeMin: number): Group[] {
  const size = Math.max(sizeMin, Math.ceil(Math.sqrt(all.length)));
  return [...Map.groupBy(all, (_, index) => Math.floor(index / size))].map(([index, members]) => ({
    id: `${prefix}:${index}`,
    name: [...new Set([members[0]?.name, members.at(-1)?.name])].join(' … '),
    members,
  }));
}

/** The group in which a selection is visible. */
export function groupContaining(model: Model, view: ViewName, selection: Selection): string {
  const ids = 'id' in selection ? [selection.id] : [...selection.from, ...selection.to];
  const attached = model.services.filter(({ networkIds }) => networkIds.some((id) => ids.includes(id)));
  const wanted = new Set([...ids, ...attached.map(({ id }) => id)]);
  return groupsOf(model, view).find(({ members }) => members.some(({ id }) => wanted.has(id)))?.id ?? '';
}

/** A group shows the faults that it hides, including those of the edges between its members. */
export function groupNode(model: Model, view: ViewName, { id, name, members }: Group): MapNode {
  const ids = new Set(members.map((member) => member.id));
  const inner = (view === 'hosts' ? model.links : model.connections).filter(
    ({ from, to }) => ids.has(from.id) && ids.has(to.id),
  );
  const faults = [...members, ...inner].filter(isFaulty);
  const tasks = members.flatMap((member) => model.tasksOf(member.id));
  const summary = faults.length > 0 ? counted(faults.length, 'fault') : counted(tasks.length, 'task');
  return {
    kind: 'group',
    id,
    name,
    detail: `${counted(members.length, view === 'hosts' ? 'host' : 'service')} · ${summary}`,
    health: worstHealth([...members, ...faults]),
    tasks,
    members: [...ids],
  };
}
