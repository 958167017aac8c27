import type { PublishedPort } from '../../proto/gen/tallship/v1/PublishedPort.ts';
import { isWanted, type Node, type Task } from '../../proto/model/index.ts';
import { PortIndex } from '../../proto/model/network/port-index.ts';
import { fixedPorts, formatPorts } from '../../proto/model/network/port-range.ts';
import { GenericLoad } from './generic-load.ts';

/**
 * The load of one node. A task holds its resources and ports until it has ended, but counts for spreading only until it is told to stop.
 */
export class NodeLoad {
  /** The node, or undefined while tasks refer to a node that does not exist. */
  node: Node | undefined;
  nanoCpus = 0;
  memoryBytes = 0;
  readonly generic = new GenericLoad();
  taskCount = 0;
  /** The number of tasks on the node that are meant to run, by service ID. */
  readonly services = new Map<string, number>();
  readonly #ports = new PortIndex<PublishedPort>();
  /** The entries of `#ports`, by task ID. */
  readonly #portsByTask = new Map<string, readonly PublishedPort[]>();
  readonly tasks = new Map<string, Task>();

  add(task: Task): void {
    this.tasks.set(task.id, task);
    this.#change(task, 1);
  }

  remove(task: Task): void {
    this.tasks.delete(task.id);
    this.#change(task, -1);
  }

  countOf(serviceId: string): number {
    return this.services.get(serviceId) ?? 0;
  }

  /** The first of a task's host ports that are in use on the node, such as `80/tcp`. */
  takenPorts({ hostPorts }: Task): string | undefined {
    if (hostPorts.length === 0 || this.#portsByTask.size === 0) return undefined;
    const [taken] = this.#ports.inside(hostPorts);
    return taken && `${formatPorts(taken, 'publishedPort')}/${taken.protocol.toLowerCase()}`;
  }

  #setPorts(taskId: string, ports: readonly PublishedPort[]): void {
    for (const port of this.#portsByTask.get(taskId) ?? []) this.#ports.delete(port);
    // Copy the ports, because the index tells entries apart by identity, and tasks can share their objects.
    const entries = ports.map((port) => ({ ...port }));
    for (const port of entries) this.#ports.add(port);
    if (entries.length === 0) this.#portsByTask.delete(taskId);
    else this.#portsByTask.set(taskId, entries);
  }

  #change(task: Task, by: 1 | -1): void {
    this.generic.change(task, by);
    this.nanoCpus += by * task.spec.reservations.nanoCpus;
    this.memoryBytes += by * task.spec.reservations.memoryBytes;
    if (task.hostPorts.length > 0) this.#setPorts(task.id, by < 0 ? [] : fixedPorts(task.hostPorts));
    if (!isWanted(task)) return;
    this.taskCount += by;
    count(this.services, task.serviceId, by);
  }
}

function count(counts: Map<string, number>, key: string, by: 1 | -1): void {
  const next = (counts.get(key) ?? 0) + by;
  if (next === 0) counts.delete(key);
  else counts.set(key, next);
}
