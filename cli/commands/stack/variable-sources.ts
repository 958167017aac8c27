/** Decides which stored values a project gets, and finds the local values that override stored ones. */
import { relative } from 'node:path/posix';
import { tsctl } from '../../../proto/base/text/command-line.ts';
import type { DeployedEnvFile } from '../../../proto/gen/tallship/v1/DeployedEnvFile.ts';
import type { StackVariables } from '../../../proto/gen/tallship/v1/StackVariables.ts';
import { placeholderOf } from '../../../proto/model/stacks/stack-variables.ts';
import { filesWith, valueIn, variablesOfFile } from '../../../proto/model/stacks/stored-variables.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { digestOf } from '../../../proto/rpc/objects/data-digest.ts';
import { lookupIn, type Variables } from '../../compose/interpolate.ts';
import type { ServiceFile, VariableLog } from '../../compose/variable-log.ts';

type Values = Readonly<Record<string, string>>;

/** The env file that serves interpolation, and whose variables are therefore those of the whole stack. */
const projectFile = '.env';

export const noStoredVariables: StackVariables = {
  variables: {},
  envFiles: [],
  lockedVariables: [],
  isRedacted: false,
  secretDigests: {},
};

/** A line of the plan that says where a variable's value comes from. deploy/docs/reference/deployments.md describes the fields. */
export interface VariableSource {
  readonly name: string;
  readonly status: 'overridden' | 'unverified' | 'omitted' | 'kept' | 'stored';
  readonly source: 'shell' | 'file' | 'last-deploy' | 'stack-env';
  /** The env file, relative to the project directory. */
  readonly file?: string;
}

/** The refusal of a local value that overrides a locked variable. It carries what the JSON report of a deploy needs. */
export class LockedError extends AppError {
  readonly stackName: string;
  readonly sources: readonly VariableSource[];

  constructor(message: string, stackName: string, sources: readonly VariableSource[]) {
    super('failedPrecondition', message);
    this.stackName = stackName;
    this.sources = sources;
  }
}

export function isOverride({ status }: VariableSource): boolean {
  return status === 'overridden' || status === 'omitted';
}

/** Returns a `tsctl stack env` command for the stack in question, in backticks. */
export type EnvCommand = (verb: string, ...words: string[]) => string;

/** `selection` is the flags that select the stack. */
export function envCommandFor(selection: () => readonly string[]): EnvCommand {
  return (verb, ...words) => `\`${tsctl('stack', 'env', verb, ...selection(), ...words)}\``;
}

export function describeSources(sources: readonly VariableSource[]): string[] {
  const standIns = Map.groupBy(
    sources.filter(({ status }) => status === 'stored'),
    ({ file }) => file,
  );
  return [
    ...[...standIns].map(
      ([file, all]) => `env file ${file} is missing; using the stored ${all.map(({ name }) => name).join(', ')}`,
    ),
    ...sources.flatMap((source) => describeSource(source) ?? []),
  ];
}

function describeSource({ name, status, file = 'the shell' }: VariableSource): string | undefined {
  return {
    overridden: `variable ${name} from ${file} overrides the stored value`,
    unverified: `variable ${name} from ${file} may override the stored value, which this credential cannot read`,
    omitted: `variable ${name} is stored for ${file}, but the local file lacks it`,
    kept: `variable ${name} is not set, so it keeps its value from the last deploy; to make it empty, set ${name}=`,
    stored: undefined,
  }[status];
}

/** A stack's stored variables, as one checkout of the project sees them. */
export class VariableSources {
  readonly #stored: StackVariables;
  readonly #directory: string;
  readonly #command: EnvCommand;

  constructor(stored: StackVariables, directory: string, command: EnvCommand) {
    this.#stored = stored;
    this.#directory = directory;
    this.#command = command;
  }

  /**
   * The stored values for interpolation. Importing a service's env file also sets the stack's variables, so a name that the stored `.env`
   * has too gets its value from there, as it would in a checkout with both files.
   */
  fallbacks(log: VariableLog): Values {
    const { variables } = this.#stored;
    const files = this.#filesIn(log).map(([path]) => variablesOfFile(this.#stored, path));
    const shadowed = Object.entries(variablesOfFile(this.#stored, projectFile) ?? {}).filter(
      ([name]) => Object.hasOwn(variables, name) && files.some((file) => valueIn(file, name) === variables[name]),
    );
    return { ...variables, ...Object.fromEntries(shadowed) };
  }

  /**
   * The variables that replace a missing env file: those that are stored for the file, and the stack's values of the other names that the
   * last deploy read from the file. `refuseIncomplete` checks that the stack's values are meant for this file.
   */
  standInFor(absolutePath: string): Values | undefined {
    const path = relative(this.#directory, absolutePath);
    const entries = [
      ...Object.keys(variablesOfFile(this.#stored, path) ?? {}),
      ...(this.#deployed(path)?.names ?? []),
    ].flatMap((name) => {
      const value = this.#valueFor(path, name);
      return value === undefined ? [] : [[name, value] as const];
    });
    return entries.length === 0 ? undefined : Object.fromEntries(entries);
  }

  adviceForFile(absolutePath: string): string {
    const path = relative(this.#directory, absolutePath);
    const command = path === projectFile ? this.#command('import') : this.#command('import', '--for', path);
    return `copy it here, or run ${command} in a checkout that has it`;
  }

  /** Throws if a missing env file gave a service variables in the last deploy that the stored ones cannot replace. */
  refuseIncomplete(log: VariableLog, { isPreview }: { readonly isPreview: boolean }): void {
    for (const [absolutePath, { isMissing, names }] of log.serviceFiles) {
      const path = relative(this.#directory, absolutePath);
      const deployed = this.#deployed(path);
      const lacking = deployed?.names.filter((name) => !names.has(name) || this.#isAmbiguous(log, path, name)) ?? [];
      const isUnknown = deployed === undefined && names.size === 0 && this.#stored.inputs?.envFiles.includes(path);
      if (!isMissing || (lacking.length === 0 && !isUnknown)) continue;
      const unstored = isUnknown ? '' : `, and no value is stored for its ${lacking.join(', ')}`;
      const drop = isUnknown ? 'create an empty file' : `run ${this.#command('unset', '--for', path, ...lacking)}`;
      // A preview inherits the names from the original's last deploy. It can override their values, but only the original can unset them.
      const bypass =
        isPreview && !isUnknown
          ? `to deploy with empty values, run ${this.#command('set', '--for', path, ...lacking.map((name) => `${name}=`))}`
          : `to deploy without these variables, ${drop}`;
      throw new AppError(
        'invalid',
        `the env file ${path} is missing, but the last deploy read it${unstored}\n` +
          `${this.adviceForFile(absolutePath)}; ${bypass}`,
      );
    }
  }

  /** The missing env files of which the last deploy has no record, so that only the deployed specs can show what they gave. */
  unrecordedFiles(log: VariableLog): { path: string; services: string[]; advice: string }[] {
    return [...log.serviceFiles].flatMap(([absolutePath, { isMissing, services }]) => {
      const path = relative(this.#directory, absolutePath);
      if (!isMissing || this.#deployed(path) !== undefined) return [];
      return { path, services: [...services], advice: this.adviceForFile(absolutePath) };
    });
  }

  /** What a deploy records of its env files. */
  deployedFiles(log: VariableLog): { envFiles: string[]; serviceFiles: DeployedEnvFile[] } {
    const files = this.#filesIn(log);
    return {
      envFiles: files.filter(([, { isMissing, names }]) => !isMissing || names.size > 0).map(([path]) => path),
      serviceFiles: files.map(([path, { names }]) => ({ path, names: [...names].toSorted() })),
    };
  }

  /** The variables that replace missing env files, and the local values that differ from stored ones. */
  list(log: VariableLog, shell: Variables): VariableSource[] {
    const fallbacks = this.fallbacks(log);
    const interpolated = log.local.flatMap(({ name, value }): VariableSource[] => {
      const status = this.#compareAt(log, undefined, [name, value], valueIn(fallbacks, name));
      if (status === undefined) return [];
      if (lookupIn(shell)(name) === value) return [{ name, status, source: 'shell' }];
      // A value that has no assignment comes from an earlier line of a service's env file, and is compared with that file below.
      const at = log.assignments.find(([assigned, { text }]) => assigned === name && text === value)?.[1].at;
      return at ? [{ name, status, source: 'file', file: this.#pathOf(at.file) }] : [];
    });
    const fromFiles = this.#filesIn(log).flatMap(([file, { isMissing, names, values }]): VariableSource[] => {
      if (isMissing)
        return [...names].toSorted().map((name) => ({ name, status: 'stored', source: 'stack-env', file }));
      const omitted = Object.keys(variablesOfFile(this.#stored, file) ?? {}).filter((name) => !names.has(name));
      return [
        ...[...values].map(
          ([name, value]) => [name, this.#compareAt(log, file, [name, value], this.#valueFor(file, name))] as const,
        ),
        ...omitted.map((name) => [name, 'omitted'] as const),
      ].flatMap(([name, status]) => (status === undefined ? [] : { name, status, source: 'file', file }));
    });
    return [...new Map([...interpolated, ...fromFiles].map((one) => [JSON.stringify(one), one])).values()];
  }

  /** Throws if a local value overrides a locked variable, or if the credential cannot tell whether it does. */
  refuseLocked(stack: string, sources: readonly VariableSource[]): void {
    const refused = sources
      .filter((one) => isOverride(one) || one.status === 'unverified')
      .filter(({ name }) => this.#stored.lockedVariables.includes(name));
    if (refused.length === 0) return;
    const names = [...new Set(refused.map(({ name }) => name))];
    throw new LockedError(
      [
        `a locked variable cannot be overridden: ${names.join(', ')}`,
        ...describeSources(refused),
        'to use the stored value, unset the variable in the shell and move the env file away; ' +
          `to allow the override, run ${this.#command('unlock', ...names)}`,
      ].join('\n'),
      stack,
      sources,
    );
  }

  /** The stored value of a name in an env file. The stack's value does not apply if the name belongs to another stored file. */
  #valueFor(path: string, name: string): string | undefined {
    const isForFiles = filesWith(this.#stored, name).length > 0;
    return valueIn(isForFiles ? variablesOfFile(this.#stored, path) : this.#stored.variables, name);
  }

  /** Whether a missing file would get the stack's value of a name that the project also uses elsewhere, perhaps for another password. */
  #isAmbiguous(log: VariableLog, path: string, name: string): boolean {
    if (filesWith(this.#stored, name).includes(path)) return false;
    const files = [...(this.#stored.inputs?.serviceFiles ?? []), ...this.deployedFiles(log).serviceFiles];
    if (files.some((file) => file.path !== path && file.names.includes(name))) return true;
    return path !== projectFile && (log.missed.has(name) || log.local.some((one) => one.name === name));
  }

  /**
   * Compares a local value with `own`, the value that is stored for the same place. If there is none, it compares the local value with the
   * stored values of the env files that it replaces in a service. `path` is the value's env file, or undefined for an interpolated value.
   */
  #compareAt(
    log: VariableLog,
    path: string | undefined,
    [name, value]: readonly [string, string],
    own: string | undefined,
  ): 'overridden' | 'unverified' | undefined {
    if (own !== undefined) return this.#compare(name, value, own);
    const storedFor = (file: string): string[] | string =>
      valueIn(variablesOfFile(this.#stored, this.#pathOf(file)), name) ?? [];
    return log.replacements
      .filter((one) => one.name === name && one.value === value && (one.winner && this.#pathOf(one.winner)) === path)
      .map(({ losers }) => this.#compare(name, value, losers.flatMap(storedFor).at(-1)))
      .find((status) => status !== undefined);
  }

  #compare(name: string, local: string, stored: string | undefined): 'overridden' | 'unverified' | undefined {
    if (stored === undefined || stored === local) return undefined;
    if (!this.#stored.isRedacted || stored !== placeholderOf(name)) return 'overridden';
    const digest = valueIn(this.#stored.secretDigests, stored);
    if (digest === undefined) return 'unverified';
    return digest === digestOf(Buffer.from(local), 'secret') ? undefined : 'overridden';
  }

  #deployed(path: string): DeployedEnvFile | undefined {
    return this.#stored.inputs?.serviceFiles.find((file) => file.path === path);
  }

  #filesIn({ serviceFiles }: VariableLog): (readonly [string, ServiceFile])[] {
    return [...serviceFiles].map(([path, file]) => [relative(this.#directory, path), file]);
  }

  /** A path from `--env-file` is kept as the user wrote it. */
  #pathOf(path: string): string {
    return path.startsWith('/') ? relative(this.#directory, path) : path;
  }
}
