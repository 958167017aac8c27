/** Quotes the log lines that probably explain an entry. The client reads them with its own rights, so they never reach a notification. */
import { stripVTControlCharacters } from 'node:util';
import { untilAborted } from '../../../proto/base/abort.ts';
import { oneLine } from '../../../proto/base/text/one-line.ts';
import type { LogRecord } from '../../../proto/gen/tallship/v1/LogRecord.ts';
import type { LogScope } from '../../../proto/gen/tallship/v1/LogScope.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Context } from '../../context.ts';

const linesMax = 50;
const dependencyLinesMax = 3;
const lengthMax = 240;
/** How much of the log before a fault shows what a service usually writes. */
const usual = { periodMs: 10 * 60_000, linesMax: 500 } as const;
const errorWords =
  /(error|exception)\b|\b(fatal|panic|emerg|crit(ical)?|fail(ed|ure)|denied|refused|cannot|unable to|not found|no such)\b/i;
/** Matches the frames of stack traces, and the request lines of access logs, whose paths and statuses may have any word. The errors of nginx quote a request too, after their level. */
const noise = /^\s|^(?![\d/: ]+\[(?:error|crit|alert|emerg)\]).*\bHTTP\/\d|^goroutine |^\S+\(.*\)$/;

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

interface Log {
  /** Absent for the log of a single task. */
  readonly serviceId?: string | undefined;
  readonly scope: LogScope;
}

interface Quotes {
  /** A line of the kind that the log did not have before the fault. */
  readonly fresh?: string | undefined;
  /** The line that `tellingLine` picks, whether or not it is new. */
  readonly telling?: string | undefined;
  readonly isLate?: boolean;
}

type ReadLog = (
  log: Log,
  range: { sinceMs: number; untilMs?: number; tail: number },
) => Promise<{ records: LogRecord[]; isLate: boolean }>;

function logReader(context: Context, timeout: AbortSignal): ReadLog {
  const signal = AbortSignal.any([context.io.signal, timeout]);
  const readOnce: ReadLog = async ({ serviceId, scope: { taskIds } }, range) => {
    const records: LogRecord[] = [];
    let isLate = false;
    try {
      // The timeout also covers the connection, which may wait for a leader.
      const { api } = await untilAborted(context.control(), signal);
      // With several task IDs alone, the manager would read the logs of all services.
      const selector = { taskIds, serviceIds: serviceId === undefined ? [] : [serviceId] };
      for await (const record of api.logs({ ...selector, ...range }, { signal })) records.push(record);
    } catch {
      // The lines that have arrived still count, because one node that does not answer must not hide those of the others.
      isLate = timeout.aborted;
    }
    return { records: records.filter(({ gap }) => !gap).toSorted((a, b) => a.atMs - b.atMs), isLate };
  };
  // Two entries about one service, which began together, want the same lines.
  const reads = new Map<string, ReturnType<ReadLog>>();
  return (log, range) => {
    const key = JSON.stringify([log, range]);
    const read = reads.get(key) ?? readOnce(log, range);
    reads.set(key, read);
    return read;
  };
}

/**
 * A line belongs to the fault if the service did not write it before, and it either reads like an error or is repeated. Repetition is not
 * enough for a dependency without an earlier log, because every line of a new task is new.
 */
async function quote(read: ReadLog, log: Log, { isDependency = false } = {}): Promise<Quotes> {
  const { taskIds, sinceMs } = log.scope;
  if (taskIds.length === 0) return {};
  const isOfTask = log.serviceId === undefined;
  const linesOf = (records: readonly LogRecord[]): string[] => records.map(({ line }) => line.toString());
  const { records, isLate } = await read(log, { sinceMs, tail: linesMax });
  const telling = tellingLine(linesOf(records), { isOfTask });
  if (isOfTask || (telling === undefined && repeated(records).length === 0)) return { telling, isLate };
  const before = await read(log, {
    sinceMs: Math.max(0, sinceMs - usual.periodMs),
    untilMs: sinceMs,
    tail: usual.linesMax,
  });
  const messages = new Set(before.records.map(messageOf));
  const unusual = before.isLate ? [] : records.filter((one) => !messages.has(messageOf(one)));
  const last = isDependency && messages.size === 0 ? undefined : linesOf(repeated(unusual)).at(-1);
  return {
    telling,
    isLate: before.isLate,
    fresh: tellingLine(linesOf(unusual), { isOfTask }) ?? (last && oneLine(textOf(last), lengthMax)),
  };
}

/**
 * The log lines of each entry that has some, by the entry's ID. The line of a dependency begins with that service's name. It never throws,
 * and says so if it has no line because the logs were not read in time.
 */
export async function readLogLines(
  context: Context,
  entries: readonly OpenProblem[],
  timeout: AbortSignal,
): Promise<Map<string, string[]>> {
  const read = logReader(context, timeout);
  const quotedIds = new Set(entries.flatMap(({ serviceIds }) => serviceIds));
  const linesOf = async ({ logSource = '', logScope, serviceIds, dependencyLogs }: OpenProblem): Promise<string[]> => {
    const serviceId = serviceIds.includes(logSource) ? logSource : undefined;
    const others = (dependencyLogs?.services ?? []).filter((one) => !quotedIds.has(one.serviceId));
    const [own, ...ofOthers] = await Promise.all([
      logScope && quote(read, { serviceId, scope: logScope }),
      ...others.map((one) => quote(read, one, { isDependency: true })),
    ]);
    const named = others.flatMap(({ serviceName }, at) => {
      const line = ofOthers[at]?.fresh;
      return line === undefined ? [] : `${serviceName} | ${line}`;
    });
    const first = own?.fresh ?? (named.length === 0 ? own?.telling : undefined);
    // An error passes from a dependency to its clients, so the last lines are closest to the cause.
    const lines = [first ?? [], named.slice(-dependencyLinesMax)].flat();
    return lines.length === 0 && [own, ...ofOthers].some((one) => one?.isLate) ? ['(not read in time)'] : lines;
  };
  const found = await Promise.all(entries.map(async (entry) => [entry.id, await linesOf(entry)] as const));
  return new Map(found.filter(([, lines]) => lines.length > 0));
}
