/** Keeps the old version at its number of replicas while an update that also lowers that number can still fail. */
import { optionsOf, type Service } from '../../../proto/model/index.ts';
import { replicatedSlots, type DesiredSlots } from '../desired-slots.ts';
import type { IsDirty } from './dirty.ts';
import { currentUpdate } from './rollout.ts';
import { isAssigned, type Slot } from '../slot.ts';
import { isBlockedBy, mustGiveWay, type SuccessionContext } from './succession.ts';

const pollMs = 1000;

export interface UpdatedSlots extends DesiredSlots {
  /** The slots beyond the new number of replicas. They run the old version until the update has completed, and are never updated. */
  readonly spare: readonly Slot[];
}

/**
 * Chooses the slots of a replicated service that is not a job. Scaling after the update has begun applies at once. So does a new count for
 * a member group, because the member that the user removes may be the one that holds the update up.
 */
export function updatedSlots(
  slots: readonly Slot[],
  claimed: readonly number[] | undefined,
  context: SuccessionContext,
): UpdatedSlots {
  const { service, isDirty, nowMs } = context;
  const { stopped, specVersion, scaledVersion = 0 } = service;
  if (slots.length <= service.spec.replicas || stopped || scaledVersion > specVersion || optionsOf(service).memberOf)
    return { ...replicatedSlots(service, slots, claimed), spare: [] };
  // The choice must stay the same throughout the update, although a slot has no healthy task while it is being updated.
  const isReached = ({ tasks, runners }: Slot): boolean =>
    tasks.some((task) => task.specVersion === specVersion) || runners.some((task) => !isDirty(task));
  const isUpdate = slots.some(({ runners }) => runners.some(isDirty));
  const wanted = replicatedSlots(service, slots, claimed, (slot) => isUpdate && isReached(slot));
  const { state } = currentUpdate(service, wanted.slots, isDirty, nowMs);
  const isOpen = state === 'UPDATE_PAUSED' || (state === 'UPDATING' && !stopsAllFirst(service, wanted.slots, isDirty));
  const old = wanted.surplus.filter(
    ({ tasks, runners }) =>
      isOpen && runners.every(isDirty) && tasks.some((task) => isDirty(task) && task.desiredState !== 'REMOVE'),
  );
  const spare = state === 'UPDATING' && needsRoom(wanted, context) ? old.slice(0, -1) : old;
  return { slots: wanted.slots, surplus: wanted.surplus.filter((slot) => !spare.includes(slot)), spare };
}

/** Whether the update stops all old tasks before it starts a new one, as it does for versions that cannot run together, and has begun to. */
function stopsAllFirst({ spec: { update } }: Service, slots: readonly Slot[], isDirty: IsDirty): boolean {
  const isAtOnce = update.parallelism === 0 && update.order !== 'START_FIRST';
  return isAtOnce && !slots.some(({ runners }) => runners.some(isDirty));
}

/** Whether a new task cannot be placed until another old task has stopped. Old tasks give way one at a time. */
function needsRoom({ slots, surplus }: DesiredSlots, context: SuccessionContext): boolean {
  const old = surplus.flatMap(({ runners }) => runners);
  if (old.length === 0 || [...slots, ...surplus].some(({ stopping }) => stopping.length > 0)) return false;
  // A task that is blocked after its creation triggers no plan, so check again for as long as a new task has no node.
  if (slots.some(({ runners }) => !runners.every(isAssigned))) context.plan.wakeAt(context.nowMs + pollMs);
  return slots.some(({ runners }) =>
    runners.some((task) => {
      if (context.isDirty(task)) return false;
      // In a stop-first update, the task also gets the room of its own predecessor, which gives way first if that is enough.
      const own = task.desiredState === 'TASK_READY' ? runners.filter((other) => other !== task) : [];
      return !own.some((other) => mustGiveWay(other, task, context)) && isBlockedBy(old, task, context, own);
    }),
  );
}
