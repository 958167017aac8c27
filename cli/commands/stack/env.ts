import { homedir } from 'node:os';
import { relative } from 'node:path/posix';
import { Command } from 'commander';
import type { StackVariables } from '../../../proto/gen/tallship/v1/StackVariables.ts';
import type { UpdateStackVariablesRequestInput } from '../../../proto/gen/tallship/v1/UpdateStackVariablesRequest.ts';
import { isVariableName } from '../../../proto/model/stacks/stack-variables.ts';
import { inStack } from '../../../proto/model/stacks/stack.ts';
import { filesWith, isStored, valueIn, variablesOfFile } from '../../../proto/model/stacks/stored-variables.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { interruptible } from '../../base/interruptible.ts';
import { note } from '../../base/io.ts';
import { posixPath } from '../../base/posix-path.ts';
import { readSecret } from '../../base/prompt.ts';
import { composeRequest, reported } from '../../client/compose-request.ts';
import { readInput, sourceReader } from '../../client/compose-sources.ts';
import { LoadContext } from '../../compose/context.ts';
import { readEnvFiles } from '../../compose/dotenv.ts';
import { lookupIn, type Variables } from '../../compose/interpolate.ts';
import { resolvePath } from '../../compose/paths.ts';
import { VariableLog, type ServiceFile } from '../../compose/variable-log.ts';
import type { Context } from '../../context.ts';
import { callOrRefuse } from '../../legacy/managers.ts';
import { printList, withListFlags, type ListFlags, type Listing } from '../../output/list.ts';
import { good } from '../../values/parsed.ts';
import { clusterVersionOf } from './legacy/version.ts';
import { attemptLoad } from './read-compose.ts';
import { hasProjectFlags, peekProject, resolveStack, withStackFlags, type StackFlags } from './select.ts';
import { envCommandFor, type EnvCommand } from './variable-sources.ts';

type EnvFlags = StackFlags & { readonly for?: string };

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
      verb('lock', 'Refuse deploys in which the shell or an env file overrides these stored variables')
        .argument('<name...>')
        .action((names: string[], flags: StackFlags) => changeLocks(context, 'lock', names, flags)),
    )
    .addCommand(
      verb('unlock', 'Let the shell and env files override these stored variables')
        .argument('<name...>')
        .action((names: string[], flags: StackFlags) => changeLocks(context, 'unlock', names, flags)),
    );
}

/** What a `stack env` command acts on. */
interface Target {
  readonly stack: string;
  /** The path in `--for`, relative to the project directory. */
  readonly envFile: string | undefined;
  readonly command: EnvCommand;
}

async function targetOf(context: Context, flags: EnvFlags): Promise<Target> {
  if (flags.for === '' || flags.for === '-') throw new AppError('invalid', '--for needs the path of an env file');
  const stack = await resolveStack(context, flags, undefined, { mayBeNew: true });
  const command = envCommandFor(() => (hasProjectFlags(flags) || flags.preview !== undefined ? ['-p', stack] : []));
  if (flags.for === undefined) return { stack, envFile: undefined, command };
  await requireFormat(context, '--for');
  const { cwd } = context.io;
  const directory = (await peekProject(context.io, flags))?.directory ?? posixPath(cwd, cwd);
  return {
    stack,
    envFile: relative(directory, resolvePath(directory, posixPath(flags.for, cwd), homeOf(context))),
    command,
  };
}

function homeOf({ io }: Context): string {
  return posixPath(io.env['HOME'] ?? homedir(), io.cwd);
}

/** Older managers would ignore the fields for env files and locks, and so report success for a change that they have not made. */
async function requireFormat(context: Context, feature: string): Promise<void> {
  if ((await clusterVersionOf(context)) < 5)
    throw new AppError('unsupported', `the managers are too old for ${feature}; upgrade all of them`);
}

async function fetchVariables(context: Context, stack: string, redacted: boolean): Promise<StackVariables> {
  return callOrRefuse(await context.control(), 'getStackVariables', { stack, redacted });
}

async function update(
  context: Context,
  { stack, envFile }: Target,
  change: UpdateStackVariablesRequestInput,
): Promise<void> {
  const request = { stack, ...(envFile !== undefined && { envFile }), ...change };
  await callOrRefuse(await context.control(), 'updateStackVariables', request);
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

async function importVariables(context: Context, given: string | undefined, flags: EnvFlags): Promise<void> {
  const { io } = context;
  const target = await targetOf(context, flags);
  const stored = await fetchVariables(context, target.stack, false);
  const project = await inspectProject(context, flags, stored, target);
  const cwd = posixPath(io.cwd, io.cwd);
  const absolute = (directory: string, path: string): string => resolvePath(directory, path, homeOf(context));
  const ownPath = target.envFile === undefined ? undefined : absolute(project.directory, target.envFile);
  const path = posixPath(given ?? ownPath ?? '.env', io.cwd);
  const input = path === '-' ? await readInput(io) : undefined;
  const source = input === undefined ? sourceReader(io.cwd) : () => good(input);
  const read = (outer: Variables, raw = false, isQuiet = false): Map<string, string> => {
    const log = new VariableLog(stored.variables);
    const reader = new LoadContext(source, log);
    const result = reader.run(() => {
      const found = readEnvFiles([{ path, raw }], lookupIn(outer), reader);
      // Reject unset variables, because an unquoted password with a dollar sign would otherwise be stored without its end.
      for (const [, at] of log.blanked)
        reader.problem(
          at,
          'this line uses a variable that is not set; put a value with a dollar sign in single quotes',
        );
      return { found };
    });
    return new Map([...reported(io, result, isQuiet).found].map(([name, { text }]) => [name, text]));
  };
  const set = ownPath === undefined ? read(io.env) : new Map<string, string>();
  for (const name of [...set.keys()].filter(isSetting)) {
    note(io, `warning: ${describeSetting(name)}`);
    set.delete(name);
  }
  const file = ownPath ?? (path === '-' || (await clusterVersionOf(context)) < 5 ? undefined : absolute(cwd, path));
  // Read the file's own variables as a deploy reads them, which is in the service's format and with the project's variables.
  const use = file === undefined ? undefined : project.serviceFiles.get(file);
  const own = read(use ? project.variables : io.env, use?.isRaw, ownPath === undefined);
  const values = ownPath === undefined ? set : own;
  if (values.size === 0) throw new AppError('invalid', `${path} sets no variable`);
  const imported =
    file === undefined ? undefined : { path: relative(project.directory, file), variables: Object.fromEntries(own) };
  await update(
    context,
    { ...target, envFile: undefined },
    { set: Object.fromEntries(set), ...(imported && { imported }) },
  );
  await reportStored(context, target, values, imported?.path);
  const dropped = Object.keys((imported && variablesOfFile(stored, imported.path)) ?? {}).filter(
    (name) => !own.has(name),
  );
  if (dropped.length > 0) note(io, `removed ${dropped.join(', ')} from the variables of ${imported?.path}`);
  const before = imported && variablesOfFile(stored, imported.path);
  const replaced = [...set].filter(
    ([name, value]) => ![undefined, value, valueIn(before, name)].includes(valueIn(stored.variables, name)),
  );
  if (use !== undefined && imported?.path !== '.env' && replaced.length > 0)
    note(
      io,
      `warning: this also replaced the whole stack's ${[...new Map(replaced).keys()].join(', ')}; with --for, an import changes only the file's variables`,
    );
}

interface ProjectFiles {
  readonly directory: string;
  readonly variables: Variables;
  readonly serviceFiles: ReadonlyMap<string, ServiceFile>;
}

/** Finds out how the local project uses its env files. Without a project, paths are relative to the working directory. */
async function inspectProject(
  { io }: Context,
  flags: StackFlags,
  stored: StackVariables,
  { command }: Target,
): Promise<ProjectFiles> {
  const local = await peekProject(io, flags);
  if (local === undefined) return { directory: posixPath(io.cwd, io.cwd), variables: io.env, serviceFiles: new Map() };
  const request = {
    ...(await composeRequest(io, { ...flags, profile: ['*'] }, undefined, true)),
    allowMissingData: true,
  };
  const fallbacks = { ...stored.inputs?.variables, ...stored.variables };
  const { log } = await interruptible(io, () => attemptLoad(request, stored, fallbacks, command));
  const variables = { ...local.variables, COMPOSE_PROJECT_NAME: local.stack };
  return { directory: local.directory, variables, serviceFiles: log.serviceFiles };
}

function isSetting(name: string): boolean {
  return name.startsWith('COMPOSE_');
}

function describeSetting(name: string): string {
  return `${name} cannot be stored, because it is needed before the stack is known; set it in every checkout, or use its flag`;
}

/** Says what was stored, and warns of the stored env files that keep another value. `imported` is the file that the values come from. */
async function reportStored(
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

type ShowFlags = EnvFlags & ListFlags & { readonly showValues?: boolean };

interface Row {
  readonly name: string;
  readonly value: string | undefined;
  readonly locked?: true;
  readonly envFiles?: readonly string[];
}

/** A column is left out if no row has a value in it. The env files need `-o wide`, unless a variable is stored for files alone. */
function listingOf(rows: readonly Row[], { variables }: StackVariables): Listing<Row> {
  const optional: Listing<Row>['columns'] = [
    { title: 'LOCKED', value: ({ locked }) => (locked ? 'yes' : '') },
    {
      title: 'ENV FILES',
      ...(rows.every(({ name }) => Object.hasOwn(variables, name)) && { wide: true }),
      value: ({ envFiles = [] }) => envFiles.join(', '),
    },
  ];
  return {
    id: ({ name }) => name,
    columns: [
      { title: 'NAME', value: ({ name }) => name },
      { title: 'VALUE', value: ({ value }) => value ?? '(hidden)' },
      ...optional.filter((column) => rows.some((row) => column.value(row, true) !== '')),
    ],
  };
}

async function listVariables(context: Context, { showValues = false, ...flags }: ShowFlags): Promise<void> {
  const { stack, envFile, command } = await targetOf(context, flags);
  const stored = await fetchVariables(context, stack, !showValues);
  if (showValues && stored.isRedacted)
    throw new AppError('forbidden', "permission denied: a read-only credential cannot read a stack's variables");
  const variables = envFile === undefined ? stored.variables : (variablesOfFile(stored, envFile) ?? {});
  const inFiles = envFile === undefined ? stored.envFiles.flatMap((file) => Object.keys(file.variables)) : [];
  const names = new Set([...Object.keys(variables), ...inFiles.filter((name) => !isSetting(name))]);
  const rows = [...names].toSorted().map((name): Row => {
    const envFiles = envFile === undefined ? filesWith(stored, name) : [];
    return {
      name,
      value: showValues ? valueIn(variables, name) : undefined,
      ...(stored.lockedVariables.includes(name) && { locked: true }),
      ...(envFiles.length > 0 && { envFiles }),
    };
  });
  await printList(context.io, listingOf(rows, stored), rows, { ...flags, ...(showValues && { trunc: false }) });
  for (const { path, variables: own } of showValues && envFile === undefined ? stored.envFiles : []) {
    if (Object.entries(own).some(([name, value]) => names.has(name) && valueIn(variables, name) !== value))
      note(context.io, `note: ${path} has values of its own; see ${command('ls', '--for', path, '--show-values')}`);
  }
}
