import { LoadContext, type LoadResult, type ReadFile } from './context.ts';
import { serviceName } from './convert/names.ts';
import { convertProject } from './convert/project.ts';
import { lookupIn, type Lookup, type Variables } from './interpolate.ts';
import type { Project, ProjectEnvironment } from './project.ts';
import { resolveProject, type ProjectSettings } from './resolve.ts';
import { childOf, entriesOf, textOf, type Table } from './tree.ts';
import type { VariableLog } from './variable-log.ts';

export interface ComposeRequest extends ProjectEnvironment, ProjectSettings {
  /** Reads Compose and env files; defaults to `read`. */
  readonly readSource?: ReadFile;
}

export interface LoadedCompose {
  readonly project: Project;
  /** The absolute project directory. */
  readonly directory: string;
  /** The merged and interpolated files. */
  readonly file: Table;
  /** Full names of the services that are in the files, but whose profiles are off. Pruning keeps them. */
  readonly inactiveServices: readonly string[];
}

export type ComposeResult = LoadResult<LoadedCompose>;

/** Turns Compose files into specs for the cluster, or returns every error found. */
export function loadCompose(request: ComposeRequest, log?: VariableLog): ComposeResult {
  const context = new LoadContext(request.readSource ?? request.read, log);
  return context.run(() => {
    const resolved = resolveProject(request, context);
    if (resolved === undefined) return undefined;
    const { file, stack, variables, inactiveServices } = resolved;
    const project = convertProject(file, {
      ...request,
      stack,
      variables: { ...variables, ...dataVariables(file, lookupIn(variables), context.variables) },
      projectDirectory: request.directory,
      report: context.problem,
      warn: context.warning,
      adviceFor: (name) => context.variables.adviceFor(name),
      directoryOf: ({ directory }) => directory ?? request.directory,
    });
    const inactive = inactiveServices.map((key) => serviceName(key, { ...request, stack }));
    return { project, directory: request.directory, file, inactiveServices: inactive };
  });
}

/** The variables that secrets and configs take their content from. */
function dataVariables(file: Table, lookup: Lookup, log: VariableLog): Variables {
  const namesIn = (section: string): string[] =>
    [...entriesOf(childOf(file, section))].flatMap(([, { value }]) => textOf(childOf(value, 'environment')) ?? []);
  return Object.fromEntries([
    ...namesIn('secrets').map((name) => [name, log.resolveSecret(name, lookup(name))] as const),
    ...namesIn('configs').map((name) => [name, log.resolve(name, lookup(name))] as const),
  ]);
}
