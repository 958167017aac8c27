/**
 * A slot keeps what its task held until its replacement has it. The allocator and the scheduler both derive that claim from the stored tasks,
 * so they agree with each other and with the next leader.
 */
import type { Steps } from '../../proto/base/sliced-work.ts';
import type { PublishedPort } from '../../proto/gen/tallship/v1/PublishedPort.ts';
import {
  compareTaskStates,
  isEqual,
  isFinal,
  isJob,
  isWanted,
  lackingPlacement,
  occupiesNode,
  type Node,
  type Service,
  type Task,
} from '../../proto/model/index.ts';
import { mayRestart } from '../../proto/model/services/restart-policy.ts';
import { PortIndex } from '../../proto/model/network/port-index.ts';
import { fixedPorts, mergePorts } from '../../proto/model/network/port-range.ts';
import type { ChangeEvent } from './apply.ts';
import { joinKey, slotKey } from './keys.ts';
import type { View } from './view.ts';

/** The claim of a slot that has had a node, and whose next task has none yet. */
export interface SlotClaim {
  /** The task that has, or last had, the slot's addresses and its room on a node. */
  readonly holder: Task;
  /** The task that waits for addresses or a node. Undefined until the orchestrator has created it. */
  readonly successor: Task | undefined;
  /** False while a task that is meant to run has a node. The slot then keeps nothing extra, and only goes before new slots. */
  readonly isVacant: boolean;
  /**
   * When the holder ended. If there is too little for all claims, the latest one wins: an older one has already lost what it held, as a
   * stopped service does.
   */
  readonly heldUntilMs: number;
}

export interface ClaimChange {
  readonly key: string;
  readonly before: SlotClaim | undefined;
  readonly claim: SlotClaim | undefined;
}

type SlotName = Pick<Task, 'serviceId' | 'slot' | 'nodeId'>;

export function claimKeyOf(slot: SlotName): string {
  return joinKey(slot.serviceId, slotKey(slot));
}

function hasHadNode({ status }: Task): boolean {
  return compareTaskStates(status.state, 'ASSIGNED') >= 0;
}

function endOf({ status }: Task): number {
  return isFinal(status.state) ? status.atMs : Number.MAX_SAFE_INTEGER;
}

/** Of a slot's tasks, the one that was on a node last. Undefined if the slot has never had a node since it was added. */
export function holderOf(tasks: readonly Task[], findNode: (id: string) => Node | undefined): Task | undefined {
  // A lost task ends long after its replacement has taken over.
  const isLost = ({ status, nodeId }: Task): boolean =>
    isFinal(status.state) ? status.state === 'ORPHANED' : findNode(nodeId)?.status.state !== 'READY';
  const lastSeenMs = (task: Task): number => (isLost(task) ? task.createdAtMs : endOf(task));
  return tasks
    .filter((task) => hasHadNode(task) && task.desiredState !== 'REMOVE')
    .toSorted((a, b) => lastSeenMs(b) - lastSeenMs(a) || b.createdAtMs - a.createdAtMs)[0];
}

/** What a task takes from its node. */
export interface Room {
  readonly reservations: Task['spec']['reservations'];
  readonly hostPorts: PublishedPort[];
}

/** The part of the holder's room that its successor needs. Keeping more would stop two services from swapping ports. */
export function sharedRoom(holder: Task, successor: Task): Room {
  const [held, needed] = [holder.spec.reservations, successor.spec.reservations];
  const heldCount = (kind: string): number => held.generic.find((one) => one.kind === kind)?.count ?? 0;
  const heldPorts = new PortIndex(fixedPorts(holder.hostPorts));
  const isHeld = (port: PublishedPort): boolean => port.publishedPort === 0 || heldPorts.overlapping(port).length > 0;
  return {
    reservations: {
      ...needed,
      nanoCpus: Math.min(held.nanoCpus, needed.nanoCpus),
      memoryBytes: Math.min(held.memoryBytes, needed.memoryBytes),
      generic: needed.generic.map((one) => ({ ...one, count: Math.min(one.count, heldCount(one.kind)) })),
    },
    hostPorts: mergePorts(heldPorts.cut(successor.hostPorts).filter(isHeld)),
  };
}

/** Whether the successor needs more of a node than the holder had. */
export function outgrows(holder: Task, successor: Task): boolean {
  const needed: Room = { reservations: successor.spec.reservations, hostPorts: successor.hostPorts };
  return !isEqual(sharedRoom(holder, successor), needed);
}

function claimOf(view: View, slot: SlotName): SlotClaim | undefined {
  const tasks = view.tasksOfSlot(slot.serviceId, slot);
  const holder = holderOf(tasks, (id) => view.get('NODE', id));
  const service = holder && view.get('SERVICE', slot.serviceId);
  if (holder === undefined || service === undefined || !keepsSlots(view, service)) return undefined;
  const successor = tasks.find((task) => isWanted(task) && !hasHadNode(task));
  const isVacant = !tasks.some((task) => isWanted(task) && occupiesNode(task));
  if (successor === undefined && !(isVacant && expectsSuccessor(view, service, tasks))) return undefined;
  return { holder, successor, isVacant, heldUntilMs: endOf(holder) };
}

/** A job's tasks take turns. A stopped service makes room for others, unless a deployment has only paused it. */
export function keepsSlots(view: View, { id, spec, removing, stopped }: Service): boolean {
  if (removing || isJob(spec.mode)) return false;
  return stopped !== true || view.lookup('DEPLOYMENT', 'running').some(({ pausedIds }) => pausedIds.includes(id));
}

/** Whether the orchestrator will give a slot another task. A global service's slot gets one when its node accepts tasks again. */
function expectsSuccessor(view: View, { spec }: Service, tasks: readonly Task[]): boolean {
  const newest = tasks.reduce((a, b) => (b.createdAtMs > a.createdAtMs ? b : a));
  if (newest.slot === 0) {
    const node = view.get('NODE', newest.nodeId);
    if (node === undefined || lackingPlacement(node, spec.task) !== undefined) return false;
  }
  return !isFinal(newest.status.state) || mayRestart(newest, spec.task.restart);
}

function placementFactsOf(node: Node | undefined): unknown {
  return [node?.status.state, node?.spec, node?.description.labels];
}

/** An index of all claims. Changes only mark slots, and `refresh` reads the tasks of the marked slots. */
export class SlotClaims {
  /** The claims by service ID, and then by `claimKeyOf`. */
  readonly #claims = new Map<string, Map<string, SlotClaim>>();
  readonly #marked = new Map<string, SlotName>();
  readonly #markedNodeIds = new Set<string>();

  of(slot: SlotName): SlotClaim | undefined {
    return this.#claims.get(slot.serviceId)?.get(claimKeyOf(slot));
  }

  all(): SlotClaim[] {
    return [...this.#claims.values()].flatMap((claims) => [...claims.values()]);
  }

  /** Call this for every task at first, and then for each task that has changed or was removed. */
  mark(task: Task): void {
    // A task that is meant to run on its node can end a claim, but cannot begin one.
    if (!isWanted(task) || !occupiesNode(task) || this.of(task) !== undefined) this.#marked.set(claimKeyOf(task), task);
  }

  /** Notes the changes of objects other than tasks. */
  observe(event: ChangeEvent): void {
    if (event.kind === 'SERVICE') this.#markService(event.object.id);
    else if (event.kind === 'DEPLOYMENT' && event.object.status.state !== 'DEPLOYMENT_RUNNING')
      for (const serviceId of this.#claims.keys()) this.#markService(serviceId);
    else if (event.kind === 'NODE') {
      const isSame = isEqual(placementFactsOf(event.previous), placementFactsOf(event.object));
      if (event.action === 'removed' || !isSame) this.#markedNodeIds.add(event.object.id);
    }
  }

  /** Brings the marked slots up to date, and returns those that had or have a claim. */
  *refresh(view: View): Steps<ClaimChange[]> {
    for (const nodeId of this.#markedNodeIds) for (const task of view.tasksOfNode(nodeId)) yield this.mark(task);
    this.#markedNodeIds.clear();
    const changes: ClaimChange[] = [];
    for (const [key, slot] of this.#marked) {
      const [before, claim] = [this.#claims.get(slot.serviceId)?.get(key), claimOf(view, slot)];
      yield;
      if (before === undefined && claim === undefined) continue;
      this.#store(slot.serviceId, key, claim);
      changes.push({ key, before, claim });
    }
    this.#marked.clear();
    return changes;
  }

  #markService(serviceId: string): void {
    for (const [key, { holder }] of this.#claims.get(serviceId) ?? []) this.#marked.set(key, holder);
  }

  #store(serviceId: string, key: string, claim: SlotClaim | undefined): void {
    const claims = this.#claims.get(serviceId) ?? new Map<string, SlotClaim>();
    if (claim === undefined) claims.delete(key);
    else claims.set(key, claim);
    if (claims.size === 0) this.#claims.delete(serviceId);
    else this.#claims.set(serviceId, claims);
  }
}
