import type { OpenProblem } from '../../gen/tallship/v1/OpenProblem.ts';

/** The arguments of an entry's remedy, if it is of this kind. Managers before format version 6 send only the command's text. */
export function remedyArguments({ remedy, command }: OpenProblem, kind: string): readonly string[] | undefined {
  if (remedy !== undefined) return remedy.kind === kind ? remedy.args : undefined;
  const prefix = `tsctl ${kind} `;
  return `${command} `.startsWith(prefix) ? command.slice(prefix.length).split(' ').filter(Boolean) : undefined;
}
