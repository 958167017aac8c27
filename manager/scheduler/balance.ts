import { runInSlices, type Steps } from '../../proto/base/sliced-work.ts';
import type { TaskMove } from '../../proto/gen/tallship/v1/TaskMove.ts';
import { attributeOf, isGlobal, isJob, isWanted, type Service, type Task } from '../../proto/model/index.ts';
import type { View } from '../store/index.ts';
import { permanentRejection, temporaryRejection } from './filters.ts';
import { SchedulerModel } from './model.ts';
import type { NodeLoad } from './node-load.ts';
import { failuresMax, requirementsOf } from './candidates.ts';

/** The most rounds of moves that one rebalance plans. Each round improves the spread, so the plan converges, usually after two rounds. */
const roundsMax = 10;
/** The cost of evaluating one task, in `runInSlices` steps. It is high because each task is compared with all nodes. */
const stepsPerTask = 125;

/**
 * Plans a rebalance: finds the running tasks that would get a different node if they were scheduled now, as happens after nodes join or
 * come back. A task moves only if that improves the spread, so tasks never oscillate.
 */
export function planMoves(...input: Parameters<typeof planInSteps>): Promise<TaskMove[]> {
  return runInSlices(planInSteps(...input));
}

function* planInSteps(
  view: View,
  services: readonly Service[],
  nowMs: number,
  reasonToStay: (task: Task) => string,
): Steps<TaskMove[]> {
  const balance = new Balance(view, nowMs);
  const moves = services
    .filter(({ spec, removing }) => !removing && !isGlobal(spec.mode) && !isJob(spec.mode))
    .flatMap((service) => view.tasksOfService(service.id).filter(isSettled))
    .toSorted((a, b) => a.serviceName.localeCompare(b.serviceName) || a.slot - b.slot)
    .map((task) => ({ task, toNodeId: task.nodeId, stays: reasonToStay(task) }));
  const { free = [], bound = [] } = Object.groupBy(moves, ({ stays }) => (stays === '' ? 'free' : 'bound'));
  for (let round = 0; round < roundsMax; round += 1) {
    const before = free.map(({ toNodeId }) => toNodeId);
    for (const move of free) {
      move.toNodeId = balance.settle(move.task, move.toNodeId);
      yield stepsPerTask;
    }
    if (free.every(({ toNodeId }, at) => toNodeId === before[at])) break;
  }
  for (const move of bound) {
    move.toNodeId = balance.bestFor(move.task, move.toNodeId);
    yield stepsPerTask;
  }
  for (const move of free.filter(({ task, toNodeId }) => toNodeId === task.nodeId)) {
    const avoidedId = balance.bestFor(move.task, move.toNodeId, { ignoresFailures: true });
    if (avoidedId !== move.toNodeId && balance.keepsFailing(move.task, avoidedId)) {
      const hostname = view.get('NODE', avoidedId)?.description.hostname || avoidedId;
      [move.toNodeId, move.stays] = [avoidedId, `tasks like it have failed on ${hostname} in the last few minutes`];
    }
    yield stepsPerTask;
  }
  return [...free, ...bound]
    .filter(({ task, toNodeId }) => toNodeId !== task.nodeId)
    .map(({ task: { id, serviceName, slot, nodeId }, ...move }) => ({
      taskId: id,
      serviceName,
      slot,
      fromNodeId: nodeId,
      ...move,
    }));
}

function isSettled(task: Task): boolean {
  return task.status.state === 'RUNNING' && isWanted(task) && !task.leaving;
}

/** Tracks the load that each node would have after the moves that the rebalance has planned so far. */
class Balance {
  readonly #model: SchedulerModel;
  readonly #view: View;
  readonly #nowMs: number;

  constructor(view: View, nowMs: number) {
    this.#model = SchedulerModel.of(view);
    this.#view = view;
    this.#nowMs = nowMs;
  }

  /** Moves a task to its best node, and returns that node. */
  settle(task: Task, from: string): string {
    const to = this.bestFor(task, from);
    if (to === from) return from;
    this.#model.nodes.get(from)?.remove(task);
    this.#model.nodes.get(to)?.add(task);
    return to;
  }

  /** Returns the node that the task would get if it were scheduled now. On a tie, the task's current node wins. */
  bestFor(task: Task, from: string, { ignoresFailures = false } = {}): string {
    const own = this.#model.nodes.get(from);
    if (own === undefined) return from;
    own.remove(task);
    const ranks = this.#ranksFor(task);
    const suits = this.#suitability(task, ignoresFailures);
    const best = [...ranks.keys()].reduce(
      (chosen, load) => (compareRanks(ranks.get(load), ranks.get(chosen)) < 0 && suits(load) ? load : chosen),
      own,
    );
    own.add(task);
    return best.node?.id ?? from;
  }

  keepsFailing(task: Task, nodeId: string): boolean {
    return this.#model.failuresOf(task, nodeId, this.#nowMs) >= failuresMax;
  }

  #suitability(task: Task, ignoresFailures: boolean): (load: NodeLoad) => boolean {
    const requirements = requirementsOf(task, this.#view.get('SERVICE', task.serviceId), this.#view);
    return (load) =>
      load.node !== undefined &&
      permanentRejection(load.node, requirements) === undefined &&
      temporaryRejection(load, load.node, requirements) === undefined &&
      (ignoresFailures || !this.keepsFailing(task, load.node.id));
  }

  /**
   * Ranks each node for a task by a list of counts, most significant first: the service's tasks in the node's group at each level of its
   * spread preferences, the service's tasks on the node, and all tasks on the node. Lower counts are better.
   */
  #ranksFor({ serviceId }: Task): Map<NodeLoad, readonly number[]> {
    const attributes = this.#view.get('SERVICE', serviceId)?.spec.task.placement.spread ?? [];
    const loads = [...this.#model.nodes.values()];
    const partsOf = ({ node }: NodeLoad): string[] =>
      attributes.map((_, depth) =>
        JSON.stringify(
          attributes.slice(0, depth + 1).map((name) => (node === undefined ? '' : attributeOf(node, name))),
        ),
      );
    const counts = new Map<string, number>();
    for (const load of loads)
      for (const part of partsOf(load)) counts.set(part, (counts.get(part) ?? 0) + load.countOf(serviceId));
    return new Map(
      loads.map((load) => [
        load,
        [...partsOf(load).map((part) => counts.get(part) ?? 0), load.countOf(serviceId), load.taskCount],
      ]),
    );
  }
}

function compareRanks(one: readonly number[] = [], other: readonly number[] = []): number {
  const at = one.findIndex((count, index) => count !== other[index]);
  return at === -1 ? 0 : (one[at] ?? 0) - (other[at] ?? 0);
}
