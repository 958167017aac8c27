import { setImmediate } from 'node:timers/promises';
import type { TaskMove } from '../../proto/gen/tallship/v1/TaskMove.ts';
import { attributeOf, isGlobal, isJob, isWanted, type Service, type Task } from '../../proto/model/index.ts';
import type { View } from '../store/index.ts';
import { permanentRejection, temporaryRejection } from './filters.ts';
import { SchedulerModel } from './model.ts';
import type { NodeLoad } from './node-load.ts';
import { failuresMax, requirementsOf } from './candidates.ts';

/** Each round makes the spread better, so they come to an end by themselves, and that mostly after two. */
const roundsMax = 10;
/** Between so many tasks the leader's other work gets its turn: each is compared with all nodes. */
const tasksPerTurn = 16;

/**
 * Running tasks that would get another node if they were placed today, as after nodes have joined or come back. A task moves only when that
 * makes the spread better, so that nothing moves to and fro.
 */
export async function planMoves(
  view: View,
  services: readonly Service[],
  nowMs: number,
  reasonToStay: (task: Task) => string,
): Promise<TaskMove[]> {
  const balance = new Balance(view, nowMs);
  const tasks = services
    .filter(({ spec, removing }) => !removing && !isGlobal(spec.mode) && !isJob(spec.mode))
    .flatMap((service) => view.tasksOfService(service.id).filter(isSettled))
    .toSorted((a, b) => a.serviceName.localeCompare(b.serviceName) || a.slot - b.slot);
  const reasons = new Map(tasks.map((task) => [task, reasonToStay(task)]));
  const dataOf = (task: Task): string => reasons.get(task) ?? '';
  const [free, bound] = [tasks.filter((task) => dataOf(task) === ''), tasks.filter((task) => dataOf(task) !== '')];
  const places = new Map(free.map((task) => [task, task.nodeId]));
  for (let round = 0; round < roundsMax; round += 1) {
    const before = [...places.values()];
    for await (const [task, from] of inTurns([...places])) places.set(task, balance.settle(task, from));
    if ([...places.values()].every((nodeId, at) => nodeId === before[at])) break;
  }
  for await (const task of inTurns(bound)) places.set(task, balance.bestFor(task, task.nodeId));
  return [...places]
    .filter(([task, toNodeId]) => toNodeId !== task.nodeId)
    .map(([task, toNodeId]) => {
      const { id: taskId, serviceName, slot, nodeId: fromNodeId } = task;
      return { taskId, serviceName, slot, fromNodeId, toNodeId, stays: dataOf(task) };
    });
}

async function* inTurns<Item>(items: readonly Item[]): AsyncGenerator<Item> {
  for (const [at, item] of items.entries()) {
    if (at % tasksPerTurn === 0) await setImmediate();
    yield item;
  }
}

function isSettled(task: Task): boolean {
  return task.status.state === 'RUNNING' && isWanted(task) && !task.leaving;
}

/** The nodes' loads while tasks are moved in thought. */
class Balance {
  readonly #model: SchedulerModel;
  readonly #view: View;
  readonly #nowMs: number;

  constructor(view: View, nowMs: number) {
    this.#model = SchedulerModel.of(view);
    this.#view = view;
    this.#nowMs = nowMs;
  }

  /** Puts a task where it does best; gives that node. */
  settle(task: Task, from: string): string {
    const to = this.bestFor(task, from);
    if (to === from) return from;
    this.#model.nodes.get(from)?.remove(task);
    this.#model.nodes.get(to)?.add(task);
    return to;
  }

  /** The node that the task would get if it were placed now; its own among equals. */
  bestFor(task: Task, from: string): string {
    const own = this.#model.nodes.get(from);
    if (own === undefined) return from;
    own.remove(task);
    const ranks = this.#ranksFor(task);
    const suits = this.#suitability(task);
    const best = [...ranks.keys()].reduce(
      (chosen, load) => (compareRanks(ranks.get(load), ranks.get(chosen)) < 0 && suits(load) ? load : chosen),
      own,
    );
    own.add(task);
    return best.node?.id ?? from;
  }

  #suitability(task: Task): (load: NodeLoad) => boolean {
    const needs = requirementsOf(task, this.#view.get('SERVICE', task.serviceId), this.#view);
    return (load) =>
      load.node !== undefined &&
      permanentRejection(load.node, needs) === undefined &&
      temporaryRejection(load, load.node, needs) === undefined &&
      this.#model.failuresOf(task.serviceId, load.node.id, this.#nowMs) < failuresMax;
  }

  /**
   * Per node, most important first: tasks of the service in each part of the cluster that it is spread over, on the
   * node, and all tasks there.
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
