import { homedir } from 'node:os';
import { relative } from 'node:path/posix';
import { withoutNewerFields } from '../../../../proto/gate/marks.ts';
import type { StackVariables } from '../../../../proto/gen/tallship/v1/StackVariables.ts';
import type { UpdateStackVariablesRequestInput } from '../../../../proto/gen/tallship/v1/UpdateStackVariablesRequest.ts';
import { inStack } from '../../../../proto/model/stacks/stack.ts';
import { valueIn } from '../../../../proto/model/stacks/stored-variables.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import { note } from '../../../base/io.ts';
import { posixPath } from '../../../base/posix-path.ts';
import { resolvePath } from '../../../compose/paths.ts';
import type { Context } from '../../../context.ts';
import { callOrRefuse } from '../../../legacy/managers.ts';
import { clusterVersionOf } from '../../shared/cluster-version.ts';
import { hasProjectFlags, peekProject, resolveStack, type StackFlags } from '../select.ts';
import { envCommandFor, type EnvCommand } from '../variable-sources.ts';

export type EnvFlags = StackFlags & { readonly for?: string };

/** What a `stack env` command acts on. */
export interface Target {
  readonly stack: string;
  /** The path in `--for`, relative to the project directory. */
  readonly envFile: string | undefined;
  readonly command: EnvCommand;
  /** Whether `--preview` has named the stack. */
  readonly isPreview: boolean;
}

export async function targetOf(context: Context, flags: EnvFlags): Promise<Target> {
  if (flags.for === '' || flags.for === '-') throw new AppError('invalid', '--for needs the path of an env file');
  const stack = await resolveStack(context, flags, undefined, { mayBeNew: true });
  const command = envCommandFor(() => (hasProjectFlags(flags) || flags.preview !== undefined ? ['-p', stack] : []));
  const isPreview = flags.preview !== undefined;
  if (flags.for === undefined) return { stack, envFile: undefined, command, isPreview };
  await requireFormat(context, '--for');
  const { cwd } = context.io;
  const directory = (await peekProject(context.io, flags))?.directory ?? posixPath(cwd, cwd);
  return {
    stack,
    envFile: relative(directory, resolvePath(directory, posixPath(flags.for, cwd), homeOf(context))),
    command,
    isPreview,
  };
}

export function homeOf({ io }: Context): string {
  return posixPath(io.env['HOME'] ?? homedir(), io.cwd);
}

/** Older managers would ignore the fields for env files and locks, and so report success for a change that they have not made. */
export async function requireFormat(context: Context, feature: string): Promise<void> {
  if ((await clusterVersionOf(context)) < 5)
    throw new AppError('unsupported', `the managers are too old for ${feature}; upgrade all of them`);
}

export async function fetchVariables(context: Context, stack: string, redacted: boolean): Promise<StackVariables> {
  return callOrRefuse(await context.control(), 'getStackVariables', { stack, redacted });
}

export async function update(
  context: Context,
  { stack, envFile, isPreview }: Target,
  change: UpdateStackVariablesRequestInput,
): Promise<void> {
  // A cluster that cannot store the expiry yet keeps the variables until they are unset.
  const preview =
    isPreview && withoutNewerFields('UpdateStackVariablesRequest', { isPreview }, await clusterVersionOf(context));
  const request = { stack, ...(envFile !== undefined && { envFile }), ...preview, ...change };
  await callOrRefuse(await context.control(), 'updateStackVariables', request);
}

export function isSetting(name: string): boolean {
  return name.startsWith('COMPOSE_');
}

export function describeSetting(name: string): string {
  return `${name} cannot be stored, because it is needed before the stack is known; set it in every checkout, or use its flag`;
}

/** Says what was stored, and warns of the stored env files that keep another value. `imported` is the file that the values come from. */
export async function reportStored(
  context: Context,
  { stack, envFile, command }: Target,
  set: ReadonlyMap<string, string>,
  imported?: string,
): Promise<void> {
  const isNew = (await (await context.control()).list('SERVICE', inStack(stack))).length === 0;
  const deploy = isNew ? `first deploy of stack ${stack}, which has no services yet` : `next deploy of stack ${stack}`;
  note(
    context.io,
    `stored ${[...set.keys()].join(', ')}${envFile === undefined ? '' : ` of ${envFile}`} for the ${deploy}`,
  );
  if (
    envFile !== undefined ||
    (await fetchVariables(context, stack, true)).envFiles.every(({ path }) => path === imported)
  )
    return;
  const { envFiles } = await fetchVariables(context, stack, false);
  for (const { path, variables } of envFiles.filter((file) => file.path !== imported)) {
    for (const [name, value] of set) {
      if ((valueIn(variables, name) ?? value) !== value)
        note(
          context.io,
          `warning: the stored ${path} keeps its own value of ${name}; to change it, run ${command('set', '--for', path, name)}`,
        );
    }
  }
}
