import { timeoutSignal } from '../../proto/base/clock.ts';
import { tsctl } from '../../proto/base/text/command-line.ts';
import type { Task } from '../../proto/model/index.ts';
import { describeDeployCause } from '../../proto/model/stacks/deployment.ts';
import { AppError, toAppError, type ErrorCode } from '../../proto/rpc/error.ts';
import { note, noteUnwrapped, type Io } from '../base/io.ts';
import type { Control } from '../client/control.ts';

/** The last log lines of a failed task, which usually explain the failure. */
export interface TaskLog {
  readonly serviceName: string;
  readonly lines: readonly string[];
  /** Why the lines could not be fetched. */
  readonly failure?: string;
  /** Whether a rollback removes the service, after which no command shows its log. */
  readonly isRemoved?: boolean;
}

/** What a command prints below the error message of a failed deploy or update. */
export interface Ending {
  /** The log of the task whose failure the message describes. */
  readonly log?: TaskLog | undefined;
  /** Why the deploy failed, if the message describes the rollback that followed. */
  readonly deploy?: { readonly message: string; readonly log: TaskLog | undefined } | undefined;
  /** The ways to repair the task whose failure the message describes. */
  readonly repairs?: readonly string[];
  /** A sentence that ends with the command to run next. */
  readonly next?: string | undefined;
}

/** The failure of a deploy, an update or a rollback. Its ending is kept apart from the message, because JSON reports and revisions store that. */
export class RolloutError extends AppError {
  readonly ending: Ending;

  constructor(code: ErrorCode, message: string, ending: Ending, cause?: unknown) {
    super(code, message, cause);
    this.ending = ending;
  }
}

/** The ending of an error or of its nearest cause that has one. */
export function endingOf(error: unknown): Ending | undefined {
  if (error instanceof RolloutError) return error.ending;
  return error instanceof Error ? endingOf(error.cause) : undefined;
}

/** A copy of an error with additions to its ending. */
export function withEnding(error: unknown, ending: Ending): RolloutError {
  const { code, message } = toAppError(error);
  return new RolloutError(code, message, { ...endingOf(error), ...ending }, error);
}

export function printEnding(io: Io, { log, deploy, repairs = [], next }: Ending): void {
  printLog(io, log);
  if (deploy !== undefined) note(io, describeDeployCause(deploy.message));
  printLog(io, deploy?.log);
  for (const repair of repairs) note(io, repair);
  if (next !== undefined) note(io, next);
}

function printLog(io: Io, log: TaskLog | undefined): void {
  if (log === undefined) return;
  const { serviceName, lines, failure, isRemoved } = log;
  if (lines.length > 0) note(io, `last log lines of ${serviceName}:`);
  for (const line of lines) noteUnwrapped(io, `  ${line}`);
  if (failure === undefined) return;
  const advice = isRemoved ? '' : `; to see it, run: ${tsctl('service', 'logs', '--tail', '50', serviceName)}`;
  note(io, `could not fetch the log of ${serviceName}: ${failure}${advice}`);
}

const lastLinesMax = 10;
const logsMsMax = 10_000;
const firstLineMsMax = 1500;

/** Fetches a task's last log lines. Call it as soon as the task has failed, because a rollback may remove the task. Never throws. */
export async function fetchTaskLog(
  io: Io,
  control: Control,
  { id, serviceName }: Pick<Task, 'id' | 'serviceName'>,
): Promise<TaskLog> {
  const signal = AbortSignal.any([io.signal, timeoutSignal(io.clock, logsMsMax)]);
  const lines: string[] = [];
  const read = async (): Promise<void> => {
    for await (const { line } of control.api.logs({ taskIds: [id], tail: lastLinesMax }, { signal }))
      lines.push(line.toString());
  };
  try {
    await read();
    if (lines.length === 0 && (await getsFirstLine(control, id, signal))) await read();
  } catch (error) {
    const failure = signal.aborted ? `no answer within ${logsMsMax / 1000} seconds` : toAppError(error).message;
    if (!io.signal.aborted) return { serviceName, lines, failure };
  }
  return { serviceName, lines };
}

/** Waits briefly for a task's first log line. A task that exits at once can be reported as failed before its node has sent the log. */
async function getsFirstLine(control: Control, id: string, cancelled: AbortSignal): Promise<boolean> {
  const late = timeoutSignal(control.clock, firstLineMsMax);
  const signal = AbortSignal.any([cancelled, late]);
  try {
    for await (const _ of control.api.logs({ taskIds: [id], tail: 1, follow: true }, { signal })) return true;
  } catch (error) {
    if (!late.aborted) throw error;
  }
  return false;
}
