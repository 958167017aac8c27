import { acceptsTasks } from '../../proto/model/cluster/shutdown.ts';
import { lackingPlacement, optionsOf, type Task } from '../../proto/model/index.ts';
import { outgrows, sharedRoom, type SlotClaim, type View } from '../store/index.ts';
import { placementOf } from './candidates.ts';
import type { SchedulerModel } from './model.ts';
import type { NodeLoad } from './node-load.ts';

/** A task that exists only in a node's load, where it takes the room that a vacant slot keeps. */
interface Placeholder {
  readonly claim: SlotClaim;
  readonly load: NodeLoad;
  readonly task: Task;
}

/** Whose turn it is: a slot that returns to its room, has lost it, needs more, still runs, or has never had a node. */
type Turn = 'returning' | 'displaced' | 'growing' | 'running' | 'new';

/** Keeps the room of vacant slots from all other tasks during one pass, and orders the pending tasks by their claims. */
export class KeptRoom {
  readonly #model: SchedulerModel;
  readonly #byClaim = new Map<SlotClaim | undefined, Placeholder>();
  readonly #byNode: ReadonlyMap<NodeLoad, readonly Placeholder[]>;

  constructor(model: SchedulerModel, view: View) {
    this.#model = model;
    const placeholders = model.claims.all().flatMap((claim) => placeholderOf(claim, model, view) ?? []);
    for (const placeholder of placeholders) this.#byClaim.set(placeholder.claim, placeholder);
    this.#byNode = Map.groupBy(placeholders, ({ load }) => load);
  }

  /**
   * Yields the groups' tasks in batches, each within one group. While the caller places a batch, the nodes' loads include all kept room
   * except what that batch may use.
   */
  *batches(groups: readonly (readonly Task[])[]): Generator<readonly Task[]> {
    const divided = groups.map((tasks) => Map.groupBy(tasks, (task) => this.#turnOf(task)));
    const batchesOf = (turn: Turn): Task[][] =>
      divided.map((group) => group.get(turn) ?? []).filter(({ length }) => length > 0);
    for (const { load, task } of this.#byClaim.values()) load.add(task);
    for (const task of batchesOf('returning').flat()) yield* this.#lend([[task]], this.#olderThan(task));
    yield* batchesOf('displaced');
    // These slots pool their room. If each kept its own, none of them might ever get enough.
    yield* this.#lend(batchesOf('growing'), []);
    yield* batchesOf('running');
    yield* batchesOf('new');
    for (const placeholder of this.#byClaim.values())
      if (isCounted(placeholder)) placeholder.load.remove(placeholder.task);
  }

  #placeholderOf(task: Task): Placeholder | undefined {
    return this.#byClaim.get(this.#model.claims.of(task));
  }

  #turnOf(task: Task): Turn {
    const claim = this.#model.claims.of(task);
    if (claim === undefined) return 'new';
    if (!claim.isVacant) return 'running';
    if (!acceptsTasks(this.#byClaim.get(claim)?.load.node)) return 'displaced';
    return outgrows(claim.holder, task) ? 'growing' : 'returning';
  }

  /** The claims that yield to the task's own, once its predecessor has freed the room. */
  #olderThan(task: Task): Placeholder[] {
    const own = this.#placeholderOf(task);
    if (own === undefined || this.#model.heldTask(own.claim.holder.id) !== undefined) return [];
    const neighbours = this.#byNode.get(own.load) ?? [];
    const isBefore = (other: Placeholder): boolean =>
      other.claim.heldUntilMs === own.claim.heldUntilMs
        ? other.task.id < own.task.id
        : other.claim.heldUntilMs < own.claim.heldUntilMs;
    return neighbours.filter(isBefore);
  }

  /** Frees the batches' own room and that of `others` while the batches are placed. A slot that gets a node keeps nothing afterwards. */
  *#lend(batches: readonly Task[][], others: readonly Placeholder[]): Generator<readonly Task[]> {
    const tasks = batches.flat();
    const lent = new Set([...tasks.flatMap((task) => this.#placeholderOf(task) ?? []), ...others].filter(isCounted));
    for (const { load, task } of lent) load.remove(task);
    yield* batches;
    const filled = new Set(tasks.filter(({ id }) => this.#model.heldTask(id)).map((task) => this.#placeholderOf(task)));
    for (const placeholder of lent) if (!filled.has(placeholder)) placeholder.load.add(placeholder.task);
  }
}

function isCounted({ load, task }: Placeholder): boolean {
  return load.tasks.has(task.id);
}

/** Returns undefined if the slot keeps nothing that is scarce, or if its placement rules no longer allow the node. */
function placeholderOf(claim: SlotClaim, model: SchedulerModel, view: View): Placeholder | undefined {
  const { holder, successor = holder, isVacant } = claim;
  const load = model.nodes.get(holder.nodeId);
  const placement = placementOf(successor, view.get('SERVICE', holder.serviceId));
  if (!isVacant || load?.node === undefined || lackingPlacement(load.node, { placement }) !== undefined)
    return undefined;
  const { reservations, hostPorts } = sharedRoom(holder, successor);
  const isScarce =
    reservations.nanoCpus + reservations.memoryBytes + reservations.generic.length + hostPorts.length > 0 ||
    placement.maxReplicasPerNode > 0 ||
    optionsOf(successor).memberOf !== undefined;
  if (!isScarce) return undefined;
  // A holder that is still stopping is counted itself, except as a replica on its node.
  const isStopping = model.heldTask(holder.id) !== undefined;
  const task: Task = {
    ...holder,
    id: `after ${holder.id}`,
    desiredState: 'RUNNING',
    spec: {
      ...holder.spec,
      reservations: isStopping ? { ...reservations, nanoCpus: 0, memoryBytes: 0, generic: [] } : reservations,
    },
    hostPorts: isStopping ? [] : hostPorts,
    genericResources: [],
  };
  return { claim, load, task };
}
