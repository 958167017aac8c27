import type { Notification } from '../../proto/gen/tallship/v1/Notification.ts';
import type { NotifyTarget } from '../../proto/gen/tallship/v1/NotifyTarget.ts';
import type { View } from '../store/index.ts';

export const queuedMax = 200;

export const notifyFailingKind = 'notify-failing';

/** Returns a notification's ID, which stays the same when any leader sends the message again. */
export function messageId({ problemId, event }: Notification): string {
  return `${problemId}-${event}`;
}

/** The notification targets that receive problem messages, which are all but the heartbeat targets. */
export function listeners(view: View): NotifyTarget[] {
  return view.list('NOTIFY_TARGET').filter(({ spec }) => spec.type !== 'heartbeat');
}

/** Whether a target that receives messages wants this one. Only the other targets are told that a target fails. */
export function wants({ name, risks }: NotifyTarget['spec'], { isRisk, kind, object }: Partial<Notification>): boolean {
  if (kind === notifyFailingKind && object === name) return false;
  return isRisk !== true || risks === true;
}

/** The targets that are told of a problem or risk. */
export function audienceOf(view: View, entry: { readonly isRisk?: boolean }): NotifyTarget[] {
  return listeners(view).filter(({ spec }) => wants(spec, entry));
}

/**
 * Appends messages to a target's queue. A full queue first drops the start and end messages of the oldest resolved problems, because open
 * problems matter more.
 */
export function enqueue(
  target: Pick<NotifyTarget, 'queue' | 'dropped'>,
  messages: readonly Notification[],
): Pick<NotifyTarget, 'queue' | 'dropped'> {
  const all = [...target.queue, ...messages];
  const ended = new Set(all.filter(({ event }) => event === 'ended').map(({ problemId }) => problemId));
  const over = all.filter(({ event, problemId }) => event === 'started' && ended.has(problemId));
  const pairs = Math.ceil(Math.max(0, all.length - queuedMax) / 2);
  const lost = new Set(over.slice(0, pairs).map(({ problemId }) => problemId));
  const queue = all.filter(({ problemId }) => !lost.has(problemId)).slice(-queuedMax);
  return { queue, dropped: target.dropped + all.length - queue.length };
}
