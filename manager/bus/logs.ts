import type { JsMsg } from 'nats';
import type { LogRecord } from '../../proto/gen/tallship/v1/LogRecord.ts';
import type { LogsRequest } from '../../proto/gen/tallship/v1/LogsRequest.ts';
import { decode } from '../../proto/rpc/index.ts';
import type { History } from './history.ts';
import { LogSequence, type StoredBatch } from './log-sequence.ts';
import { appendedPrefix } from './log-writer.ts';

/** Messages are found by the manager's clock, but lines carry the time of their node. */
const clockSkewMsMax = 60_000;
/** Cursors are replaced while they are read, so the server's count of them must not be waited for indefinitely. */
const cursorsTimeoutMs = 5000;

/** The node of a task that the cluster remembers. */
type NodeOfTask = (taskId: string) => string | undefined;

/** Records of the containers asked for. With `tail`, the last lines of each task come first, in the order in which they arrived. */
export async function* readLogs(
  history: History,
  request: LogsRequest,
  nodeOfTask: NodeOfTask,
  signal: AbortSignal,
): AsyncGenerator<LogRecord> {
  const isWanted = filterOf(request);
  const sequence = new LogSequence(request.after);
  const subject = subjectOf(request);
  const range = { sinceMs: Math.max(0, request.sinceMs - clockSkewMsMax), signal };
  // Read before the lines, so that a cursor beyond a task's last line can only mean that lines were discarded.
  const ends: StoredBatch[] = [];
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(cursorsTimeoutMs)]);
  for await (const message of history.read('CURSORS', `ts.cursor.${subject}`, { ...range, signal: deadline })) {
    if (message !== undefined) ends.push(...batchOf(message, nodeOfTask));
  }
  let tail = request.tail === undefined ? undefined : new Tail(request.tail);
  for await (const message of history.read('LOGS', `ts.log.${subject}`, { ...range, follow: request.follow })) {
    const records =
      message === undefined
        ? discardedTasks(ends, sequence, nodeOfTask)
        : batchOf(message, nodeOfTask).flatMap((batch) => sequence.next(batch));
    if (tail === undefined) yield* records.filter(isWanted);
    else for (const record of records.filter(isWanted)) tail.add(record);
    if (message !== undefined || tail === undefined) continue;
    yield* tail.records();
    tail = undefined;
  }
}

/** Notices for tasks that have no line left. An old service has many removed tasks, so the latest stands for them all. */
function discardedTasks(ends: readonly StoredBatch[], sequence: LogSequence, nodeOfTask: NodeOfTask): LogRecord[] {
  const gaps = ends.flatMap((batch) => sequence.gapBefore(batch, batch.end));
  const latestRemoved = gaps.findLast(({ taskId }) => nodeOfTask(taskId) === undefined);
  return gaps.filter((gap) => gap === latestRemoved || nodeOfTask(gap.taskId) !== undefined);
}

/** The subject names the authenticated node, whatever the batch says, and a node speaks only for its own tasks. */
function batchOf({ subject, data }: JsMsg, nodeOfTask: NodeOfTask): StoredBatch[] {
  const [, , origin = '', serviceId = '', taskId = ''] = subject.split('.');
  const isPublished = !origin.startsWith(appendedPrefix);
  const nodeId = isPublished ? origin : origin.slice(appendedPrefix.length);
  if ((nodeOfTask(taskId) ?? nodeId) !== nodeId) return [];
  return [{ ...decode('LogBatch', data), nodeId, serviceId, taskId, isPublished }];
}

/** One service or task is picked out by the server; several are picked out here, so that their order stays. */
function subjectOf({ serviceIds, taskIds }: LogsRequest): string {
  const only = (ids: readonly string[]): string => (ids.length === 1 ? (ids[0] ?? '*') : '*');
  return `*.${only(serviceIds)}.${only(taskIds)}`;
}

function filterOf({ serviceIds, taskIds, sinceMs, untilMs }: LogsRequest): (record: LogRecord) => boolean {
  return ({ serviceId, taskId, atMs, gap }) =>
    (serviceIds.length === 0 || serviceIds.includes(serviceId)) &&
    (taskIds.length === 0 || taskIds.includes(taskId)) &&
    atMs >= sinceMs &&
    (untilMs === 0 || atMs < untilMs || gap);
}

/** The last lines of each task, without keeping the others. */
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
    // Cut now and then, not at every line.
    if (lines.length > 2 * this.#linesMax + 100) lines.splice(0, lines.length - this.#linesMax);
  }

  records(): LogRecord[] {
    const kept = [...this.#byTask.values()].flatMap((lines) =>
      this.#linesMax === 0 ? [] : lines.slice(-this.#linesMax),
    );
    return kept.toSorted((a, b) => a.order - b.order).map(({ record }) => record);
  }
}
