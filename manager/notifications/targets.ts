import { isDeepStrictEqual } from 'node:util';
import type { Notification } from '../../proto/gen/tallship/v1/Notification.ts';
import type { NotificationOverview } from '../../proto/gen/tallship/v1/NotificationOverview.ts';
import type { NotifyTarget } from '../../proto/gen/tallship/v1/NotifyTarget.ts';
import type { NotifyTargetSpec } from '../../proto/gen/tallship/v1/NotifyTargetSpec.ts';
import { isTargetName, problemOfTarget } from '../../proto/model/health/notify-target.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { clusterVersion, type Transaction, type View } from '../store/index.ts';
import { enqueue, listeners, wants } from '../health/index.ts';
import { afterDelivery } from './deliveries.ts';

const targetsMax = 10;

export function findTarget(view: View, name: string): NotifyTarget {
  const target = view.get('NOTIFY_TARGET', name);
  if (target !== undefined) return target;
  // Repeat the argument in the error only if it is a valid name, because anything else may be a URL with a secret.
  const shown = isTargetName(name) ? ` ${name}` : '';
  throw new AppError('notFound', `notification target${shown} not found; see \`tsctl cluster notify show\``);
}

/** Adds or replaces a notification target. A replaced target keeps its queue, so correcting a URL loses no message. */
export function setTarget(tx: Transaction, given: NotifyTargetSpec): void {
  const { view } = tx;
  const problem = problemOfTarget(given);
  if (problem !== undefined) throw new AppError('invalid', problem);
  if (clusterVersion(view) < 3)
    throw new AppError('unsupported', 'the managers are too old to send notifications; upgrade all of them');
  const present = view.get('NOTIFY_TARGET', given.name);
  const spec = withRisks(view, given, present);
  if (present === undefined && view.count('NOTIFY_TARGET') >= targetsMax)
    throw new AppError('failedPrecondition', `a cluster can have at most ${targetsMax} notification targets`);
  const isHeartbeat = spec.type === 'heartbeat';
  if (present !== undefined && (present.spec.type === 'heartbeat') === isHeartbeat) {
    const retry = present.setAside.length > 0 && { retryAtMs: 0 };
    const news = openProblems(view).filter(
      (start) => !isHeartbeat && wants(spec, start) && !wants(present.spec, start),
    );
    const { queue } = enqueue(present, news);
    tx.patch('NOTIFY_TARGET', spec.name, { spec, queue, error: '', dropped: 0, deliveredAtMs: 0, ...retry });
    return;
  }
  // Touch the existing targets, so that this transaction conflicts with a concurrent one that records a problem, which the new target would
  // miss.
  for (const { id } of listeners(view)) tx.touch('NOTIFY_TARGET', id);
  const queue = enqueue(
    { queue: [], dropped: 0 },
    isHeartbeat ? [] : openProblems(view).filter((start) => wants(spec, start)),
  );
  tx.put('NOTIFY_TARGET', { id: spec.name, spec, ...queue });
  if (isHeartbeat) forgetProblemsWithout(tx, spec.name);
}

/** Fills in whether a target is told of risks. Unless the request says otherwise, a new target is, and a replaced one keeps its setting. */
function withRisks(
  view: View,
  { risks, ...spec }: NotifyTargetSpec,
  present: NotifyTarget | undefined,
): NotifyTargetSpec {
  const isPossible = clusterVersion(view) >= 5;
  if (risks === true && !isPossible)
    throw new AppError('unsupported', 'the managers are too old to send risks; upgrade all of them');
  const isNew = present === undefined || present.spec.type === 'heartbeat';
  const isTold = risks ?? (isNew || present.spec.risks === true);
  return isTold && isPossible && spec.type !== 'heartbeat' ? { ...spec, risks: true } : spec;
}

/** Stores the result of a test request, unless the target has changed since. `error` is empty if the target accepted the request. */
export function recordTest(tx: Transaction, spec: NotifyTargetSpec, error: string): void {
  const target = tx.get('NOTIFY_TARGET', spec.name);
  if (target === undefined || !isDeepStrictEqual(target.spec, spec)) return;
  tx.patch('NOTIFY_TARGET', target.id, error === '' ? afterDelivery(target, undefined, tx.nowMs) : { error });
}

export function removeTarget(tx: Transaction, name: string): void {
  tx.remove('NOTIFY_TARGET', findTarget(tx.view, name).id);
  forgetProblemsWithout(tx, name);
}

function forgetProblemsWithout(tx: Transaction, name: string): void {
  const other = listeners(tx.view).find(({ id }) => id !== name);
  if (other !== undefined) return tx.expect('NOTIFY_TARGET', other.id);
  for (const { id, acknowledgedWeight } of tx.view.list('PROBLEM')) {
    if (acknowledgedWeight === undefined) tx.remove('PROBLEM', id);
    else tx.patch('PROBLEM', id, { hasEnded: true });
  }
}

function openProblems(view: View): Notification[] {
  const open = view
    .list('PROBLEM')
    .filter(({ hasEnded, acknowledgedWeight }) => !hasEnded && acknowledgedWeight === undefined);
  return open.map(({ start }) => start).toSorted((a, b) => a.atMs - b.atMs);
}

export function overviewOf(view: View): NotificationOverview {
  const targets = view.list('NOTIFY_TARGET').map(({ spec, queue, dropped, deliveredAtMs, error, setAside }) => {
    const { name, type, intervalMs, risks } = spec;
    return {
      name,
      type,
      host: new URL(spec.url).host,
      intervalMs,
      queued: queue.length,
      dropped,
      deliveredAtMs,
      error,
      ...(risks === true && { risks }),
      setAside,
    };
  });
  return { targets, problems: openProblems(view).filter(({ isRisk }) => isRisk !== true) };
}

export function testMessage(name: string, problemId: string, nowMs: number): Notification {
  return {
    problemId,
    event: 'test',
    kind: 'test',
    object: name,
    title: `test of notification target ${name}`,
    cause: 'someone ran tsctl cluster notify test',
    command: 'tsctl cluster notify show',
    startedAtMs: nowMs,
    atMs: nowMs,
    effects: [],
  };
}
