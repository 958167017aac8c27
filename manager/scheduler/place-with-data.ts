import { isDisposable, joinedServicesOf, type Node, type Service, type Task } from '../../proto/model/index.ts';
import { failuresMax, findCandidates, takeFor, type Candidates } from './candidates.ts';
import { affinityOf, anonymousHomeOf, type Affinity } from './data/affinity.ts';
import { hasAnonymousVolumes, holdsSlot } from './data/inventory.ts';
import { followersOf, isLive } from './data/joins.ts';
import { copyOn } from './data/locations.ts';
import type { DataContext } from './data/pin.ts';
import { readOnlyWarnings } from './data/read-only.ts';
import { mountsOfTask, type User } from './data/users.ts';
import type { Decision } from './decision.ts';
import { permanentRejection, temporaryRejection, type Requirements } from './filters.ts';
import type { SchedulerModel } from './model.ts';

export interface Pass {
  readonly model: SchedulerModel;
  readonly data: DataContext;
  readonly nowMs: number;
}

/** Whether mounts, anonymous volumes or other services can affect where the tasks of this spec run. */
export function hasAffinity({ spec, serviceId, serviceName }: Task, { locations, users }: DataContext): boolean {
  return (
    spec.container.mounts.some(({ type }) => type === 'VOLUME' || type === 'BIND') ||
    joinedServicesOf(spec.container).length > 0 ||
    users.joining(serviceName).length > 0 ||
    locations.nodes.some((node) => hasAnonymousVolumes(node, serviceId))
  );
}

/** Places the tasks of one spec with their data, and claims the data for them. */
export class DataPlacer {
  readonly #service: Service;
  readonly #user: User;
  readonly #needs: Requirements;
  readonly #pass: Pass;
  /** Shared by consecutive tasks that may run anywhere. */
  #anywhere: Candidates | undefined;

  constructor(service: Service, needs: Requirements, pass: Pass) {
    this.#service = service;
    this.#user = {
      id: service.id,
      spec: { ...service.spec, task: { ...needs.task.spec, placement: needs.placement } },
    };
    this.#needs = needs;
    this.#pass = pass;
  }

  place(task: Task): Decision {
    const { model, data } = this.#pass;
    const affinity = affinityOf(task, this.#user, data);
    const { nodes, reason } = affinity;
    if (nodes.length === 0 && reason !== '') {
      return { type: 'explain', task, message: reason, stopFirst: this.#isDrained(task) };
    }
    const home = anonymousHomeOf(task, data.locations);
    const own = reason !== '' && nodes.length === 1 ? nodes[0] : nodes.find((node) => node === home);
    if (own !== undefined && this.#fits(own)) {
      this.#anywhere = undefined;
      return this.#assign(task, own, home);
    }
    if (own !== undefined && this.#fitsAfterPredecessors(task, own)) {
      const message = `waiting for the previous task to stop on ${own.description.hostname}`;
      return { type: 'explain', task, message, stopFirst: true };
    }
    const wait = own !== undefined && own === home ? this.#explainWaitFor(own) : undefined;
    if (wait !== undefined) return { type: 'explain', task, message: wait };
    const candidates = this.#candidatesAmong(this.#preferred(affinity));
    const node = takeFor(task, this.#service, candidates, model, data.locations.view)?.node;
    // The model may be behind the view, whose inventory the affinity was computed from.
    const chosen = node === undefined ? undefined : data.locations.view.get('NODE', node.id);
    if (chosen !== undefined) return this.#assign(task, chosen, home);
    return { type: 'explain', task, message: [candidates.reasons.describe(), reason].filter(Boolean).join(': ') };
  }

  #candidatesAmong(nodes: readonly Node[]): Candidates {
    const { model, data, nowMs } = this.#pass;
    if (nodes === data.locations.nodes) return (this.#anywhere ??= findCandidates(this.#needs, model, nowMs, nodes));
    this.#anywhere = undefined;
    return findCandidates(this.#needs, model, nowMs, nodes);
  }

  #preferred({ nodes, preferences = [], group = [] }: Affinity): readonly Node[] {
    const { model, nowMs } = this.#pass;
    if (preferences.length === 0 && group.length === 0) return nodes;
    const filters = [
      (node: Node) => this.#fits(node),
      (node: Node) => model.failuresOf(this.#service.id, node.id, nowMs) < failuresMax,
      (node: Node) => this.#hasRoomFor(group, node),
      ...preferences.map((nodeIds) => new Set(nodeIds)).map((nodeIds) => (node: Node) => nodeIds.has(node.id)),
    ];
    return filters.reduce((left, filter) => (left.some(filter) ? left.filter(filter) : left), nodes);
  }

  #hasRoomFor(group: readonly User[], node: Node): boolean {
    const load = this.#pass.model.nodes.get(node.id);
    if (load === undefined || group.length === 0) return true;
    return (['memoryBytes', 'nanoCpus'] as const).every((resource) => {
      const needed = [this.#user, ...group].reduce(
        (sum, { id, spec }) => sum + Math.max(0, spec.replicas - load.countOf(id)) * spec.task.reservations[resource],
        0,
      );
      return needed === 0 || load[resource] + needed <= node.description.resources[resource];
    });
  }

  #fits(node: Node): boolean {
    const load = this.#pass.model.nodes.get(node.id);
    return (
      load !== undefined &&
      (permanentRejection(node, this.#needs) ?? temporaryRejection(load, node, this.#needs)) === undefined
    );
  }

  /** A pause or a shortage passes, and is no reason to start on empty anonymous volumes elsewhere. */
  #explainWaitFor(node: Node): string | undefined {
    const load = this.#pass.model.nodes.get(node.id);
    if (load === undefined || node.spec.availability === 'DRAIN' || isDisposable(this.#service.spec.labels))
      return undefined;
    const { diskPressure: _diskPressure, ...description } = node.description;
    const recovered: Node = { ...node, description, spec: { ...node.spec, availability: 'ACTIVE' } };
    if (permanentRejection(recovered, this.#needs) !== undefined) return undefined;
    // Like a constraint, a maximum per node asks for the move.
    const needs = { ...this.#needs, placement: { ...this.#needs.placement, maxReplicasPerNode: 0 } };
    const obstacle = permanentRejection(node, needs) ?? temporaryRejection(load, node, needs);
    if (obstacle === undefined) return undefined;
    return `its anonymous volumes are on ${description.hostname}, which ${obstacle.one}; fix that, or drain the node to start without them`;
  }

  #fitsAfterPredecessors(task: Task, node: Node): boolean {
    const { model, data } = this.#pass;
    const load = model.nodes.get(node.id);
    const held = data.locations.view
      .tasksOfSlot(task.serviceId, task)
      .flatMap(({ id, nodeId }) => (nodeId === node.id ? (model.heldTask(id) ?? []) : []));
    for (const predecessor of held) load?.remove(predecessor);
    const fits = this.#fits(node);
    for (const predecessor of held) load?.add(predecessor);
    return fits;
  }

  /** A drain must empty the node even when the replacement has nowhere to go. */
  #isDrained(task: Task): boolean {
    const { locations } = this.#pass.data;
    const { view } = locations;
    const holdsData = (nodeId: string): boolean =>
      mountsOfTask(task, view).some(({ source }) => copyOn(locations.get(source), nodeId) !== undefined);
    return view
      .tasksOfSlot(task.serviceId, task)
      .filter(isLive)
      .some(({ nodeId }) => view.get('NODE', nodeId)?.spec.availability === 'DRAIN' && holdsData(nodeId));
  }

  /** Whether a start-first update would put two writers on the slot's anonymous volumes. */
  #wouldShareAnonymous(task: Task, node: Node): boolean {
    const { model, data } = this.#pass;
    if (task.desiredState !== 'RUNNING' || !holdsSlot(node, task) || isDisposable(this.#service.spec.labels))
      return false;
    return data.locations.view
      .tasksOfSlot(task.serviceId, task)
      .some(({ id, nodeId }) => id !== task.id && nodeId === node.id && model.heldTask(id) !== undefined);
  }

  #assign(task: Task, node: Node, home: Node | undefined): Decision {
    if (this.#wouldShareAnonymous(task, node)) {
      const message = 'stopping the previous task first, because both use the same anonymous volumes';
      return { type: 'explain', task, message, stopFirst: true };
    }
    const { locations, users } = this.#pass.data;
    const mounts = mountsOfTask(task, locations.view);
    for (const mount of mounts) locations.claim(task, mount, node);
    const copies = mounts.flatMap(({ source }) => {
      const copy = copyOn(locations.get(source), node.id);
      return copy === undefined ? [] : [{ source, isRequired: copy.state === 'present' }];
    });
    const stranded = followersOf(task, users, locations.view).filter(({ nodeId }) => nodeId !== node.id);
    const warnings = readOnlyWarnings(task, node);
    if (home !== undefined && home.id !== node.id) {
      warnings.push(
        `moved to ${node.description.hostname}; its anonymous volumes stay on ${home.description.hostname}`,
      );
    }
    return { type: 'assign', task, nodeId: node.id, warning: warnings.join('; '), copies, stranded };
  }
}
