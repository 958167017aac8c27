import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { note } from '../../base/io.ts';
import type { Context } from '../../context.ts';

const timeoutMs = 5000;

/**
 * Lists the cluster's open problems for a command that can succeed without them. It asks once and never throws. With older managers, the
 * list is empty.
 */
export async function problemsIfKnown(
  context: Context,
  stack = '',
  onNote?: (text: string) => void,
): Promise<OpenProblem[]> {
  try {
    const control = await context.control();
    const options = { signal: control.signal, timeoutMs };
    const { problems, notes } = await control.service('Notifications').listProblems({ stack }, options);
    if (onNote !== undefined) for (const text of notes) onNote(text);
    return problems;
  } catch (error) {
    const { code, message } = toAppError(error);
    if (code !== 'unsupported') note(context.io, `note: problems were not checked: ${message}; see \`tsctl status\``);
    return [];
  }
}

export function warnOfProblems({ io }: Context, problems: readonly OpenProblem[]): void {
  for (const { title, cause, command, wait } of problems)
    note(io, `warning: ${title}: ${cause}; ${wait === undefined ? `run \`${command}\`` : `wait: ${wait}`}`);
}
