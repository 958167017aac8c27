import type { NotifyTarget } from '../../../proto/gen/tallship/v1/NotifyTarget.ts';
import { flapMs, suggest, type Check, type Description } from '../check.ts';
import { notifyFailingKind } from '../message-queue.ts';

export const notifyFailing: Check = {
  kind: notifyFailingKind,
  delayMs: () => flapMs,
  listDelayMs: flapMs,
  subjects: (view) => view.list('NOTIFY_TARGET').map(({ id }) => id),
  affected: ({ kind, object }) => (kind === 'NOTIFY_TARGET' ? [object.id] : []),
  judge(view, name) {
    const target = view.get('NOTIFY_TARGET', name);
    if (target === undefined) return { state: 'removed', cause: 'the target was removed' };
    const description = describeFailure(target) ?? describeRefusals(target);
    return description === undefined
      ? { state: 'ok', cause: 'the target accepts requests again' }
      : { state: 'failing', description };
  },
};

function describeFailure({ id, spec, error, queue, setAside }: NotifyTarget): Description | undefined {
  if (error === '') return undefined;
  const count = queue.length + setAside.length;
  const waiting = count === 0 ? '' : `; ${messagesText(count)} undelivered`;
  return {
    object: id,
    title: `${spec.type === 'heartbeat' ? 'heartbeats' : 'alerts'} do not reach notification target ${id}`,
    cause: `${error}${waiting}; repair the receiver or correct the target's settings, and then test it`,
    remedy: suggest('cluster notify test', id),
  };
}

/** Describes a target that works, but has not been told of a problem. A refused message stops counting once its problem has ended. */
function describeRefusals({ id, setAside }: NotifyTarget): Description | undefined {
  const ended = new Set(setAside.flatMap(({ message }) => (message.event === 'ended' ? message.problemId : [])));
  const open = setAside.filter(({ message }) => !ended.has(message.problemId));
  const latest = open.at(-1);
  if (latest === undefined) return undefined;
  return {
    object: id,
    title: `notification target ${id} refuses some alerts`,
    cause: `${messagesText(open.length)} set aside, and other messages are delivered; "${latest.message.title}" got ${latest.error}`,
    remedy: suggest('cluster notify show', '--set-aside'),
  };
}

function messagesText(count: number): string {
  return count === 1 ? '1 message is' : `${count} messages are`;
}
