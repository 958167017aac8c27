import { optionsOf } from '../../../proto/model/index.ts';
import { policyModeLabel } from '../../../proto/model/network/policy-labels.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { historyMs } from '../../../proto/model/health/telemetry.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { note, print } from '../../base/io.ts';
import { localStackName } from '../../client/local-project.ts';
import { streamReports } from '../../client/telemetry.ts';
import type { Context } from '../../context.ts';
import { FlowGaps } from './flow-gaps.ts';
import { localTime, parseHistoryRange } from './history-time.ts';
import { suggestPolicies, type Suggestion } from './policy-suggestion.ts';
import { hasWorked, involves, RecordedTraffic } from './recorded-traffic.ts';

export interface SuggestFlags {
  readonly since?: string;
  readonly until?: string;
  readonly audit?: boolean;
}

/** Runs `network policy suggest`. Standard output receives only the Compose override, and nothing on failure. */
export async function suggest(context: Context, given: string | undefined, flags: SuggestFlags): Promise<void> {
  const { io } = context;
  const stack = given ?? (await localStackName(io, {}));
  const range = parseHistoryRange(flags, historyMs, context.io.clock.now());
  const control = await context.control();
  const all = (await control.list('SERVICE')).filter((one) => !one.removing && !optionsOf(one).oneOff);
  const services = all
    .filter(({ spec }) => stackOf(spec) === stack)
    .toSorted((a, b) => a.spec.name.localeCompare(b.spec.name));
  if (services.length === 0) throw new AppError('notFound', `no such stack: ${stack}; see \`tsctl stack ls\``);
  const [nodes, networks, tasks] = await Promise.all([
    control.list('NODE'),
    control.list('NETWORK'),
    control.list('TASK', { serviceIds: services.map(({ id }) => id) }),
  ]);
  const names = new Set(all.map(({ spec }) => spec.name));
  const own = new Set(services.map(({ spec }) => spec.name));
  const traffic = new RecordedTraffic(own, names);
  const gaps = new FlowGaps();
  // Ignore flows from before the stack's services were created, because they belong to a removed stack of the same name.
  const sinceMs = Math.max(range.sinceMs, Math.min(...services.map(({ createdAtMs }) => createdAtMs)));
  const untilMs = Math.min(range.untilMs || Infinity, io.clock.now());
  if (range.untilMs !== 0 && range.untilMs < sinceMs)
    throw new AppError('invalid', `--until is before stack ${stack} was deployed, at ${localTime(sinceMs)}`);
  for await (const { reports } of streamReports(control, 'flow', { ...range, sinceMs }))
    for (const report of reports) for (const collector of [gaps, traffic]) collector.add(report);
  for (const line of [...gaps.take(), ...gaps.finishStored(nodes, sinceMs, untilMs)]) note(io, `warning: ${line}`);
  const connections = traffic.list(new Map(all.map(({ spec }) => [spec.name, spec])));
  if (!connections.some((one) => involves(one, own) && hasWorked(one)))
    throw new AppError(
      'failedPrecondition',
      `no traffic of stack ${stack} was recorded since ${localTime(sinceMs)}; use the application, wait a few seconds and try again`,
    );
  const [startMs, endMs] = [Math.max(sinceMs, traffic.startMs), traffic.endMs];
  const known = new Set([...names, ...traffic.jobSources]);
  const suggestion = suggestPolicies({ stack, services, tasks, networks, known, connections, startMs, endMs });
  for (const line of suggestion.warnings) note(io, `warning: ${line}`);
  const period = `from ${localTime(startMs)} to ${localTime(endMs)}`;
  print(io, `# Allows the traffic of stack ${stack} that was recorded ${period}.`);
  for (const line of await overrideLines(stack, suggestion, flags.audit === true)) print(io, line);
  note(io, `The rules cover the traffic ${period}. Add what happens less often, such as weekly jobs.`);
}

/**
 * Renders the suggested rules as a Compose override. The labels are written as a mapping; Compose merges labels by key even if the base
 * file has a list.
 */
async function overrideLines(stack: string, { services }: Suggestion, isAudit: boolean): Promise<string[]> {
  const { stringify } = await import('yaml');
  const entries = services.map(({ spec, labels }) => {
    const key = spec.task.container.labels['com.docker.compose.service'] ?? spec.name.slice(stack.length + 1);
    const setsMode = isAudit || policyModeLabel in spec.labels;
    const mode = setsMode ? { [policyModeLabel]: isAudit ? 'audit' : 'enforce' } : {};
    return [key, { deploy: { labels: { ...labels, ...mode } } }] as const;
  });
  const options = { lineWidth: 0, defaultStringType: 'QUOTE_DOUBLE', defaultKeyType: 'PLAIN' } as const;
  return stringify({ services: Object.fromEntries(entries) }, options)
    .trimEnd()
    .split('\n');
}
