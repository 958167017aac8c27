/** Pure. Words why a task fails: the cause first, because tables truncate, and then the next command. */
import { optionsOf, type Task } from '../../proto/model/index.ts';
import type { HealthProbe } from '../runtime/container.ts';

/** The output ends up in the Raft log and in every manager's memory. */
const outputCharactersMax = 300;
/** As dash, ash and bash word it. `curl … || exit 1` hides the exit code. */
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
  const next = cannotRun(probe)
    ? `the health check cannot run, so fix the image or the check: ${changeCommand(task, '--health-cmd COMMAND')}`
    : logs;
  return `the container is unhealthy: ${summarizeProbe(probe)}; ${next}`;
}

/** The kernel killed a process of the task, not always the main one. `exit` says how that one ended. */
export function outOfMemoryCause(task: Task, exit: string): string {
  const { memoryBytes } = task.spec.limits;
  if (memoryBytes === 0) return `out of memory on its node; ${exit}; see what uses it with \`tsctl stats\``;
  const limit = Math.ceil(memoryBytes / bytesPerMebibyte);
  const command = changeCommand(task, `--limit-memory ${2 * limit}M`);
  return `out of memory (limit ${limit} MiB); ${exit}; raise the memory limit: ${command}`;
}

/** The next deploy would undo a `service update` of a stack's service. */
function changeCommand(task: Task, flags: string): string {
  return optionsOf(task).compose
    ? 'edit the project and run `tsctl stack deploy`'
    : `\`tsctl service update ${flags} ${task.serviceName}\``;
}
