import { lackingPlacement, type Node, type Service } from '../../proto/model/index.ts';
import { acceptsTasks } from '../../proto/model/cluster/shutdown.ts';
import { emptySlot, isAssigned, isGood, type FindNode, type Slot } from './slot.ts';

/** The slots that a service should have now, and the surplus slots that must be emptied. */
export interface DesiredSlots {
  readonly slots: readonly Slot[];
  readonly surplus: readonly Slot[];
}

/**
 * Chooses the slots of a replicated service. Scaling down first removes replicas that are not running yet, and then those on the nodes with
 * the most tasks of the service, so that the rest stay spread out. Scaling up uses the lowest free slot numbers. A service with data
 * instead keeps and refills its `claimed` slots, which are tied to a copy of a volume, oldest first. Scaling down to one replica then
 * always leaves the original copy. Without claims, the slots for which `isPreferred` holds are kept first.
 */
export function replicatedSlots(
  service: Service,
  slots: readonly Slot[],
  claimed?: readonly number[],
  isPreferred: (slot: Slot) => boolean = () => false,
): DesiredSlots {
  const { replicas } = service.spec;
  // A slot whose tasks are all being removed is no longer one of the service's.
  const { present = [], leaving = [] } = Object.groupBy(slots, (slot) =>
    slot.tasks.some((task) => task.desiredState !== 'REMOVE') ? 'present' : 'leaving',
  );
  if (present.length > replicas) {
    const ranked =
      claimed === undefined
        ? rankForKeeping(present).toSorted((a, b) => Number(isPreferred(b)) - Number(isPreferred(a)))
        : rankByClaim(present, claimed);
    return { slots: ranked.slice(0, replicas), surplus: [...ranked.slice(replicas), ...leaving] };
  }
  const taken = new Set(present.map((slot) => slot.number));
  const reusable = new Map(leaving.map((slot) => [slot.number, slot]));
  const added: Slot[] = [];
  for (const number of slotNumbers(claimed ?? [])) {
    if (present.length + added.length >= replicas) break;
    if (!taken.has(number)) added.push(reusable.get(number) ?? emptySlot(number, ''));
    taken.add(number);
  }
  return { slots: [...present, ...added], surplus: leaving.filter((slot) => !taken.has(slot.number)) };
}

function* slotNumbers(first: readonly number[]): Generator<number> {
  yield* first;
  for (let number = 1; ; number += 1) yield number;
}

function rankByClaim(slots: readonly Slot[], claimed: readonly number[]): Slot[] {
  const ranks = new Map(claimed.map((number, rank) => [number, rank]));
  const rankOf = ({ number }: Slot): number => ranks.get(number) ?? claimed.length + number;
  return slots.toSorted((a, b) => rankOf(a) - rankOf(b));
}

/**
 * Sorts slots so that those to keep come first. Each node's healthy tasks are ranked 1, 2, 3 and so on, so dropping the highest ranks
 * always takes tasks from the fullest nodes first.
 */
function rankForKeeping(slots: readonly Slot[]): Slot[] {
  const counts = new Map<string, number>();
  const ranks = new Map<Slot, number>();
  for (const slot of slots) {
    const running = slot.runners.find(isGood);
    const rank = running === undefined ? Infinity : (counts.get(running.nodeId) ?? 0) + 1;
    if (running !== undefined) counts.set(running.nodeId, rank);
    ranks.set(slot, rank);
  }
  const rankOf = (slot: Slot): number => ranks.get(slot) ?? Infinity;
  // A slot that is between two tasks has a claim on its room, which one that has never had a node lacks.
  const isNew = ({ tasks }: Slot): number => Number(!tasks.some(isAssigned));
  return slots.toSorted((a, b) =>
    rankOf(a) === rankOf(b) ? isNew(a) - isNew(b) || a.number - b.number : rankOf(a) - rankOf(b),
  );
}

/**
 * Chooses the slots of a global service, one per eligible node. The slot of a node that is down is left unchanged, so that its task
 * continues when the node returns. A paused node keeps its task but gets no new task.
 */
export function globalSlots(
  service: Service,
  slots: readonly Slot[],
  nodes: readonly Node[],
  findNode: FindNode,
): DesiredSlots {
  const byNode = new Map(slots.map((slot) => [slot.nodeId, slot]));
  const wanted: Slot[] = [];
  const kept = new Set<Slot>();
  for (const node of nodes) {
    const slot = byNode.get(node.id);
    if (!isEligible(node, service)) continue;
    if (slot !== undefined) kept.add(slot);
    if (acceptsTasks(node) || (node.status.state !== 'DOWN' && slot !== undefined && slot.runners.length > 0)) {
      wanted.push(slot ?? emptySlot(0, node.id));
    }
  }
  return { slots: wanted, surplus: slots.filter((slot) => !kept.has(slot) || findNode(slot.nodeId) === undefined) };
}

function isEligible(node: Node, { spec }: Service): boolean {
  return node.spec.availability !== 'DRAIN' && lackingPlacement(node, spec.task) === undefined;
}
