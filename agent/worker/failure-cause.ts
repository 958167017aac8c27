/**
 * Pure functions that explain why a task failed. Each message gives the cause first, because tables truncate it, and then the command to
 * run next.
 */
import { optionsOf, type Task } from '../../proto/model/index.ts';
import { isCheckTimeout } from '../../proto/model/legacy/error-kinds.ts';
import type { HealthProbe } from '../runtime/container.ts';

/** How much of a health check's output is kept. It is limited, because it ends up in the Raft log and in every manager's memory. */
const outputCharactersMax = 300;
/** Matches "command not found" as dash, ash and bash print it. The text is needed, because `curl … || exit 1` hides the exit code. */
const shellNotFound = /(?:^|\n)\S*sh: (?:(?:line )?\d+: )?\S+: (?:command )?not found$/;
const bytesPerMebibyte = 2 ** 20;

/** Whether the check's program is missing or not executable. */
export function cannotRun({ exitCode, output }: HealthProbe): boolean {
  return (
    exitCode === 127 || (exitCode === 126 && /denied|directory/i.test(output)) || shellNotFound.test(output.trim())
  );
}

/** The end of the output, where programs put their error, as one line without control characters. */
export function summarizeProbe({ exitCode, output }: HealthProbe): string {
  const line = output
    .replaceAll(/\p{Cc}\[[\d;]*m/gu, '')
    .replaceAll(/[\s\p{Cc}\p{Cf}]+/gu, ' ')
    .trim();
  if (line === '') return `the check exited with code ${exitCode} and no output`;
  return line.length > outputCharactersMax ? `…${line.slice(-outputCharactersMax).toWellFormed()}` : line;
}

export function unhealthyCause(task: Task, probe: HealthProbe | undefined, isOutOfMemory = false): string {
  const logs = `see \`tsctl service logs ${task.serviceName}\``;
  if (probe === undefined) return `the container is unhealthy; ${logs}`;
  if (isOutOfMemory)
    return outOfMemoryCause(
      task,
      `a child process was killed, and the container is unhealthy: ${summarizeProbe(probe)}`,
    );
  const error = `the container is unhealthy: ${summarizeProbe(probe)}`;
  if (cannotRun(probe))
    return `${error}; the health check cannot run, so fix the image or the check: ${changeCommand(task, '--health-cmd COMMAND')}`;
  // An application that hangs seldom logs anything.
  return isCheckTimeout({ error })
    ? `${error}; the application hangs, waits for another service, or is too slow for the check's timeout`
    : `${error}; ${logs}`;
}

/**
 * The message for a task in which the OOM killer ended a process, which need not be the main one. `exit` describes what happened to the
 * container.
 */
export function outOfMemoryCause(task: Task, exit: string): string {
  const { memoryBytes } = task.spec.limits;
  if (memoryBytes === 0) return `out of memory on its node; ${exit}; see what uses it with \`tsctl stats\``;
  const limit = Math.ceil(memoryBytes / bytesPerMebibyte);
  const command = changeCommand(task, `--limit-memory ${2 * limit}M`);
  return `out of memory (limit ${limit} MiB); ${exit}; raise the memory limit: ${command}`;
}

/**
 * Tells the user how to change a service's setting. A stack's service is changed in its project, because the next deploy would undo a
 * `service update`.
 */
function changeCommand(task: Task, flags: string): string {
  return optionsOf(task).compose
    ? 'edit the project and run `tsctl stack deploy`'
    : `\`tsctl service update ${flags} ${task.serviceName}\``;
}
