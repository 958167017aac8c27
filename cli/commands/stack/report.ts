import { Option, type Command } from 'commander';
import type { RouteStatus } from '../../../proto/gen/tallship/v1/RouteStatus.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { endingOf } from '../../converge/rollout-error.ts';
import { exitCodeOf, exitCodes } from '../../base/exit-codes.ts';
import { print } from '../../base/io.ts';
import type { PlannedChange } from '../../../proto/model/stacks/stack-changes.ts';
import type { BlockedFlow } from '../network/policy-preview.ts';
import { LookupError, type UnresolvedImage } from '../service/failed-lookup.ts';
import { requireAdmin } from '../shared/require-admin.ts';
import { isDown, urlOf } from '../shared/urls.ts';
import { LockedError, type VariableSource } from './variable-sources.ts';

/** What `--output json` prints. A command fills it in as it goes; deploy/docs/reference/deployments.md describes the fields. */
export interface Report {
  stack: string | null;
  outcome:
    | 'error'
    | 'interrupted'
    | 'unchanged'
    | 'changed'
    | 'submitted'
    | 'deployed'
    | 'failed'
    | 'rolled-back'
    | 'rollback-failed';
  exitCode: number;
  revision: number | null;
  restored: number | null;
  changes: readonly PlannedChange[];
  error: string | null;
  rollbackError: string | null;
  /** The last log lines of the task whose failure `error` describes. */
  log?: { service: string; lines: readonly string[] };
  preview?: { expiresAt?: string; user?: string; password?: string };
  variables?: readonly VariableSource[];
  warnings?: readonly string[];
  /** The leader's warnings about the plan, which a dry run has too. */
  planWarnings?: readonly string[];
  urls?: readonly string[];
  failingRoutes?: readonly { route: string; service: string; error: string }[];
  blockedFlows?: readonly BlockedFlow[];
  unresolvedImages?: readonly UnresolvedImage[];
}

export interface ValuesFlags {
  readonly showValues?: boolean;
}

export const showValuesOption = [
  '--show-values',
  'show the values of variables, commands, labels and options in the plan (admins only)',
] as const;

export interface ReportFlags extends ValuesFlags {
  readonly output?: 'text' | 'json';
}

export function withReportFlag(command: Command): Command {
  const description = 'output format; json prints one object with the outcome, also on failure';
  return command.addOption(new Option('-o, --output <format>', description).choices(['text', 'json']));
}

/** Runs a command. With `--output json`, the report is all that reaches standard output. */
export async function reporting(
  context: Context,
  stack: string | undefined,
  { output, showValues }: ReportFlags,
  action: (report: Report) => Promise<void>,
): Promise<void> {
  const { io } = context;
  const report: Report = {
    stack: stack ?? null,
    outcome: 'error',
    exitCode: 0,
    revision: null,
    restored: null,
    changes: [],
    error: null,
    rollbackError: null,
  };
  const run = async (): Promise<void> => {
    if (showValues) await requireAdmin(context, '--show-values', 'omit it to see which keys change');
    await action(report);
  };
  if (output !== 'json') return run();
  context.io = { ...io, stdout: io.stderr };
  try {
    await run();
    report.exitCode = context.exitCode;
  } catch (error) {
    report.error ??= toAppError(error).message;
    const ending = endingOf(error);
    const log = ending?.deploy === undefined ? ending?.log : ending.deploy.log;
    if (log !== undefined && log.lines.length > 0) report.log = { service: log.serviceName, lines: log.lines };
    if (error instanceof LookupError) report.unresolvedImages = error.images;
    if (error instanceof LockedError) {
      report.stack = error.stackName;
      report.variables = error.sources;
    }
    report.exitCode = io.signal.aborted ? exitCodes.interrupted : context.exitCode || exitCodeOf(toAppError(error));
    if (io.signal.aborted) report.outcome = 'interrupted';
    throw error;
  } finally {
    context.io = io;
    print(io, JSON.stringify(report, undefined, 2));
  }
}

export function addRoutes(report: Report, routes: readonly RouteStatus[]): void {
  if (routes.length > 0) report.urls = routes.map(urlOf);
  const down = routes.filter(isDown);
  if (down.length > 0)
    report.failingRoutes = down.map((one) => ({ route: formatRoute(one), service: one.service, error: one.error }));
}
