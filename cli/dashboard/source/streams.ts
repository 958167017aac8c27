import { stripVTControlCharacters } from 'node:util';
import type { LogsRequestInput } from '../../../proto/gen/tallship/v1/LogsRequest.ts';
import type { NodeReport, ReportKind } from '../../../proto/model/telemetry.ts';
import type { Control } from '../../client/control.ts';
import { shorten, shortId } from '../../output/units.ts';
import type { LogLine } from '../api.ts';

const logLinesMax = 200;
const logLineLengthMax = 2000;

interface Window {
  readonly endMs: number;
  readonly spanMs: number;
  readonly follow: boolean;
}

/**
 * Yields a function that returns the reports of the last `spanMs`, oldest first. A node's reports expire by its own clock, or when
 * it has sent nothing for that long. Unlike `streamReports` this does not retry, so that the page can say what is wrong.
 */
export async function* recentReports(
  control: Control,
  kind: ReportKind,
  { endMs, spanMs, follow }: Window,
  signal: AbortSignal,
): AsyncGenerator<() => NodeReport[]> {
  const nodes = new Map<string, { reports: NodeReport[]; heardMs: number }>();
  const read = kind === 'flow' ? control.telemetry.readFlows : control.telemetry.readStats;
  for await (const batch of read({ sinceMs: endMs - spanMs, untilMs: follow ? 0 : endMs, follow }, { signal })) {
    for (const report of batch.reports) {
      const all = [...(nodes.get(report.nodeId)?.reports ?? []), report].sort((a, b) => a.endMs - b.endMs);
      const expiredMs = follow ? (all.at(-1)?.endMs ?? 0) - spanMs : 0;
      nodes.set(report.nodeId, { reports: all.filter((one) => one.endMs > expiredMs), heardMs: Date.now() });
    }
    if (batch.caughtUp)
      yield () => [...nodes.values()].flatMap(({ reports, heardMs }) => (Date.now() - heardMs < spanMs ? reports : []));
  }
}

/** Yields a list of the newest lines, which is updated in place until the stream ends. */
export async function* recentLogs(
  control: Control,
  request: LogsRequestInput,
  signal: AbortSignal,
): AsyncGenerator<LogLine[]> {
  const lines: LogLine[] = [];
  yield lines;
  for await (const { atMs, slot, taskId, line } of control.api.logs({ ...request, tail: logLinesMax }, { signal })) {
    const text = stripVTControlCharacters(shorten(Buffer.from(line).toString(), logLineLengthMax));
    const index = lines.findLastIndex((other) => other.atMs <= atMs) + 1;
    lines.splice(index, 0, { atMs, task: slot ? `#${slot}` : shortId(taskId), text });
    if (lines.length > logLinesMax) lines.shift();
  }
}
