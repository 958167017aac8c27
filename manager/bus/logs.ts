import { setImmediate } from 'node:timers/promises';
import type { JsMsg } from 'nats';
import type { LogRecord } from '../../proto/gen/tallship/v1/LogRecord.ts';
import type { LogsRequest } from '../../proto/gen/tallship/v1/LogsRequest.ts';
import { decode } from '../../proto/rpc/index.ts';
import type { History } from './history.ts';
import { LogSequence, type StoredBatch } from './log-sequence.ts';
import { appendedPrefix } from './log-writer.ts';

/**
 * How much earlier than requested a log query starts reading, to allow for clock skew. JetStream indexes messages by the manager's clock,
 * but lines carry the time of their node.
 */
const clockSkewMsMax = 60_000;
/**
 * The time limit for reading the CURSORS stream. Cursors can be replaced during the read, so the number of messages that the server
 * announced may never arrive.
 */
const cursorsTimeoutMs = 5000;
/** Buffered messages arrive without a pause, and a leader that sends no heartbeats meanwhile is replaced. */
const messagesPerTurn = 50;

/** Returns the ID of a task's node, or undefined if the task is no longer in the store. */
type NodeOfTask = (taskId: string) => string | undefined;

/**
 * Streams the log records of the requested services and tasks. With `tail`, the stream starts with the last lines of each task, in their
 * order of arrival.
 */
export async function* readLogs(
  history: History,
  request: LogsRequest,
  nodeOfTask: NodeOfTask,
  signal: AbortSignal,
): AsyncGenerator<LogRecord> {
  const isWanted = filterOf(request);
  const sequence = new LogSequence(request.after);
  const subject = subjectOf(request);
  const read = (message: JsMsg): StoredBatch[] => batchOf(message, request, nodeOfTask);
  let count = 0;
  const range = { sinceMs: Math.max(0, request.sinceMs - clockSkewMsMax), signal };
  // Read the tasks' end cursors before their lines, so that a cursor beyond a task's last line can only mean that lines were discarded.
  const ends: StoredBatch[] = [];
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(cursorsTimeoutMs)]);
  for await (const message of history.read('CURSORS', `ts.cursor.${subject}`, { ...range, signal: deadline })) {
    if (message !== undefined) ends.push(...read(message));
  }
  let tail = request.tail === undefined ? undefined : new Tail(request.tail);
  for await (const message of history.read('LOGS', `ts.log.${subject}`, { ...range, follow: request.follow })) {
    if (++count % messagesPerTurn === 0) await setImmediate();
    const records =
      message === undefined
        ? discardedTasks(ends, sequence, nodeOfTask)
        : read(message).flatMap((batch) => sequence.next(batch));
    if (tail === undefined) yield* records.filter(isWanted);
    else for (const record of records.filter(isWanted)) tail.add(record);
    if (message !== undefined || tail === undefined) continue;
    yield* tail.records();
    tail = undefined;
  }
}

/**
 * Returns notices for tasks whose lines have all been discarded. Of the removed tasks only the latest gets a notice, because an old service
 * has many of them.
 */
function discardedTasks(ends: readonly StoredBatch[], sequence: LogSequence, nodeOfTask: NodeOfTask): LogRecord[] {
  const gaps = ends.flatMap((batch) => sequence.gapBefore(batch, batch.end));
  const latestRemoved = gaps.findLast(({ taskId }) => nodeOfTask(taskId) === undefined);
  return gaps.filter((gap) => gap === latestRemoved || nodeOfTask(gap.taskId) !== undefined);
}

/**
 * Decodes a log batch, unless it was not requested or its task belongs to another node. The node ID is taken from the subject, which NATS authenticates,
 * and not from the payload.
 */
function batchOf(
  { subject, data }: JsMsg,
  { serviceIds, taskIds }: LogsRequest,
  nodeOfTask: NodeOfTask,
): StoredBatch[] {
  const [, , origin = '', serviceId = '', taskId = ''] = subject.split('.');
  if ((serviceIds.length > 0 && !serviceIds.includes(serviceId)) || (taskIds.length > 0 && !taskIds.includes(taskId)))
    return [];
  const isPublished = !origin.startsWith(appendedPrefix);
  const nodeId = isPublished ? origin : origin.slice(appendedPrefix.length);
  if ((nodeOfTask(taskId) ?? nodeId) !== nodeId) return [];
  return [{ ...decode('LogBatch', data), nodeId, serviceId, taskId, isPublished }];
}

/**
 * Builds the subject filter for a request. The server filters by a single service or task. Several IDs become a wildcard and are filtered
 * by the reader, which keeps their lines in order.
 */
function subjectOf({ serviceIds, taskIds }: LogsRequest): string {
  const only = (ids: readonly string[]): string => (ids.length === 1 ? (ids[0] ?? '*') : '*');
  return `*.${only(serviceIds)}.${only(taskIds)}`;
}

function filterOf({ sinceMs, untilMs }: LogsRequest): (record: LogRecord) => boolean {
  return ({ atMs, gap }) => atMs >= sinceMs && (untilMs === 0 || atMs < untilMs || gap);
}

/** Buffers the last `linesMax` lines of each task and discards earlier lines. */
class Tail {
  readonly #linesMax: number;
  readonly #byTask = new Map<string, { order: number; record: LogRecord }[]>();
  #count = 0;

  constructor(linesMax: number) {
    this.#linesMax = linesMax;
  }

  add(record: LogRecord): void {
    const lines = this.#byTask.get(record.taskId) ?? [];
    this.#byTask.set(record.taskId, lines);
    lines.push({ order: this.#count, record });
    this.#count += 1;
    // Trim the buffer in batches instead of after every line.
    if (lines.length > 2 * this.#linesMax + 100) lines.splice(0, lines.length - this.#linesMax);
  }

  records(): LogRecord[] {
    const kept = [...this.#byTask.values()].flatMap((lines) =>
      this.#linesMax === 0 ? [] : lines.slice(-this.#linesMax),
    );
    return kept.toSorted((a, b) => a.order - b.order).map(({ record }) => record);
  }
}
