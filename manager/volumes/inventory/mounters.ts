/** Finds everything that mounts a volume or directory, or may do so again. Unlike `Users`, it counts read-only and disposable mounts. */
import type { Mount } from '../../../proto/gen/tallship/v1/Mount.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { boundDirectoryOf } from '../../../proto/model/data/bound-directory.ts';
import { ancestorsOf, isFinal, isHostPath, normalizeSource, type Node } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { needsAnonymous } from './anonymous.ts';
import { entryOn, localSource } from './node-inventory.ts';
import { leftBehindOn } from './slot-holders.ts';

export interface Mounter {
  /** The service's ID. Empty for a service that has yet to be created. */
  readonly id: string;
  readonly spec: Pick<ServiceSpec, 'name' | 'labels' | 'task'>;
  readonly reason: string;
  /** Set for a spec that only a rollback would bring back. */
  readonly isPast?: boolean;
  /** Set for an unfinished task: its node. */
  readonly nodeId?: string;
  /** Set for an unfinished task: its slot. */
  readonly slot?: number;
}

/**
 * Every spec that may need a volume on the node: services, tasks, upcoming deploys and rollback targets. The most direct use comes first.
 */
export function mountersOf(view: View, nodeId: string): Mounter[] {
  const { services, upcoming, past } = specsOf(view);
  return [...services, ...tasksOn(view, nodeId), ...upcoming, ...past];
}

function specsOf(view: View): Record<'services' | 'upcoming' | 'past', Mounter[]> {
  const services = view.list('SERVICE');
  const upcoming = [
    ...view.list('UPCOMING_SERVICE').map(({ spec }) => spec),
    ...view.list('DEPLOYMENT').flatMap(({ steps }) => steps.flatMap((step) => step.services)),
  ];
  const ids = new Map(services.map(({ id, spec }) => [spec.name, id]));
  const user = (spec: Mounter['spec'], reason: string): Mounter => ({ id: ids.get(spec.name) ?? '', spec, reason });
  const past = [
    ...services.flatMap(({ spec, previousSpec }) =>
      previousSpec === undefined ? [] : user(previousSpec, `a rollback of service ${spec.name} needs it`),
    ),
    ...view
      .list('REVISION')
      .flatMap(({ stack, summary, services: specs }) =>
        specs.map((spec) => user(spec, `revision ${summary.revision} of stack ${stack} needs it`)),
      ),
  ];
  return {
    services: services.map(({ spec }) => user(spec, `service ${spec.name} uses it`)),
    upcoming: upcoming.map((spec) => user(spec, `service ${spec.name} is being deployed with it`)),
    past: past.map((one) => ({ ...one, isPast: true })),
  };
}

function tasksOn(view: View, nodeId: string): Mounter[] {
  return view
    .tasksOfNode(nodeId)
    .filter(({ status }) => !isFinal(status.state))
    .map(({ serviceId: id, serviceName: name, labels, spec: task, slot }) => ({
      id,
      spec: { name, labels, task },
      reason: `service ${name} uses it`,
      nodeId,
      slot,
    }));
}

/** The mounters of one view of the store, indexed by what they mount. */
export class Mounters {
  readonly #view: View;
  readonly #byKey = new Map<string, Mounter[]>();
  readonly #templates: { readonly pattern: RegExp; readonly mounter: Mounter }[] = [];

  constructor(view: View) {
    this.#view = view;
    const { services, upcoming, past } = specsOf(view);
    const tasks = view.list('NODE').flatMap(({ id }) => tasksOn(view, id));
    for (const mounter of [...services, ...upcoming, ...tasks, ...past]) {
      this.#add(`service ${mounter.spec.name}`, mounter);
      const sources = mounter.spec.task.container.mounts.flatMap(sourcesOf);
      // A name that is unique to a task is in use for as long as that task is unfinished.
      const ofTask = (source: string): string => source.replaceAll(/\.Task\.(ID|Name)/g, 'any');
      for (const source of mounter.nodeId === undefined ? sources : sources.map(ofTask))
        for (const key of [`mounts ${source}`, ...ancestorsOf(source).map((path) => `below ${path}`)]) {
          if (key.includes('{{')) this.#templates.push({ pattern: patternOf(key, mounter), mounter });
          else this.#add(key, mounter);
        }
    }
  }

  /**
   * What mounts the node's copy, or a directory in it. A mount of a directory above it counts too, unless the copy was set aside, as it may
   * be inside the mount point that it came from.
   */
  of(source: string, node: Node): Mounter[] {
    const view = this.#view;
    const { slotMount, anonymous, keptFrom } = { ...entryOn(view, node, source) };
    const local = localSource(node, source);
    const paths = [local, ...(keptFrom === undefined ? ancestorsOf(local).filter((path) => !isHostPath(path)) : [])];
    const keys = [`below ${local}`, ...paths.map((path) => `mounts ${path}`)];
    const slot = slotMount && { ...slotMount, service: view.get('SERVICE', slotMount.serviceId)?.spec.name };
    const mount = view.get('VOLUME', source)?.anonymous ?? anonymous ?? slot;
    const ofService = (mount && this.#byKey.get(`service ${mount.service}`)) ?? [];
    // No spec leads back to a volume that its slot has left, so only the slot's task on this node can mount it.
    const ofSlot = leftBehindOn(view, node, source) ? ofService.filter((one) => one.slot === mount?.slot) : ofService;
    return [
      ...keys.flatMap((key) => this.#byKey.get(key) ?? []),
      ...this.#templates.flatMap(({ pattern, mounter }) => (keys.some((key) => pattern.test(key)) ? mounter : [])),
      ...ofSlot.filter(({ spec }) => needsAnonymous(spec, mount?.target ?? '', slotMount)),
    ].filter(({ nodeId = node.id }) => nodeId === node.id);
  }

  #add(key: string, mounter: Mounter): void {
    const list = this.#byKey.get(key) ?? [];
    this.#byKey.set(key, list);
    list.push(mounter);
  }
}

/** The volume name and the host path that a mount reaches. */
function sourcesOf({ type, source, project, volumeOptions: options }: Mount): string[] {
  if (source === '' || (type !== 'BIND' && type !== 'VOLUME')) return [];
  return [normalizeSource(source), project?.dataRoot || [], boundDirectoryOf({ options }) ?? []].flat();
}

/**
 * A pattern for the names that a templated source has in any slot and on any node, because a service may be scaled up and a host may be
 * renamed.
 */
export function patternOf(template: string, { id, spec }: Mounter): RegExp {
  const parts = template.split(/\{\{-?\s*(.*?)\s*-?\}\}/s).map((part, at) => {
    if (at % 2 === 0) return RegExp.escape(part);
    if (part === '.Service.Name') return RegExp.escape(spec.name);
    if (part === '.Service.ID') return RegExp.escape(id);
    // The slot is a number, or a node ID for a global service.
    if (part === '.Task.Slot') return String.raw`(\d+|[a-z0-9]{20,})`;
    // A name that is unique to a task matches nothing, because no later task uses that volume.
    if (part.startsWith('.Task.')) return '(?!)';
    const label = /^index\s+\.Service\.Labels\s+"([^"]*)"$/.exec(part)?.[1];
    return label === undefined ? '.+' : RegExp.escape(spec.labels[label] ?? '');
  });
  return new RegExp(`^${parts.join('')}$`);
}
