import type { LogBatch } from '../../proto/gen/tallship/v1/LogBatch.ts';
import type { LogCursor } from '../../proto/gen/tallship/v1/LogCursor.ts';
import type { LogRecord } from '../../proto/gen/tallship/v1/LogRecord.ts';

export interface StoredBatch extends LogBatch {
  readonly nodeId: string;
  /** It came over the bus, which may lose messages, rather than through LogStore. */
  readonly isPublished: boolean;
}

/** Tracks how far one reader is in each task, to drop repeated lines and to report missing ones. */
export class LogSequence {
  readonly #positions: Map<string, string>;

  constructor(after: Readonly<Record<string, string>>) {
    this.#positions = new Map(Object.entries(after));
  }

  /** The records of a batch that the reader has not seen, after a notice if some before them are gone. */
  next(batch: StoredBatch): LogRecord[] {
    const source = sourceOf(batch);
    const records = batch.records.map((record) => ({ ...record, ...source }));
    if (batch.end.position === '') return records;
    // The agent sends the same lines through LogStore.
    if (batch.isPublished) return [];
    const seen = this.#positions.get(batch.taskId) ?? '';
    const gap = this.gapBefore(batch, batch.start);
    if (batch.end.position > seen) this.#positions.set(batch.taskId, batch.end.position);
    return [...gap, ...records.filter(({ position }) => position > seen)];
  }

  /** A notice, unless the reader has reached the cursor. It carries the time of the last missing line. */
  gapBefore(batch: StoredBatch, { position, atMs }: LogCursor): LogRecord[] {
    if (position <= (this.#positions.get(batch.taskId) ?? '')) return [];
    this.#positions.set(batch.taskId, position);
    const until = new Date(atMs).toJSON();
    const line = Buffer.from(`tallship: lines up to ${until} are missing: log retention has discarded them`);
    return [{ ...sourceOf(batch), position, atMs, stream: 2, line, gap: true }];
  }
}

function sourceOf({
  nodeId,
  serviceId,
  taskId,
  slot,
}: StoredBatch): Pick<LogRecord, 'nodeId' | 'serviceId' | 'taskId' | 'slot'> {
  return { nodeId, serviceId, taskId, ...(slot === undefined ? {} : { slot }) };
}
