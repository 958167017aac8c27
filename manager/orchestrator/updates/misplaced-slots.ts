/** Keeps a global service running on nodes that a changed spec rules out, for as long as it runs on no other node. */
import { unmetConstraints, type Task } from '../../../proto/model/index.ts';
import { isKeptOffNodes } from '../../../proto/model/services/constraint.ts';
import type { DesiredSlots } from '../desired-slots.ts';
import { isAssigned, type Slot } from '../slot.ts';
import { incumbentOf, isBlockedBy, type SuccessionContext } from './succession.ts';

/**
 * Takes the slots that still serve out of a global service's surplus, until a task has a place on an eligible node. If no node is eligible,
 * those slots are updated like any other, so that a pending replacement tells the user what the nodes lack.
 */
export function keepMisplaced(desired: DesiredSlots, context: SuccessionContext): DesiredSlots {
  const { stopped, spec } = context.service;
  const incumbentIn = ({ runners }: Slot): Task | undefined =>
    incumbentOf(
      runners.filter((task) => !isDismissed(task, context)),
      context,
    );
  const old = desired.surplus.flatMap((slot) => incumbentIn(slot) ?? []);
  if (old.length === 0 || stopped || isKeptOffNodes(spec.task)) return desired;
  const tasks = desired.slots.flatMap(({ runners }) => runners);
  if (tasks.some(isAssigned) || tasks.some((task) => isBlockedBy(old, task, context))) return desired;
  const { serving = [], surplus = [] } = Object.groupBy(desired.surplus, (slot) =>
    incumbentIn(slot) === undefined ? 'surplus' : 'serving',
  );
  return { slots: desired.slots.length === 0 ? serving : desired.slots, surplus };
}

/**
 * Whether a task's node has stopped meeting a constraint that placed the task there and still applies. Removing a label is how a user takes
 * a global service off a node, and no task replaces that one.
 */
function isDismissed({ nodeId, spec }: Task, { service, findNode }: SuccessionContext): boolean {
  const node = findNode(nodeId);
  const kept = spec.placement.constraints.filter((one) => service.spec.task.placement.constraints.includes(one));
  return node !== undefined && unmetConstraints(node, kept).length > 0;
}
