import { setTimeout as sleep } from 'node:timers/promises';
import type { LogRecord } from '../gen/tallship/v1/LogRecord.ts';
import type { LogsRequestInput } from '../gen/tallship/v1/LogsRequest.ts';
import { toAppError } from './error.ts';

export type Mark = Pick<LogRecord, 'position' | 'atMs'>;

const retryDelayMs = 500;
const outageMsMax = { follow: 60_000, once: 10_000 } as const;
/** A call that lasted this long counts as having worked, even if the service logged nothing. */
const workingMs = 15_000;
/** The error codes with which a call ends when a manager or its connection goes away. */
const transientCodes: ReadonlySet<string> = new Set(['unavailable', 'cancelled', 'timeout']);

/**
 * Reads service logs across restarts of the event bus and changes of leader, without losing or repeating a line. `marks` records the
 * position reached in each log, so a call that is given the same map continues where an earlier call stopped.
 */
export async function* resumeLogs(
  open: (request: LogsRequestInput) => AsyncIterable<LogRecord>,
  request: LogsRequestInput,
  signal: AbortSignal,
  marks = new Map<string, Mark>(),
): AsyncGenerator<LogRecord> {
  const startedMs = Date.now();
  const limitMs = request.follow === true ? outageMsMax.follow : outageMsMax.once;
  let workedMs = startedMs;
  const first = marks.size === 0 ? request : continuation(request, marks, startedMs);
  for (let next = first; ; next = continuation(request, marks, startedMs)) {
    const [before, openedMs] = [new Map(marks), Date.now()];
    try {
      for await (const record of open(next)) {
        if (isRepeated(record, before.get(record.taskId))) continue;
        // A notice without a position is not part of the log, and the lines that it announces may still arrive.
        if (!record.gap || record.position !== '')
          marks.set(record.taskId, { position: record.position, atMs: record.atMs });
        yield record;
        workedMs = Date.now();
      }
      return;
    } catch (error) {
      if (request.follow === true && Date.now() - openedMs > workingMs) workedMs = Date.now();
      if (signal.aborted || !transientCodes.has(toAppError(error).code) || Date.now() - workedMs > limitMs) throw error;
    }
    await sleep(retryDelayMs);
  }
}

/**
 * Whether a log line was already delivered before the call was resumed. Managers skip such lines by position, but lines from agents or
 * managers that predate positions must be compared by time.
 */
function isRepeated(record: LogRecord, mark: Mark | undefined): boolean {
  return mark !== undefined && (record.position === '' || mark.position === '') && record.atMs <= mark.atMs;
}

function continuation(
  request: LogsRequestInput,
  marks: ReadonlyMap<string, Mark>,
  startedMs: number,
): LogsRequestInput {
  const { tail, ...rest } = request;
  const after = Object.fromEntries([...marks].map(([taskId, { position }]) => [taskId, position]));
  if (request.follow !== true) return { ...request, after };
  // Resume without `tail`, which would skip the lines that were written during the interruption.
  if (tail === 0) return { ...rest, after, sinceMs: Math.max(startedMs, Number(request.sinceMs ?? 0)) };
  return marks.size === 0 ? request : { ...rest, after };
}
