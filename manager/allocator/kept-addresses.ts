/** Applies the slots' claims to addresses. */
import { isJob, type Network, type Task } from '../../proto/model/index.ts';
import type { SlotClaim, SlotClaims, View } from '../store/index.ts';

function hasStaticAddress({ spec }: Task, networkId: string): boolean {
  return spec.networks.some(({ network, ipv4 }) => network === networkId && ipv4 !== '');
}

/**
 * The networks that owe a slot a free address. Until the holder's endpoint is freed, that endpoint is the slot's address, so a slot whose
 * node is down cannot take the address of another.
 */
export function owingNetworks({ holder, successor = holder, isVacant }: SlotClaim, view: View): string[] {
  if (!isVacant) return [];
  const endpoints = [...view.endpointsOfTask(holder.id), ...view.endpointsOfTask(successor.id)];
  return successor.spec.networks
    .map(({ network }) => network)
    .filter((id) => holder.spec.networks.some(({ network }) => network === id) && !hasStaticAddress(successor, id))
    .filter((id) => !endpoints.some(({ networkId }) => networkId === id));
}

/** Finds, during one pass, the tasks of new slots that have an address but can get no node. A replacement may have such an address. */
export class IdleAddresses {
  readonly #view: View;
  readonly #claims: SlotClaims;
  readonly #byNetwork = new Map<string, Task[]>();

  constructor(view: View, claims: SlotClaims) {
    this.#view = view;
    this.#claims = claims;
  }

  /** Chooses a task to give up its address on each network. Returns none unless every network has one. */
  take(networks: readonly Network[]): Task[] {
    const lists = networks.map(({ id }) => this.#tasksOn(id));
    return lists.every(({ length }) => length > 0) ? [...new Set(lists.flatMap((tasks) => tasks.pop() ?? []))] : [];
  }

  #tasksOn(networkId: string): Task[] {
    const tasks =
      this.#byNetwork.get(networkId) ??
      this.#view
        .endpointsOfNetwork(networkId)
        .flatMap(({ nodeId, taskId }) => (nodeId === '' ? (this.#view.get('TASK', taskId) ?? []) : []))
        .filter((task) => this.#isIdle(task) && !hasStaticAddress(task, networkId));
    this.#byNetwork.set(networkId, tasks);
    return tasks;
  }

  /** A job's task does not count, because a command may be following it by its ID. */
  #isIdle(task: Task): boolean {
    const service = this.#view.get('SERVICE', task.serviceId);
    const isBlocked = task.status.state === 'PENDING' && task.status.blocked === true;
    return isBlocked && this.#claims.of(task) === undefined && service !== undefined && !isJob(service.spec.mode);
  }
}
