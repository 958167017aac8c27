/** Predicts whether stopping a task would give its replacement a node and addresses. */
import { isWanted, occupiesNode, type Node, type Task } from '../../../proto/model/index.ts';
import type { FitsBeside, View } from '../../store/index.ts';
import type { OutageFacts } from '../outages/outage-facts.ts';
import { isAssigned } from '../slot.ts';

/** The scheduler's and the allocator's rules. */
export interface RoomRules {
  readonly fitsBeside: FitsBeside;
  readonly getsAddressesWithout: (view: View, task: Task, stopped: readonly Task[]) => boolean;
}

/** The tasks that a prediction has stopped and placed so far. */
interface Outcome {
  readonly stopped: readonly Task[];
  readonly placed: readonly Task[];
}

export class Room {
  readonly #view: View;
  readonly #outage: OutageFacts;
  readonly #rules: RoomRules;

  constructor(view: View, outage: OutageFacts, rules: RoomRules) {
    this.#view = view;
    this.#outage = outage;
    this.#rules = rules;
  }

  getsAddressesWithout(task: Task, stopped: readonly Task[]): boolean {
    return this.#rules.getsAddressesWithout(this.#view, task, stopped);
  }

  /** Whether a node would take the task if only these tasks stopped. */
  fitsWithout(task: Task, stopped: readonly Task[]): boolean {
    const fits = this.#rules.fitsBeside(this.#view, task);
    return this.#nodesFor(task).some((node) => fits(node, () => this.#tasksOn(node, { stopped, placed: [] })));
  }

  /**
   * Like `fitsWithout`, but other tasks whose replacements lack a node may stop too, as when two services exchange their nodes. Each of
   * those replacements must then get a node as well.
   */
  fitsAfterExchange(task: Task, stopped: readonly Task[]): boolean {
    return this.#place(task, { stopped, placed: [] }, new Set([task.id])) !== undefined;
  }

  /** `tried` has the replacements that the search has reached. Each is tried once, which bounds the search. */
  #place(task: Task, before: Outcome, tried: Set<string>): Outcome | undefined {
    const fits = this.#rules.fitsBeside(this.#view, task);
    const nodes = this.#nodesFor(task).filter((node) => fits(node, () => []));
    const free = nodes.find((node) => fits(node, () => this.#tasksOn(node, before)));
    if (free !== undefined) return { ...before, placed: [...before.placed, { ...task, nodeId: free.id }] };
    for (const node of nodes) {
      let outcome = before;
      for (const other of this.#tasksOn(node, before)) {
        const successor = this.#blockedSuccessorOf(other);
        if (successor === undefined || tried.has(successor.id)) continue;
        tried.add(successor.id);
        outcome = this.#place(successor, { ...outcome, stopped: [...outcome.stopped, other] }, tried) ?? outcome;
        if (fits(node, () => this.#tasksOn(node, outcome)))
          return { ...outcome, placed: [...outcome.placed, { ...task, nodeId: node.id }] };
      }
    }
    return undefined;
  }

  #blockedSuccessorOf(task: Task): Task | undefined {
    return this.#view
      .tasksOfSlot(task.serviceId, task)
      .find((one) => one.desiredState === 'TASK_READY' && !isAssigned(one) && one.status.blocked === true);
  }

  /** A global service's task can run only on its own node, and a replica with data only on the node where its slot runs. */
  #nodesFor(task: Task): readonly Node[] {
    const running = this.#view.tasksOfSlot(task.serviceId, task).find((one) => isWanted(one) && occupiesNode(one));
    const pinned = running && this.#outage.pinOf({ ...task, nodeId: running.nodeId }) ? running.nodeId : '';
    const nodeId = task.nodeId || pinned;
    return nodeId === '' ? this.#view.list('NODE') : [this.#view.get('NODE', nodeId) ?? []].flat();
  }

  #tasksOn({ id }: Node, { stopped, placed }: Outcome): Task[] {
    const stays = (task: Task): boolean => occupiesNode(task) && !stopped.some((one) => one.id === task.id);
    return [...this.#view.tasksOfNode(id).filter(stays), ...placed.filter(({ nodeId }) => nodeId === id)];
  }
}
