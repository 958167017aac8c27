import { hasSameRuntime, isSpecChanged } from '../../proto/model/services/up-to-date.ts';
import { runAtOnce, type Steps } from '../../proto/base/sliced-work.ts';
import { isWanted, occupiesNode, type Task } from '../../proto/model/index.ts';
import { SlotClaims, type ChangeEvent, type DataRules, type Model, type View } from '../store/index.ts';
import { NodeLoad } from './node-load.ts';

/** Pending tasks with the same spec, so that nodes are filtered once for all of them. */
export interface Group {
  readonly tasks: Map<string, Task>;
  /** The model's `revision` at the last attempt to schedule the group. Until the revision changes, another attempt would fail too. */
  triedAt: number;
}

/**
 * How long a task failure counts against its node. A node on which a service's tasks keep failing gets no more of them while another node
 * is available.
 */
const failureMemoryMs = 5 * 60_000;

/** The load of each node, and the pending tasks. Observing the same event twice is harmless. */
export class SchedulerModel implements Model {
  readonly nodes = new Map<string, NodeLoad>();
  readonly groups = new Map<string, Group>();
  readonly claims = new SlotClaims();
  /** A counter that increases with every change that may make a node suitable for a pending task. */
  revision = 1;
  readonly #placed = new Map<string, { readonly nodeId: string; readonly task: Task }>();
  /** The tasks that have failed recently, by service ID and then by node ID. */
  readonly #failures = new Map<string, Map<string, readonly Task[]>>();

  /** The placement rules for volumes. Dry runs have none, because they only count load. */
  readonly data: DataRules | undefined;

  constructor(data?: DataRules) {
    this.data = data;
  }

  static of(view: View): SchedulerModel {
    return runAtOnce(SchedulerModel.build(view));
  }

  static *build(view: View, data?: DataRules): Steps<SchedulerModel> {
    const model = new SchedulerModel(data);
    for (const node of view.list('NODE')) model.#load(node.id).node = node;
    for (const task of view.list('TASK')) yield model.setTask(task);
    return model;
  }

  observe(event: ChangeEvent): void {
    this.claims.observe(event);
    if (this.data?.observe(event)) this.revision += 1;
    if (event.kind === 'NODE') {
      this.#load(event.object.id).node = event.action === 'removed' ? undefined : event.object;
      this.revision += 1;
    } else if (event.kind === 'TASK') {
      if (event.action === 'removed') this.#forget(event.object);
      else this.setTask(event.object);
    } else if (event.kind === 'SERVICE') {
      if (event.action === 'removed') this.#failures.delete(event.object.id);
      // Retry pending tasks after a spec change, because they may be waiting for something that the new spec does not require.
      if (event.action === 'updated' && isSpecChanged(event.object, event.previous)) this.revision += 1;
    }
  }

  /**
   * Records a task's state. A version older than the recorded one is ignored, because events from before the task's assignment may still
   * arrive.
   */
  setTask(task: Task): void {
    const known = this.#placed.get(task.id);
    if (known !== undefined && known.task.version > task.version) return;
    this.claims.mark(task);
    const isWaiting = task.status.state === 'PENDING' && isWanted(task);
    if (isWaiting) this.#wait(task);
    else this.#stopWaiting(task);
    this.#hold(task, occupiesNode(task) ? task.nodeId : undefined);
    if (task.status.state === 'FAILED' || task.status.state === 'REJECTED') this.#noteFailure(task);
  }

  /** Updates the slots' claims. Room that a slot no longer keeps may suit a pending task. */
  *refreshClaims(view: View): Steps {
    for (const { before, claim } of yield* this.claims.refresh(view)) {
      const isSame = claim?.holder.id === before?.holder.id && claim?.successor?.id === before?.successor?.id;
      if (before?.isVacant === true && !(isSame && claim?.isVacant)) this.revision += 1;
    }
  }

  /** Counts a planned assignment before the store has it. */
  place(task: Task, nodeId: string): void {
    this.#stopWaiting(task);
    this.#hold(task, nodeId);
  }

  /** Returns the version of a task that is counted in its node's load, or undefined if the task holds no resources. */
  heldTask(id: string): Task | undefined {
    return this.#placed.get(id)?.task;
  }

  /** Counts a node's recent failures of tasks like this one. Those of another spec, such as a wrong image, say nothing about it. */
  failuresOf({ serviceId, spec }: Task, nodeId: string, nowMs: number): number {
    const failed = this.#failures.get(serviceId)?.get(nodeId);
    return (
      failed?.filter((one) => one.status.atMs > nowMs - failureMemoryMs && hasSameRuntime(one.spec, spec)).length ?? 0
    );
  }

  #load(nodeId: string): NodeLoad {
    const known = this.nodes.get(nodeId);
    if (known !== undefined) return known;
    const load = new NodeLoad();
    this.nodes.set(nodeId, load);
    return load;
  }

  #hold(task: Task, nodeId: string | undefined): void {
    const before = this.#placed.get(task.id);
    if (before !== undefined) this.#load(before.nodeId).remove(before.task);
    const wasReleased = before !== undefined && isWanted(before.task) && !isWanted(task);
    if (wasReleased || (before !== undefined && nodeId === undefined)) this.revision += 1;
    if (nodeId === undefined) {
      this.#placed.delete(task.id);
      return;
    }
    this.#placed.set(task.id, { nodeId, task });
    this.#load(nodeId).add(task);
  }

  #forget(task: Task): void {
    this.claims.mark(task);
    this.#stopWaiting(task);
    this.#hold(task, undefined);
  }

  #wait(task: Task): void {
    const key = groupKey(task);
    const group = this.groups.get(key) ?? { tasks: new Map(), triedAt: 0 };
    // Retry the group only for a new task. The scheduler's own status messages also arrive as changes to the group's tasks, and must not
    // trigger a retry.
    if (!group.tasks.has(task.id)) group.triedAt = 0;
    group.tasks.set(task.id, task);
    this.groups.set(key, group);
  }

  #stopWaiting(task: Task): void {
    const key = groupKey(task);
    const group = this.groups.get(key);
    if (group?.tasks.delete(task.id) === true && group.tasks.size === 0) this.groups.delete(key);
  }

  #noteFailure(task: Task): void {
    const { serviceId, nodeId, status } = task;
    const byNode = this.#failures.get(serviceId) ?? new Map<string, readonly Task[]>();
    const failed = byNode.get(nodeId) ?? [];
    if (failed.some((one) => one.status.atMs === status.atMs)) return;
    const recent = failed.filter((one) => one.status.atMs > status.atMs - failureMemoryMs);
    this.#failures.set(serviceId, byNode.set(nodeId, [...recent, task]));
  }
}

/**
 * Returns the key that groups pending tasks with the same requirements. It includes the node ID, so each task of a global service forms its
 * own group.
 */
function groupKey({ serviceId, specVersion, nodeId }: Task): string {
  return `${serviceId} ${specVersion} ${nodeId}`;
}
