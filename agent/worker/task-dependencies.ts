import type { Assignments } from '../../proto/gen/tallship/v1/Assignments.ts';
import type { Config, Endpoint, Network, Secret, Task } from '../../proto/model/index.ts';

/**
 * The objects that the assigned tasks refer to. The leader sends each when a task first needs it, and again after a time in which none
 * did. It announces no removal of secrets, configs or endpoints, so those are dropped with the last task that names them.
 */
export class TaskDependencies {
  readonly secrets = new Map<string, Secret>();
  readonly configs = new Map<string, Config>();
  readonly endpoints = new Map<string, Endpoint>();
  readonly networks = new Map<string, Network>();
  /** As the leader sent them, because a runner may ignore an update. */
  readonly #tasks = new Map<string, Task>();

  apply(assignments: Assignments): void {
    if (assignments.complete) {
      for (const known of [this.secrets, this.configs, this.endpoints, this.networks, this.#tasks]) known.clear();
    }
    for (const id of assignments.removedNetworkIds) this.networks.delete(id);
    for (const id of assignments.removedTaskIds) this.#tasks.delete(id);
    for (const secret of assignments.secrets) this.secrets.set(secret.id, secret);
    for (const config of assignments.configs) this.configs.set(config.id, config);
    for (const endpoint of assignments.endpoints) this.endpoints.set(endpoint.id, endpoint);
    for (const network of assignments.networks) this.networks.set(network.id, network);
    for (const task of assignments.tasks) this.#tasks.set(task.id, task);
    if (assignments.removedTaskIds.length === 0) return;
    this.#dropUnused(this.secrets, ({ spec }) => spec.container.secrets.map(({ source }) => source));
    this.#dropUnused(this.configs, ({ spec }) => spec.container.configs.map(({ source }) => source));
    this.#dropUnused(this.endpoints, ({ endpointIds }) => endpointIds);
  }

  #dropUnused(known: Map<string, unknown>, idsOf: (task: Task) => readonly string[]): void {
    const used = new Set([...this.#tasks.values()].flatMap(idsOf));
    for (const id of known.keys()) if (!used.has(id)) known.delete(id);
  }
}
