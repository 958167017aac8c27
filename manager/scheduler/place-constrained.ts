import { optionsOf, type Node, type Service, type Task, type VolumeUser } from '../../proto/model/index.ts';
import { lackingPlacement } from '../../proto/model/services/constraint.ts';
import { isExpectedBack } from '../../proto/model/cluster/shutdown.ts';
import type { DataConstraint, DataPass, View } from '../store/index.ts';
import { failuresMax, findCandidates, mayShareRoom, takeFor, type Candidates } from './candidates.ts';
import type { Decision } from './decision.ts';
import { permanentRejection, temporaryRejection, type Requirements } from './filters.ts';
import type { SchedulerModel } from './model.ts';

export interface Pass {
  readonly model: SchedulerModel;
  readonly view: View;
  readonly nowMs: number;
}

/** Places the tasks of one spec within the constraint that their data imposes. */
export class ConstrainedPlacer {
  readonly #service: Service;
  readonly #user: VolumeUser;
  readonly #requirements: Requirements;
  readonly #pass: Pass;
  readonly #data: DataPass;
  /** The candidates computed for the previous task. They are reused by consecutive tasks that may run on any node. */
  #previous: { readonly nodes: readonly Node[]; readonly candidates: Candidates } | undefined;

  constructor(service: Service, requirements: Requirements, pass: Pass, data: DataPass) {
    this.#service = service;
    this.#user = {
      ...service,
      spec: { ...service.spec, task: { ...requirements.task.spec, placement: requirements.placement } },
    };
    this.#requirements = requirements;
    this.#pass = pass;
    this.#data = data;
  }

  place(task: Task): Decision {
    const { model, view } = this.#pass;
    const constraint = this.#data.constraintOf(task, this.#user);
    const { nodes, reason, fault, home, stopFirst = false } = constraint;
    if (nodes.length === 0 && reason !== '') return { type: 'explain', task, message: reason, fault, stopFirst };
    const own = reason !== '' && nodes.length === 1 ? nodes[0] : nodes.find((node) => node === home);
    if (own !== undefined && this.#fits(own)) {
      this.#previous = undefined;
      return this.#assign(task, own);
    }
    if (own !== undefined && this.#fitsAfterPredecessors(task, own)) {
      if (mayShareRoom(task)) return this.#assign(task, own);
      const message = `waiting for the previous task to stop on ${own.description.hostname}`;
      return { type: 'explain', task, message, stopFirst: true };
    }
    const wait = own !== undefined && own === home ? this.#explainWaitFor(own, constraint) : undefined;
    if (wait !== undefined) return { type: 'explain', task, message: wait };
    const candidates = this.#candidatesAmong(this.#preferred(constraint));
    const node = takeFor(task, this.#service, candidates, model, view)?.node;
    // Take the node from the view rather than the model, which may be older, because the constraint was computed from the view's volume
    // inventory.
    const chosen = node === undefined ? undefined : view.get('NODE', node.id);
    if (chosen !== undefined) return this.#assign(task, chosen);
    return {
      type: 'explain',
      task,
      message: [candidates.reasons.describe(), reason].filter(Boolean).join(': '),
      fault,
    };
  }

  #candidatesAmong(nodes: readonly Node[]): Candidates {
    const { model, nowMs } = this.#pass;
    if (this.#previous?.nodes !== nodes)
      this.#previous = { nodes, candidates: findCandidates(this.#requirements, model, nowMs, nodes) };
    return this.#previous.candidates;
  }

  #preferred({ nodes, preferences = [], group = [] }: DataConstraint): readonly Node[] {
    const { model, nowMs } = this.#pass;
    if (preferences.length === 0 && group.length === 0) return nodes;
    const filters = [
      (node: Node) => this.#fits(node),
      (node: Node) => model.failuresOf(this.#requirements.task, node.id, nowMs) < failuresMax,
      (node: Node) => this.#hasRoomFor(group, node),
      ...preferences.map((nodeIds) => new Set(nodeIds)).map((nodeIds) => (node: Node) => nodeIds.has(node.id)),
    ];
    return filters.reduce((left, filter) => (left.some(filter) ? left.filter(filter) : left), nodes);
  }

  #hasRoomFor(group: readonly VolumeUser[], node: Node): boolean {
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
      (permanentRejection(node, this.#requirements) ?? temporaryRejection(load, node, this.#requirements)) === undefined
    );
  }

  /**
   * Returns why a task must wait for the node that has its anonymous volumes, or undefined if it may go elsewhere. A pause, a reboot,
   * sickness or a resource shortage is temporary, and is no reason to start with empty volumes on another node.
   */
  #explainWaitFor(node: Node, { nodes }: DataConstraint): string | undefined {
    const load = this.#pass.model.nodes.get(node.id);
    if (load === undefined || node.spec.availability === 'DRAIN' || optionsOf(this.#service).disposable)
      return undefined;
    const { diskPressure: _diskPressure, ...description } = node.description;
    const status = isExpectedBack(node) ? ({ state: 'READY', message: '', address: '' } as const) : node.status;
    const recovered: Node = {
      ...node,
      description: { ...description, conditions: [] },
      status,
      spec: { ...node.spec, availability: 'ACTIVE' },
    };
    if (permanentRejection(recovered, this.#requirements) !== undefined) return undefined;
    // Ignore the maximum number of replicas per node here. Like a placement constraint, it is a reason to move the task rather than to
    // wait.
    const requirements = {
      ...this.#requirements,
      placement: { ...this.#requirements.placement, maxReplicasPerNode: 0 },
    };
    const obstacle = permanentRejection(node, requirements) ?? temporaryRejection(load, node, requirements);
    if (obstacle === undefined) return undefined;
    const mayLeave = nodes.some((one) => one.id !== node.id && lackingPlacement(one, requirements) === undefined);
    const remedy = `fix that${mayLeave ? ', or drain the node to start without them' : ''}`;
    return `its anonymous volumes are on ${description.hostname}, which ${obstacle.one}; ${remedy}`;
  }

  #fitsAfterPredecessors(task: Task, node: Node): boolean {
    const load = this.#pass.model.nodes.get(node.id);
    const held = this.#predecessorsOn(node, task);
    for (const predecessor of held) load?.remove(predecessor);
    const fits = this.#fits(node);
    for (const predecessor of held) load?.add(predecessor);
    return fits;
  }

  /** The earlier tasks of the slot that still hold resources on the node. */
  #predecessorsOn(node: Node, task: Task): Task[] {
    const { model, view } = this.#pass;
    return view
      .tasksOfSlot(task.serviceId, task)
      .flatMap(({ id, nodeId }) => (id !== task.id && nodeId === node.id ? (model.heldTask(id) ?? []) : []));
  }

  #assign(task: Task, node: Node): Decision {
    if (this.#data.reusesAnonymous(task, node) && this.#predecessorsOn(node, task).length > 0) {
      const message = 'stopping the previous task first, because both use the same anonymous volumes';
      return { type: 'explain', task, message, stopFirst: true };
    }
    return { type: 'assign', task, nodeId: node.id, reservation: this.#data.reserve(task, node) };
  }
}
