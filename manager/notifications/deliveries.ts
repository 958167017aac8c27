/** How the result of a request changes a notification target. Each `after` function returns the fields to store. */
import type { Notification } from '../../proto/gen/tallship/v1/Notification.ts';
import type { NotifyTarget } from '../../proto/gen/tallship/v1/NotifyTarget.ts';
import { messageId } from '../health/index.ts';

const setAsideMax = 200;
const retryDelayMs = { min: 30_000, max: 3_600_000 } as const;
/** How long a message stays set aside, if its target accepts other messages. */
const setAsideMsMax = 7 * 24 * 3_600_000;

/** `message` is undefined for a heartbeat or a test. */
export function afterDelivery(
  target: NotifyTarget,
  message: Notification | undefined,
  nowMs: number,
): Partial<NotifyTarget> {
  const isSame = (other: Notification): boolean => message !== undefined && messageId(other) === messageId(message);
  const others = target.setAside.filter((one) => !isSame(one.message));
  // Drop the start of a problem whose end has been delivered, because the receiver would take the problem to be open for ever.
  const setAside = others.filter((one) => message?.event !== 'ended' || one.message.problemId !== message.problemId);
  const mayBeCorrected = target.error !== '' || message === undefined;
  return {
    queue: target.queue.filter((one) => !isSame(one)),
    setAside,
    ...(mayBeCorrected && setAside.length > 0 && { retryAtMs: 0 }),
    dropped: target.dropped + others.length - setAside.length,
    deliveredAtMs: nowMs,
    error: '',
  };
}

export function afterSettingAside(
  target: NotifyTarget,
  message: Notification,
  error: string,
  nowMs: number,
): Partial<NotifyTarget> {
  const all = [...target.setAside, { message, error, atMs: nowMs }];
  const setAside = all.slice(-setAsideMax);
  return {
    queue: target.queue.filter((one) => messageId(one) !== messageId(message)),
    setAside,
    retryAtMs: nowMs + retryDelayMs.min,
    dropped: target.dropped + all.length - setAside.length,
  };
}

/** Schedules the next attempt for the messages that are still set aside. The delay is the age of the newest one, so it doubles. */
export function afterRetry(target: NotifyTarget, nowMs: number): Partial<NotifyTarget> {
  const setAside = target.setAside.filter(({ atMs }) => nowMs - atMs < setAsideMsMax || target.deliveredAtMs < atMs);
  const ageMs = nowMs - (setAside.at(-1)?.atMs ?? nowMs);
  return {
    setAside,
    retryAtMs: nowMs + Math.min(Math.max(ageMs, retryDelayMs.min), retryDelayMs.max),
    dropped: target.dropped + target.setAside.length - setAside.length,
  };
}

/** The queued messages that may overtake the first one. The end of a problem never overtakes its start. */
export function independentMessages({ queue }: NotifyTarget): Notification[] {
  const byProblem = Map.groupBy(queue, ({ problemId }) => problemId);
  return [...byProblem.values()].flatMap(([first]) => first ?? []).slice(1);
}
