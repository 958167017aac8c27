import { Command } from 'commander';
import { isVariableName } from '../../../../proto/model/stacks/stack-variables.ts';
import { filesWith, isStored } from '../../../../proto/model/stacks/stored-variables.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import { note } from '../../../base/io.ts';
import { readSecret } from '../../../base/prompt.ts';
import { lookupIn } from '../../../compose/interpolate.ts';
import type { Context } from '../../../context.ts';
import { withListFlags } from '../../../output/list.ts';
import { peekProject, withStackFlags, type StackFlags } from '../select.ts';
import { importVariables } from './import.ts';
import { listVariables, type ShowFlags } from './list.ts';
import {
  describeSetting,
  fetchVariables,
  isSetting,
  reportStored,
  requireFormat,
  targetOf,
  update,
  type EnvFlags,
  type Target,
} from './target.ts';

export function envCommand(context: Context): Command {
  const verb = (name: string, description: string): Command =>
    withStackFlags(new Command(name)).description(description);
  const fileVerb = (name: string, description: string): Command =>
    verb(name, description).option('--for <env-file>', 'only for this env_file, relative to the project directory');
  return new Command('env')
    .description("Manage a stack's variables, which deploys use where the shell and the env files have none")
    .addCommand(
      fileVerb('set', 'Store variables')
        .argument('<name=value...>', 'with a name alone, the value is read from a prompt or standard input')
        .action((pairs: string[], flags: EnvFlags) => setVariables(context, pairs, flags)),
    )
    .addCommand(
      fileVerb('unset', 'Remove stored variables')
        .alias('rm')
        .argument('<name...>')
        .action((names: string[], flags: EnvFlags) => unsetVariables(context, names, flags)),
    )
    .addCommand(
      withListFlags(fileVerb('ls', 'List stored variables').alias('list'))
        .option('--show-values', 'show the values too; needs an admin')
        .action((flags: ShowFlags) => listVariables(context, flags)),
    )
    .addCommand(
      fileVerb('import', 'Store the variables of an env file, and keep the others')
        .argument('[file]', 'env file, or - for standard input (default: the file of --for, or .env)')
        .action((path: string | undefined, flags: EnvFlags) => importVariables(context, path, flags)),
    )
    .addCommand(
      verb('lock', 'Refuse deploys and service updates that override these stored variables')
        .argument('<name...>')
        .action((names: string[], flags: StackFlags) => changeLocks(context, 'lock', names, flags)),
    )
    .addCommand(
      verb('unlock', 'Let deploys and service updates override these stored variables')
        .argument('<name...>')
        .action((names: string[], flags: StackFlags) => changeLocks(context, 'unlock', names, flags)),
    );
}

async function setVariables(context: Context, pairs: readonly string[], flags: EnvFlags): Promise<void> {
  const parts = pairs.map((pair) => pair.split(/=(.*)/s));
  // The message quotes no argument, because a misplaced one may be a password.
  if (parts.some(([name = '', value]) => !isVariableName(name) || (value === undefined && pairs.length > 1)))
    throw new AppError('invalid', 'expected NAME=VALUE, or a single NAME; to name the stack, use -p');
  const setting = parts.find(([name = '']) => isSetting(name) && flags.for === undefined);
  if (setting !== undefined) throw new AppError('invalid', describeSetting(setting[0] ?? ''));
  const target = await targetOf(context, flags);
  const set = new Map<string, string>();
  for (const [name = '', given] of parts) {
    const value = given ?? (await readSecret(context.io, `${name}: `));
    if (value === '' && given === undefined)
      throw new AppError('invalid', `no value was given for ${name}; to store an empty one, use ${name}=`);
    set.set(name, value);
  }
  await update(context, target, { set: Object.fromEntries(set) });
  await reportStored(context, target, set);
  const local = target.envFile === undefined ? await peekProject(context.io, flags) : undefined;
  for (const [name, value] of local !== undefined && (local.stack === target.stack || flags.preview !== undefined)
    ? set
    : []) {
    if ((lookupIn(local?.variables ?? {})(name) ?? value) !== value)
      note(context.io, `warning: the shell or .env sets ${name} here, which wins over the stored value`);
  }
}

function refuseUnknown(
  { stack, envFile, command }: Target,
  names: readonly string[],
  isKnown: (name: string) => boolean,
): void {
  const unknown = names.find((name) => !isKnown(name));
  if (unknown === undefined) return;
  const place = envFile === undefined ? '' : ` for ${envFile}`;
  throw new AppError(
    'notFound',
    `stack ${stack} has no variable ${unknown.split('=', 1).join('')}${place}; see ${command('ls')}`,
  );
}

async function unsetVariables(context: Context, names: readonly string[], flags: EnvFlags): Promise<void> {
  const target = await targetOf(context, flags);
  const { stack, envFile } = target;
  const stored = await fetchVariables(context, stack, true);
  const deployed = stored.inputs?.serviceFiles.find(({ path }) => path === envFile)?.names ?? [];
  refuseUnknown(target, names, (name) =>
    envFile === undefined
      ? isStored(stored, name)
      : filesWith(stored, name).includes(envFile) || deployed.includes(name),
  );
  await update(context, target, { unset: [...names] });
  note(
    context.io,
    `removed ${names.join(', ')} from the variables of ${envFile === undefined ? '' : `${envFile} in `}stack ${stack}`,
  );
  const locked = names.filter((name) => stored.lockedVariables.includes(name));
  if (locked.length === 0) return;
  // A name stays locked while a value is stored for it in another place.
  const { lockedVariables } = await fetchVariables(context, stack, true);
  for (const name of locked.filter((one) => !lockedVariables.includes(one)))
    note(context.io, `warning: the lock of ${name} was removed too, so the shell and env files can set it`);
}

async function changeLocks(
  context: Context,
  action: 'lock' | 'unlock',
  names: readonly string[],
  flags: StackFlags,
): Promise<void> {
  const target = await targetOf(context, flags);
  await requireFormat(context, 'locked variables');
  const stored = await fetchVariables(context, target.stack, true);
  refuseUnknown(target, names, (name) => isStored(stored, name));
  await update(context, target, { [action]: [...names] });
  note(context.io, `${action}ed ${names.join(', ')} in stack ${target.stack}`);
}
