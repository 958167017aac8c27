/** Pure functions that find the fault of a task that is unhealthy or has run out of memory. */
import { describeFault, type Fault } from '../../proto/model/health/faults/fault.ts';
import type { Task } from '../../proto/model/index.ts';
import type { HealthProbe } from '../runtime/container.ts';

/** How much of a health check's output is kept. It is limited, because it ends up in the Raft log and in every manager's memory. */
const outputCharactersMax = 300;
/** Matches "command not found" as dash, ash and bash print it. The text is needed, because `curl … || exit 1` hides the exit code. */
const shellNotFound = /(?:^|\n)\S*sh: (?:(?:line )?\d+: )?\S+: (?:command )?not found$/;
/** Matches the runtime's own timeout, and that of a client such as curl, which may exit with any code. */
const timedOut = /exceeded timeout|timed out/;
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

export function unhealthyFault(task: Task, probe: HealthProbe | undefined, isOutOfMemory = false): Fault {
  if (probe === undefined) return { kind: 'check-fails', params: { output: '' } };
  const params = { output: summarizeProbe(probe) };
  // More memory would not make such a check pass.
  if (cannotRun(probe)) return { kind: 'check-cannot-run', params };
  const fails = { kind: 'check-fails', params } as const;
  if (isOutOfMemory) return outOfMemoryFault(task, `a child process was killed, and ${describeFault(fails)}`);
  return timedOut.test(params.output) ? { kind: 'check-timeout', params } : fails;
}

/** `effect` describes what happened to the container. */
export function outOfMemoryFault(task: Task, effect: string): Fault {
  const limitMib = String(Math.ceil(task.spec.limits.memoryBytes / bytesPerMebibyte));
  return { kind: 'out-of-memory', params: { limitMib, effect } };
}
