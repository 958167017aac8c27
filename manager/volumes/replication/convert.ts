/**
 * Converts existing volumes for replication by moving them into the owner's storage pool. Most data is copied while the volumes are in use,
 * and the rest during a short stop.
 */
import { pastTime } from '../../../proto/base/index.ts';
import { retry } from '../../../proto/base/retry.ts';
import { AppError, toAppError } from '../../../proto/rpc/index.ts';
import { describeJobWait, jobBlockingStop, requireTurns, type Transaction } from '../../store/index.ts';
import { holdOn } from '../hold.ts';
import { describeData } from '../inventory/node-inventory.ts';
import { generationOf, inspect, runStep, update, type StepContext } from './context.ts';
import { explainBusy, groupOf, isMeantToRun, stopTasks, tasksOf, wantsCopies, type Group } from './group.ts';
import { edit, hostnameOf, retryConversion } from './state.ts';

/**
 * The delay before a failed conversion of a volume into the btrfs pool is retried. While the services run, an attempt that failed after
 * stopping them is retried only rarely.
 */
const retryMs = { afterStop: 3_600_000, running: 60_000, stopped: 10_000 };
const copyMsMax = 48 * 3_600_000;
const finalPassMsMax = 10 * 60_000;
const attemptsMax = 10;

function mayConvert(group: Group, nowMs: number): boolean {
  const isDue = ({ conversionFailedAtMs: atMs, wasConversionStopping }: Group['records'][number]): boolean => {
    const whileRunning = wasConversionStopping ? retryMs.afterStop : retryMs.running;
    return (
      atMs === undefined || pastTime(atMs, nowMs) + (isMeantToRun(group) ? whileRunning : retryMs.stopped) <= nowMs
    );
  };
  return group.records.every(isDue);
}

export function needsConversion({ records, ownerId, view }: Group): boolean {
  return records.some(({ id, pooledNodeId }) => pooledNodeId !== ownerId && wantsCopies(id, view));
}

/**
 * Starts moving a volume, and the others that are used with it, into the btrfs pool. It does not wait for a standby node, so that the
 * services stop when the replication label changes, and not at some later time when a node joins.
 */
export async function convert(context: StepContext, source: string): Promise<number | undefined> {
  const group = groupOf(source, context.store.view());
  if (group === undefined) return undefined;
  if (!mayConvert(group, context.clock.now())) return retryMs.stopped;
  const { ownerId, sources, view } = group;
  try {
    const owner = await inspect(context, ownerId, sources);
    const plain = sources.filter((one) => owner.of(one).volume !== 'pooled');
    if (plain.length === 0) await update(context, (tx) => sources.forEach((one) => notePooled(tx, one, ownerId)));
    else if (owner.obstacle === undefined) await beginConversion(context, group, plain);
    else throw new AppError('failedPrecondition', `${hostnameOf(view, ownerId)}: ${owner.obstacle}`);
    return undefined;
  } catch (cause) {
    const { code, message } = toAppError(cause);
    if (code === 'unavailable') throw cause;
    await update(context, (tx) => sources.forEach((one) => endConversion(tx, one, message)));
    return retryMs.stopped;
  }
}

function notePooled(tx: Transaction, source: string, pooledNodeId: string): void {
  retryConversion(tx, source);
  edit(tx, source, (record) => ({ ...record, pooledNodeId }));
}

async function beginConversion(context: StepContext, before: Group, plain: readonly string[]): Promise<void> {
  const { ownerId, sources } = before;
  const job = jobBlockingStop(context.store.view(), tasksOf(before));
  if (job !== undefined) {
    const error = `the first copy is ${describeJobWait(job)}`;
    await update(context, (tx) => plain.forEach((source) => edit(tx, source, (record) => ({ ...record, error }))));
    throw new AppError('unavailable', error);
  }
  for (const source of plain) {
    const step = { type: 'convert', volume: generationOf(context, source), isFinal: false } as const;
    if ((await runStep(context, ownerId, step, copyMsMax)).isBusy !== true) continue;
    const error = `${describeData(source, context.store.view())} gets its first copy after the backup that is reading it`;
    await update(context, (tx) => edit(tx, source, (record) => ({ ...record, error })));
    throw new AppError('unavailable', error);
  }
  await update(context, (tx) => {
    const group = groupOf(sources[0] ?? '', tx.view);
    const isHeld = sources.some((source) => holdOn(source, tx.view) !== undefined);
    if (group?.ownerId !== ownerId || group.problem !== undefined || isHeld || explainBusy(group) !== undefined)
      throw new AppError('unavailable', 'the volume changed while it was copied into the pool');
    if (jobBlockingStop(tx.view, tasksOf(group)) !== undefined)
      throw new AppError('unavailable', 'a job started while the volume was copied into the pool');
    for (const source of group.sources) edit(tx, source, (record) => ({ ...record, convertingNodeId: ownerId }));
    requireTurns(tx, tasksOf(group));
    stopTasks(tx, group);
  });
}

/**
 * Copies the last changes into the btrfs pool once the tasks have stopped. The tasks may start again afterwards, whether or not the copy
 * succeeded.
 */
export async function finishConversion(context: StepContext, group: Group): Promise<undefined> {
  const { clock, signal } = context;
  // Retry `unavailable` errors, because a new leader has to wait for the owner to connect.
  const isRetryable = (error: unknown): boolean => toAppError(error).code === 'unavailable';
  const policy = { clock, signal, attemptsMax, delayMs: 1000, isRetryable };
  const error = await retry(policy, () => convertFinally(context, group)).catch(toAppError);
  await update(context, (tx) => group.sources.forEach((source) => endConversion(tx, source, error?.message)));
  return undefined;
}

/**
 * Runs the final pass that moves the volumes into the btrfs pool. A volume that a backup has begun to read stays outside the pool, and the
 * next attempt waits for that backup.
 */
async function convertFinally(context: StepContext, { ownerId, sources }: Group): Promise<undefined> {
  const owner = await inspect(context, ownerId, sources);
  for (const source of sources.filter((one) => owner.of(one).volume === 'plain'))
    await runStep(
      context,
      ownerId,
      { type: 'convert', volume: generationOf(context, source), isFinal: true },
      finalPassMsMax,
    );
  return undefined;
}

export function endConversion(tx: Transaction, source: string, error?: string): void {
  edit(tx, source, ({ conversionFailedAtMs: _failedAtMs, ...record }) => {
    const wasConversionStopping = error !== undefined && record.convertingNodeId !== '';
    const when = wasConversionStopping ? 'an hour, or when its services are stopped or deployed' : 'a minute';
    return {
      ...record,
      convertingNodeId: '',
      wasConversionStopping,
      error: error === undefined ? '' : `${error}; the next attempt is in ${when}`,
      ...(error !== undefined && { conversionFailedAtMs: tx.nowMs }),
    };
  });
}
