import type { Command } from 'commander';
import type { DeployInputs } from '../../../proto/gen/tallship/v1/DeployInputs.ts';
import type { StackVariables } from '../../../proto/gen/tallship/v1/StackVariables.ts';
import { isEqual } from '../../../proto/model/index.ts';
import { previewStackOf } from '../../../proto/model/stacks/preview-names.ts';
import { placeholderOf } from '../../../proto/model/stacks/stack-variables.ts';
import { noInputs, overlaidByPreview } from '../../../proto/model/stacks/stored-variables.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { interruptible } from '../../base/interruptible.ts';
import { note } from '../../base/io.ts';
import { composeRequest, reported, type ComposeFlags, type FileRequest } from '../../client/compose-request.ts';
import { LoadContext } from '../../compose/context.ts';
import { loadCompose, type ComposeResult, type LoadedCompose } from '../../compose/load.ts';
import type { Project } from '../../compose/project.ts';
import { outlineProject } from '../../compose/resolve.ts';
import { formatPosition } from '../../compose/tree.ts';
import { localAdvice, VariableLog } from '../../compose/variable-log.ts';
import type { Context } from '../../context.ts';
import { callIfSupported } from '../../legacy/managers.ts';
import { repeated } from '../shared/repeated-option.ts';
import type { Blanks, UnrecordedFile } from './deploy/unset-variables.ts';
import {
  describeSources,
  envCommandFor,
  noStoredVariables,
  VariableSources,
  type EnvCommand,
  type VariableSource,
} from './variable-sources.ts';

export type { ComposeFlags };

/** Adds the flags that locate a Compose project. `-f` is not among them, because it means `--follow` or `--filter` in some commands. */
function withProjectFlags(command: Command): Command {
  return command
    .option('-p, --project-name <stack>', 'stack name (default: the Compose project name)')
    .addOption(repeated('-c, --compose-file <file>', 'Compose file, or - for standard input; repeat to merge files'))
    .addOption(repeated('--env-file <file>', 'read variables from this file instead of .env'))
    .option('--project-directory <directory>', 'base for relative paths (default: directory of the first file)');
}

export const previewOption = [
  '--preview <name>',
  'act on this preview of the stack, which is the stack STACK-NAME',
] as const;

/** Adds the flags that select a deployed stack, which `resolveStack` reads. */
export function withStackFlags(command: Command): Command {
  return withProjectFlags(command).option(...previewOption);
}

/** Adds the flags with which a project is loaded. */
export function withComposeFlags(command: Command): Command {
  return withProjectFlags(command)
    .addOption(repeated('-f, --file <file>', 'alias for --compose-file'))
    .addOption(repeated('--profile <name>', 'enable a profile'));
}

export interface ReadProject extends LoadedCompose {
  readonly inputs: DeployInputs;
  readonly stored: StackVariables;
  /** The unset variables that became empty, but may have had a value in the deployed specs. Absent if there are none. */
  readonly blanks?: Blanks;
  readonly unrecordedFiles: readonly UnrecordedFile[];
  /** The texts that the project has in place of the values that the credential cannot read. */
  readonly placeholders?: readonly string[];
  /** The variables whose source the plan names. */
  readonly sources: readonly VariableSource[];
}

interface ReadOptions {
  readonly stack?: string | undefined;
  /** The name of a preview, whose own stored variables override the stack's. */
  readonly preview?: string | undefined;
  /** Whether the command must also work without a cluster, in which case only local variables are used. */
  readonly isLocal?: boolean;
  /** Loads the project only to look at it: nothing is printed, and the files of secrets and configs may be missing. */
  readonly isPeek?: boolean;
  /** Whether the caller prints `sources` in a plan. Otherwise they are printed as notes. */
  readonly hasPlan?: boolean;
}

interface Attempt {
  readonly log: VariableLog;
  readonly result: ComposeResult;
}

/**
 * Loads a stack's Compose files. Prints warnings, and throws `invalid` with every error found.
 *
 * A variable that neither the shell nor the env files set gets the value stored in the cluster. If there is no stored value, it keeps its
 * value from the last deploy when it would otherwise become empty or when its env file is missing. A service's missing `env_file` is
 * replaced by the variables that are stored for it. Throws `failedPrecondition` if a local value overrides a locked variable.
 */
export async function readCompose(
  context: Context,
  flags: ComposeFlags,
  options: ReadOptions = {},
): Promise<ReadProject> {
  const { io } = context;
  const request = {
    ...(await composeRequest(io, flags, options.stack, true)),
    allowMissingData: options.isPeek === true,
  };
  const command = envCommandFor(() => selectionOf(flags, options, request));
  const load = (stored: StackVariables, fallbacks: StackVariables['variables']): Promise<Attempt> =>
    interruptible(io, () => attemptLoad(request, stored, fallbacks, command));
  let attempt = await load(noStoredVariables, {});
  const stored = (await storedVariables(context, request, attempt, options)) ?? noStoredVariables;
  const { inputs } = stored;
  const sources = new VariableSources(stored, request.directory, command);
  let variables = sources.fallbacks(attempt.log);
  if (isIncomplete(attempt.log) && Object.keys(variables).length + stored.envFiles.length > 0)
    attempt = await load(stored, variables);
  // A load that lacks a required variable stops before it reaches the env files, on which the fallbacks depend.
  if (!isEqual(variables, sources.fallbacks(attempt.log))) {
    variables = sources.fallbacks(attempt.log);
    attempt = await load(stored, variables);
  }
  const deployed = new Map(Object.entries(inputs?.variables ?? {}).filter(([, value]) => value !== ''));
  const isLost = (name: string, { blanked, defaulted, hasEnvFile }: VariableLog): boolean =>
    blanked.has(name) || (defaulted.has(name) && !hasEnvFile && inputs?.fromFiles.includes(name) === true);
  const kept = new Map<string, string>();
  // Reload until no more values are kept, because a kept value can uncover further variables, as in `${A:+$B}`.
  for (let before = -1; before < kept.size;) {
    before = kept.size;
    for (const [name, value] of deployed) if (isLost(name, attempt.log)) kept.set(name, value);
    if (before < kept.size) attempt = await load(stored, { ...Object.fromEntries(kept), ...variables });
  }
  const { log, result } = attempt;
  if (options.isPeek)
    return { ...reported(io, result, true), inputs: noInputs, stored, unrecordedFiles: [], sources: [] };
  const hidden = [...log.used, ...log.serviceFiles.values().flatMap(({ values }) => values)].filter(
    ([name, value]) => stored.isRedacted && value === placeholderOf(name),
  );
  for (const name of new Map(hidden).keys())
    note(io, `note: this credential cannot read the value of ${name}, so the plan has a placeholder`);
  const loaded = reported(io, result);
  const listed = [
    ...(options.isLocal ? [] : sources.list(log, io.env)),
    ...kept.keys().map((name): VariableSource => ({ name, status: 'kept', source: 'last-deploy' })),
  ];
  if (!options.isLocal) sources.refuseIncomplete(log, { isPreview: options.preview !== undefined });
  const { name: own } = loaded.project;
  sources.refuseLocked(options.preview === undefined ? own : previewStackOf(own, options.preview), listed);
  for (const line of options.hasPlan ? [] : describeSources(listed)) note(io, `note: the ${line}`);
  for (const [name, at] of log.defaulted) {
    if (deployed.has(name))
      note(io, `${formatPosition(at)}: warning: the variable ${name} was set in the last deploy; using its default`);
  }
  const fromFiles = [...log.used.keys()].filter((name) =>
    log.missed.has(name) ? kept.has(name) && inputs?.fromFiles.includes(name) : io.env[name] === undefined,
  );
  const blanks = [...log.blanked.keys()];
  const read = {
    ...loaded,
    inputs: {
      variables: Object.fromEntries(log.used),
      ...sources.deployedFiles(log),
      blanks,
      fromFiles,
      environment: log.environmentSources(),
    },
    stored,
    unrecordedFiles: sources.unrecordedFiles(log),
    placeholders: hidden.map(([, value]) => value),
    sources: listed,
  };
  const names = blanks.filter((name) => !inputs?.blanks.includes(name));
  if (names.length === 0) return read;
  const marks = Object.fromEntries(names.map((name) => [name, placeholderOf(name)]));
  const marked = async (): Promise<Project | undefined> => {
    const { result: other } = await load(stored, { ...marks, ...Object.fromEntries(kept), ...variables });
    return other.ok ? other.project : undefined;
  };
  return { ...read, blanks: { names, marked, setCommand: command('set', ...names.slice(0, 1)) } };
}

/** The flags that a suggested command needs in order to act on the stack that is being loaded. */
function selectionOf(flags: ComposeFlags, { stack, preview }: ReadOptions, request: FileRequest): string[] {
  const name = stack !== undefined || hasProjectFlags(flags) ? stackNameOf(request) : undefined;
  return [...(name === undefined ? [] : ['-p', name]), ...(preview === undefined ? [] : ['--preview', preview])];
}

/** Whether any flag selects the project, so that it is not just the working directory's. */
export function hasProjectFlags({ projectName, composeFile, file, envFile, projectDirectory }: ComposeFlags): boolean {
  return [projectName, composeFile, file, envFile, projectDirectory].some((one) => one !== undefined);
}

function stackNameOf(request: FileRequest): string | undefined {
  const outliner = new LoadContext(request.readSource);
  const outline = outliner.run(() => outlineProject(request, outliner));
  return outline.ok ? outline.stack : undefined;
}

/** Whether the checkout lacks a variable or a service's env file. */
function isIncomplete({ missed, serviceFiles }: VariableLog): boolean {
  return missed.size > 0 || serviceFiles.values().some(({ isMissing }) => isMissing);
}

export function attemptLoad(
  request: FileRequest,
  stored: StackVariables,
  fallbacks: StackVariables['variables'],
  command: EnvCommand,
): Attempt {
  const sources = new VariableSources(stored, request.directory, command);
  const log = new VariableLog(fallbacks, {
    standInFor: (path) => sources.standInFor(path),
    adviceFor: (name) =>
      `${localAdvice}${name.startsWith('COMPOSE_') ? '' : `, or store it with ${command('set', name)}`}`,
    adviceForFile: (path) => sources.adviceForFile(path),
  });
  const found = request.settingsWith(log);
  if (!found.ok) return { log, result: found };
  const known = new Map(Object.entries(stored.secretDigests));
  const digest: FileRequest['digest'] = (data, kind) => {
    const own = request.digest(data, kind);
    return kind === 'secret' ? (known.get(Buffer.from(data).toString()) ?? known.get(own) ?? own) : own;
  };
  const result = loadCompose({ ...request, variables: found.settings.variables, digest }, log);
  return { log, result: result.ok ? { ...result, warnings: [...found.warnings, ...result.warnings] } : result };
}

/** Fetches the stack's stored variables. A command that deploys nothing needs them only if the checkout lacks something. */
async function storedVariables(
  context: Context,
  request: FileRequest,
  { log, result }: Attempt,
  { isLocal = false, preview }: ReadOptions,
): Promise<StackVariables | undefined> {
  if (!isIncomplete(log) && (isLocal || !result.ok)) return undefined;
  const stack = result.ok ? result.project.name : stackNameOf(request);
  if (stack === undefined) return undefined;
  try {
    return await (preview === undefined
      ? variablesOf(context, stack)
      : previewVariables(context, { stack, preview }, isIncomplete(log)));
  } catch (error) {
    if (isLocal && !context.io.signal.aborted) return undefined;
    // Report a refusal first, because the variables that seem to be missing may be stored where the credential cannot read them.
    if (['forbidden', 'unauthenticated'].includes(toAppError(error).code)) throw error;
    // Report the errors and warnings in the Compose files first, so that the user sees them even if the cluster cannot be reached.
    reported(context.io, result, context.io.signal.aborted);
    throw error;
  }
}

async function variablesOf(context: Context, stack: string): Promise<StackVariables | undefined> {
  return callIfSupported(await context.control(), 'getStackVariables', { stack });
}

/**
 * The stored variables for a preview: the original stack's, overridden by the preview's own. If the credential covers the preview but not
 * the original stack, only the preview's variables are returned. The original's locks protect only the original.
 */
async function previewVariables(
  context: Context,
  { stack, preview }: { readonly stack: string; readonly preview: string },
  areNeeded: boolean,
): Promise<StackVariables | undefined> {
  const own = await variablesOf(context, previewStackOf(stack, preview));
  try {
    const original = await variablesOf(context, stack);
    if (original === undefined || own === undefined) return undefined;
    const { variables, envFiles } = overlaidByPreview(original, own);
    // The preview's own record covers the env files that only its branch has.
    const { inputs = noInputs } = original;
    const isNew = ({ path }: { readonly path: string }): boolean =>
      !inputs.serviceFiles.some((one) => one.path === path);
    const serviceFiles = [...inputs.serviceFiles, ...(own.inputs?.serviceFiles.filter(isNew) ?? [])];
    return {
      ...original,
      variables,
      envFiles,
      lockedVariables: own.lockedVariables,
      inputs: { ...inputs, serviceFiles },
    };
  } catch (error) {
    if (toAppError(error).code !== 'forbidden') throw error;
    if (areNeeded)
      note(context.io, `note: without --grant data:${stack}, the preview gets no stored variables of stack ${stack}`);
    return own;
  }
}
