import { basename } from 'node:path';
import { stackLabel } from '../../../proto/model/stack.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { note } from '../../base/io.ts';
import type { Control } from '../../client/control.ts';
import type { LoadedCompose } from '../../compose/load.ts';
import { normalizeName } from '../../compose/resolve.ts';
import { childOf } from '../../compose/tree.ts';
import type { Context } from '../../context.ts';

/**
 * Refuses to create a stack under `COMPOSE_PROJECT_NAME` while the project runs under its default name. Earlier versions ignored that
 * variable, so the same command would otherwise start a second copy on empty volumes.
 */
export async function checkImplicitName(control: Control, { project, file, directory }: LoadedCompose): Promise<void> {
  const written = file.entries.get('name')?.value;
  const defaultName = normalizeName(written?.kind === 'scalar' ? written.text : basename(directory));
  const exists = async (stack: string): Promise<boolean> =>
    (await control.list('SERVICE', { labels: [`${stackLabel}=${stack}`] })).length > 0;
  if (defaultName === project.name || (await exists(project.name)) || !(await exists(defaultName))) return;
  throw new AppError(
    'failedPrecondition',
    `COMPOSE_PROJECT_NAME names a new stack "${project.name}", but this project's default stack "${defaultName}" exists; ` +
      `pass "${defaultName}" as the argument to update it, or "${project.name}" to create a stack with empty volumes`,
  );
}

/** In Compose, `up web` names a service. Here the argument has always named the stack. */
export async function warnOfServiceName(context: Context, { project: { name }, file }: LoadedCompose): Promise<void> {
  if (childOf(childOf(file, 'services'), name) === undefined) return;
  if ((await (await context.control()).list('SERVICE', { labels: [`${stackLabel}=${name}`] })).length > 0) return;
  note(context.io, `note: this creates a stack named ${name}; to deploy only that service, use --service ${name}`);
}
