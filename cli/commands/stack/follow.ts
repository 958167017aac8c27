import { newId } from '../../../proto/base/id.ts';
import { tsctl } from '../../../proto/base/text/command-line.ts';
import type { DeploymentError } from '../../../proto/gen/tallship/v1/DeploymentError.ts';
import type { DeploymentStatus } from '../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { SubmitDeploymentRequestInput } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import {
  describeOutcome,
  isFailedRollback,
  isRollback,
  isUndone,
  kindOf,
  outcomeOf,
  phaseOf,
} from '../../../proto/model/stacks/deployment.ts';
import { hideValues } from '../../../proto/model/stacks/hidden-values.ts';
import type { PlannedChange } from '../../../proto/model/stacks/stack-changes.ts';
import { AppError, errorCodes, toAppError, type ErrorCode } from '../../../proto/rpc/error.ts';
import { exitCodes } from '../../base/exit-codes.ts';
import { note, printMessage, type Io } from '../../base/io.ts';
import { reopening } from '../../client/watch-live.ts';
import type { Context } from '../../context.ts';
import { fetchTaskLog, RolloutError, type Ending, type TaskLog } from '../../converge/rollout-error.ts';
import { ServiceLines } from '../../output/service-lines.ts';
import { legacyNextSteps } from './legacy/next-steps.ts';
import type { Report } from './report.ts';

export interface FollowFlags {
  readonly detach?: boolean;
  readonly quiet?: boolean;
  /** Whether the stack has been changed since the deployment failed. No rollback is suggested then, because it would undo that change. */
  readonly isOutdated?: boolean;
  /** The warnings that the command has already printed. */
  readonly shownWarnings?: readonly string[];
}

/** Hands a deploy or a rollback to the leader. The request ID makes a retry after a lost response harmless. */
export async function submit(context: Context, request: SubmitDeploymentRequestInput): Promise<DeploymentStatus> {
  const identified = { ...request, requestId: newId() };
  return (await context.control()).call((api, options) => api.submitDeployment(identified, options));
}

/** Throws `notFound` if the stack has had no deployment. */
export function latestDeployment(context: Context, stack: string): Promise<DeploymentStatus> {
  return getDeployment(context, stack, 0);
}

/** The present status of a deployment. The number 0 selects the latest one. */
export async function getDeployment(context: Context, stack: string, number: number): Promise<DeploymentStatus> {
  return (await context.control()).call(async (api, options) => {
    for await (const first of api.watchDeployment({ stack, number }, options)) return first;
    throw new AppError('unavailable', 'the manager closed the connection');
  });
}

/**
 * Shows a deployment until it has ended, fills in the report, and throws unless it succeeded. With `detach`, it returns as soon as the
 * deployment first waits for tasks.
 */
export async function followDeployment(
  context: Context,
  first: DeploymentStatus,
  flags: FollowFlags,
  report: Report,
): Promise<void> {
  const control = await context.control();
  const { stack, number } = first;
  using display = new Display(context, flags);
  let status = first;
  const isOver = (): boolean => status.state !== 'DEPLOYMENT_RUNNING' || (flags.detach === true && status.waiting);
  const see = async (next: DeploymentStatus): Promise<void> => {
    status = flags.detach && next !== first ? withoutTaskFailure(next) : next;
    fillReport(report, status);
    await display.show(status);
  };
  await see(first);
  const isRemoval = kindOf({ status }) === 'KIND_REMOVAL';
  const attach = isRemoval ? '`tsctl stack ls`' : `\`tsctl stack wait ${stack}\``;
  const what = isRemoval ? 'removal' : 'deployment';
  try {
    const { signal } = context.io;
    const watch = reopening(control, () => control.api.watchDeployment({ stack, number }, { signal }), signal);
    if (!isOver()) {
      for await (const next of watch) {
        await see(next);
        if (isOver()) break;
      }
    }
  } catch (error) {
    const { code, message } = toAppError(error);
    if (isRollback({ status })) context.exitCode = exitCodes.rollbackFailed;
    const lost = `${message}; the ${what} may still be running, see ${attach}`;
    const { deploy } = display;
    throw deploy === undefined ? new AppError(code, lost, error) : new RolloutError(code, lost, { deploy }, error);
  }
  if (!isOver()) throw new AppError('cancelled', `interrupted; the ${what} continues, follow it with ${attach}`);
  if (status.state === 'DEPLOYMENT_RUNNING' && !flags.quiet)
    note(context.io, `the remaining steps continue in the cluster; follow them with ${attach}`);
  conclude(context, status, flags, report, display);
}

/**
 * Turns the failure of a task into a warning, for a client that does not wait for tasks. Such a client sees one only if the failure
 * directly follows a step that it does wait for, such as a checkpoint, and its exit code must not depend on that.
 */
function withoutTaskFailure(status: DeploymentStatus): DeploymentStatus {
  const { error, outcome: _outcome, ...rest } = status;
  if (error === undefined || error.taskId === '' || isRollback({ status })) return status;
  return {
    ...rest,
    warnings: [...status.warnings, `the deploy was submitted, and has failed since: ${error.message}`],
  };
}

/** Copies a deployment's status into the report, with the outcome that applies if the command ends at this point. */
function fillReport(report: Report, { revision, error, rollback, changes, warnings }: DeploymentStatus): void {
  if (warnings.length > 0) report.warnings = warnings;
  report.outcome = rollback === undefined ? 'failed' : 'rollback-failed';
  report.revision = revision || null;
  report.restored = rollback?.restored ? rollback.revision : null;
  report.error = error?.message ?? null;
  report.rollbackError = (error && rollback?.error?.message) ?? null;
  // Keep the changes from a deploy's own plan, which, unlike the leader's, also covers project files.
  if (report.changes.length > 0) return;
  // Hide the values in the differences, because an earlier release stored them in the deployment.
  report.changes = changes.map(
    ({ kind, name, action, differences }) =>
      ({ kind, name, action, differences: differences.map(hideValues) }) as PlannedChange,
  );
}

function conclude(
  context: Context,
  status: DeploymentStatus,
  { detach = false, isOutdated = false }: FollowFlags,
  report: Report,
  { deploy, rollbackLog }: Display,
): void {
  const deployment = { status };
  const outcome = outcomeOf(deployment);
  if (outcome === undefined) {
    const deployed = status.changes.length > 0 ? 'deployed' : 'unchanged';
    report.outcome = detach ? 'submitted' : isRollback(deployment) ? 'rolled-back' : deployed;
    return;
  }
  const { message } = describeOutcome(deployment);
  const code = Object.hasOwn(errorCodes, outcome.code) ? (outcome.code as ErrorCode) : 'internal';
  const steps = status.nextSteps?.lines ?? legacyNextSteps(status, { isOutdated });
  const next = [statusAdvice(status.stack), ...steps].join('\n');
  if (isUndone(deployment)) {
    report.outcome = 'rolled-back';
    context.exitCode = exitCodes.rolledBack;
    throw new RolloutError('failedPrecondition', message, { deploy, next });
  }
  if (isFailedRollback(deployment)) {
    context.exitCode = exitCodes.rollbackFailed;
    throw new RolloutError(code, message, { log: rollbackLog, deploy, next });
  }
  const hasState = outcome.taskId !== '' || phaseOf(deployment) === 'PHASE_INTERRUPTED';
  throw new RolloutError(code, message, { log: deploy?.log, next: steps.join('\n') || (hasState ? next : undefined) });
}

/** The next step after a failure that no single command undoes. */
export function statusAdvice(stack: string): string {
  return `for the state of each service and the next step, run: ${tsctl('stack', 'status', stack)}`;
}

function addsService({ changes }: DeploymentStatus, service: string): boolean {
  return changes.some(({ kind, action, name }) => kind === 'service' && action === 'create' && name === service);
}

/** Prints what is new in each status, and keeps the logs of failed tasks for the end. */
class Display implements Disposable {
  readonly #context: Context;
  readonly #io: Io;
  readonly #isQuiet: boolean;
  readonly #shown = new Set<string>();
  readonly #lines: ServiceLines;
  /** The failure of the deploy, once it has failed. */
  deploy: Ending['deploy'];
  rollbackLog: TaskLog | undefined;

  constructor(context: Context, { quiet = false, detach = false, shownWarnings = [] }: FollowFlags) {
    for (const warning of shownWarnings) this.#shown.add(`warning ${warning}`);
    this.#context = context;
    this.#io = context.io;
    this.#isQuiet = quiet || detach;
    this.#lines = new ServiceLines(context.io);
  }

  async show(status: DeploymentStatus): Promise<void> {
    const { stack, error, rollback, progress, warnings, results } = status;
    for (const line of results) if (this.#isNew(`result ${line}`)) printMessage(this.#io, line);
    if (rollback === undefined) this.#showProgress(status);
    if (error !== undefined && this.#isNew('error')) {
      this.deploy = { message: error.message, log: await this.#fetchLog(error) };
      if (rollback !== undefined) note(this.#io, `the deploy failed: ${error.message}`);
    }
    if (rollback?.restored && this.#isNew('restored')) {
      if (this.deploy?.log !== undefined && addsService(status, this.deploy.log.serviceName))
        this.deploy = { ...this.deploy, log: { ...this.deploy.log, isRemoved: true } };
      this.#lines.restartLog();
      printMessage(this.#io, `stack ${stack}: rolling back to revision ${rollback.revision}`);
      for (const line of rollback.plan) printMessage(this.#io, hideValues(line));
    }
    for (const warning of [...warnings, ...progress.map((one) => one.warning)]) {
      if (warning !== '' && this.#isNew(`warning ${warning}`)) note(this.#io, `warning: ${warning}`);
    }
    if (rollback !== undefined) this.#showProgress(status);
    if (rollback?.error !== undefined) this.rollbackLog = await this.#fetchLog(rollback.error);
  }

  #showProgress({ stack, progress }: DeploymentStatus): void {
    if (!this.#isQuiet)
      this.#lines.show(progress.map((one) => ({ ...one, isStep: !one.name.startsWith(`${stack}_`) })));
  }

  [Symbol.dispose](): void {
    this.#lines[Symbol.dispose]();
  }

  async #fetchLog({ taskId, serviceName }: DeploymentError): Promise<TaskLog | undefined> {
    if (taskId === '') return undefined;
    return fetchTaskLog(this.#io, await this.#context.control(), { id: taskId, serviceName });
  }

  #isNew(key: string): boolean {
    if (this.#shown.has(key)) return false;
    this.#shown.add(key);
    return true;
  }
}
