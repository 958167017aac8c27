import { checkSchema } from './check-schema.ts';
import type { LoadContext } from './context.ts';
import { resolveEnvironment } from './environment.ts';
import { FileLoader } from './files.ts';
import { interpolate, lookupIn, type Variables } from './interpolate.ts';
import { parseFile } from './parse.ts';
import { profilesOf, selectProfiles } from './profiles.ts';
import { childOf, entriesOf, FatalProblem, textOf, type Table } from './tree.ts';

/** Which files make up a project, and the settings to read them with. */
export interface ProjectSettings {
  /** The paths of the Compose files, absolute or as the user wrote them. Later files override earlier ones. */
  readonly paths: readonly string[];
  /** The project directory, which paths in the files are relative to. */
  readonly directory: string;
  /** An explicit stack name. It takes precedence over the files' `name` and the name of the project directory. */
  readonly stack?: string;
  readonly profiles: readonly string[];
  /** The services named on the command line. Their profiles are enabled in addition to `profiles`. */
  readonly named?: readonly string[];
  readonly variables: Variables;
  readonly home: string;
}

export interface ResolvedProject {
  readonly stack: string;
  /** The project as one valid document, in which `include`, `extends`, `env_file` and `label_file` have been resolved. */
  readonly file: Table;
  readonly variables: Variables;
  /** The keys of the services that are in the files, but whose profiles are off. */
  readonly inactiveServices: readonly string[];
}

/** Merges, interpolates and validates a project's files, as `docker compose config` does. Returns undefined after reporting a problem. */
export function resolveProject(settings: ProjectSettings, context: LoadContext): ResolvedProject | undefined {
  const { stack, file: merged, variables } = mergeProject(settings, context, true);
  if (!checkSchema(merged, context.problem) || context.failed) return undefined;
  const profiles = [...settings.profiles, ...profilesOf(merged, stack, settings.named ?? [])];
  const { file, inactive } = selectProfiles(merged, profiles, (service, key) =>
    resolveEnvironment([key, service], lookupIn(variables), settings.home, context),
  );
  return { stack, file, variables, inactiveServices: inactive };
}

/** Merges the files without validating them or selecting profiles. */
export function mergeProject(
  settings: ProjectSettings,
  context: LoadContext,
  interpolates: boolean,
): Omit<ResolvedProject, 'inactiveServices'> {
  const { paths, directory, home } = settings;
  const documents = paths.flatMap((path) => parseFile(path, directory, context));
  const [first] = documents;
  if (first === undefined)
    throw new FatalProblem({ file: paths[0] ?? '', line: 1, column: 1 }, 'the Compose file is empty');
  const stack = settings.stack ?? nameOf(interpolates ? documents : [], settings, context);
  const variables = { ...settings.variables, COMPOSE_PROJECT_NAME: stack };
  const includedVariables = new Map<string, string>();
  const loader = new FileLoader({ context, home, interpolates, includedVariables }, lookupIn(variables));
  const file = loader.load(documents, first.at);
  return { stack, file, variables: { ...Object.fromEntries(includedVariables), ...variables } };
}

/** The stack name and the files' own service keys. Nothing but `name` is interpolated or checked, so other errors do not matter. */
export function outlineProject(
  settings: ProjectSettings,
  context: LoadContext,
): { stack: string; keys: string[]; variables: Variables; directory: string } {
  const documents = settings.paths.flatMap((path) => parseFile(path, settings.directory, context));
  const keys = documents.flatMap((document) => [...entriesOf(childOf(document, 'services'))].map(([key]) => key));
  return {
    stack: settings.stack ?? nameOf(documents, settings, context),
    keys: [...new Set(keys)],
    variables: settings.variables,
    directory: settings.directory,
  };
}

function nameOf(documents: readonly Table[], { directory, variables }: ProjectSettings, context: LoadContext): string {
  const name = documents.map((document) => childOf(document, 'name')).findLast((value) => textOf(value));
  if (name?.kind !== 'scalar') return normalizeName(directory.split('/').at(-1) ?? '') || 'stack';
  const normalized = normalizeName(interpolate(name, lookupIn(variables), context).text);
  if (normalized === '') context.problem(name.at, 'name: the project name must contain a letter or a digit');
  return normalized;
}

export function normalizeName(text: string): string {
  return text
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, '')
    .replace(/^[_-]+/, '');
}
