/** Quotes the log line that probably explains an entry. The client reads it with its own rights, so it never reaches a notification. */
import { stripVTControlCharacters } from 'node:util';
import { untilAborted } from '../../../proto/base/abort.ts';
import { timeoutSignal } from '../../../proto/base/clock.ts';
import { oneLine } from '../../../proto/base/text/one-line.ts';
import type { LogRecord } from '../../../proto/gen/tallship/v1/LogRecord.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Context } from '../../context.ts';

const entriesMax = 10;
const linesMax = 50;
const lengthMax = 240;
const waitMsMax = 4000;
/** How much of the log before a fault shows what a service usually writes. */
const usualMs = 10 * 60_000;
const errorWords =
  /(error|exception)\b|\b(fatal|panic|emerg|crit(ical)?|fail(ed|ure)|denied|refused|cannot|unable to|not found|no such)\b/i;
/** Matches the frames of stack traces, and the request lines of access logs, whose paths and statuses may have any word. */
const noise = /^\s|\bHTTP\/\d|^goroutine |^\S+\(.*\)$/;

function textOf(line: string): string {
  return stripVTControlCharacters(line).trimEnd();
}

/** A line without its times, counts and IDs, so that the repetitions of one message are equal. */
function messageOf({ line }: LogRecord): string {
  return textOf(line.toString()).replaceAll(/[\da-f-]*\d[\da-f-]*/gi, '0');
}

/** The records whose message one task has written more than once, as it does for each request that fails. */
function repeated(records: readonly LogRecord[]): LogRecord[] {
  const keyOf = (record: LogRecord): string => `${record.taskId} ${messageOf(record)}`;
  const groups = Map.groupBy(records, keyOf);
  return records.filter((record) => {
    const text = textOf(record.line.toString());
    return text !== '' && !noise.test(text) && (groups.get(keyOf(record))?.length ?? 0) > 1;
  });
}

/** The last line that reads like an error message. For a single task, whose last words matter in any case, the fallback is its last line. */
export function tellingLine(lines: readonly string[], { isOfTask }: { isOfTask: boolean }): string | undefined {
  const texts = lines.map(textOf).filter((line) => line !== '');
  const error = texts.findLast((line) => errorWords.test(line) && !noise.test(line));
  const line = error ?? (isOfTask ? texts.at(-1) : undefined);
  return line && oneLine(line, lengthMax);
}

/** The telling log line of each entry that has one, by the entry's ID. It never throws, and says so if a log is not read in time. */
export async function readEvidence(
  context: Context,
  entries: readonly OpenProblem[],
  timeout: AbortSignal = timeoutSignal(context.io.clock, waitMsMax),
): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  const signal = AbortSignal.any([context.io.signal, timeout]);
  const read = async ({ id, logSource = '', logScope, serviceIds }: OpenProblem): Promise<void> => {
    const { taskIds, sinceMs } = logScope ?? { taskIds: [], sinceMs: 0 };
    if (taskIds.length === 0) return;
    const isOfTask = !serviceIds.includes(logSource);
    // With several task IDs alone, the manager would read the logs of all services.
    const selector = { taskIds, serviceIds: isOfTask ? [] : [logSource] };
    let isLate = false;
    const readLog = async (range: { sinceMs: number; untilMs?: number }): Promise<LogRecord[]> => {
      const records: LogRecord[] = [];
      try {
        // The timeout also covers the connection, which may wait for a leader.
        const { api } = await untilAborted(context.control(), signal);
        for await (const record of api.logs({ ...selector, ...range, tail: linesMax }, { signal }))
          records.push(record);
      } catch {
        // The lines that have arrived still count, because one node that does not answer must not hide those of the others.
        isLate = timeout.aborted;
      }
      return records.filter(({ gap }) => !gap).toSorted((a, b) => a.atMs - b.atMs);
    };
    /** Whatever its words, a message belongs to the fault if the service repeats it now and did not write it before. */
    const newMessage = async (candidates: readonly LogRecord[]): Promise<string | undefined> => {
      if (candidates.length === 0) return undefined;
      const usual = new Set(
        (await readLog({ sinceMs: Math.max(0, sinceMs - usualMs), untilMs: sinceMs })).map(messageOf),
      );
      const record = isLate ? undefined : candidates.findLast((one) => !usual.has(messageOf(one)));
      return record && oneLine(textOf(record.line.toString()), lengthMax);
    };
    const records = await readLog({ sinceMs });
    const lines = records.map(({ line }) => line.toString());
    const line = tellingLine(lines, { isOfTask }) ?? (await newMessage(repeated(records)));
    if (line !== undefined) found.set(id, line);
    else if (isLate) found.set(id, '(not read in time)');
  };
  const wanted = entries.filter(({ logSource }) => logSource !== undefined).slice(0, entriesMax);
  await Promise.allSettled(wanted.map(read));
  return found;
}
