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
  /** The host ports of the tasks that have any, by task ID. */
  readonly #ports = new Map<string, readonly PublishedPort[]>();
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
    if (hostPorts.length === 0 || this.#ports.size === 0) return undefined;
    const [taken] = new PortIndex(fixedPorts([...this.#ports.values()].flat())).inside(hostPorts);
    return taken && `${formatPorts(taken, 'publishedPort')}/${taken.protocol.toLowerCase()}`;
  }

  #change(task: Task, by: 1 | -1): void {
    this.generic.change(task, by);
    this.nanoCpus += by * task.spec.reservations.nanoCpus;
    this.memoryBytes += by * task.spec.reservations.memoryBytes;
    if (by < 0) this.#ports.delete(task.id);
    else if (task.hostPorts.length > 0) this.#ports.set(task.id, task.hostPorts);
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
