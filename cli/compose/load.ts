import { LoadContext, type LoadResult, type ReadFile } from './context.ts';
import { serviceName } from './convert/names.ts';
import { convertProject } from './convert/project.ts';
import type { Project, ProjectEnvironment } from './project.ts';
import { resolveProject, type ProjectSettings } from './resolve.ts';
import type { Table } from './tree.ts';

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
export function loadCompose(request: ComposeRequest): ComposeResult {
  const context = new LoadContext(request.readSource ?? request.read);
  return context.run(() => {
    const resolved = resolveProject(request, context);
    if (resolved === undefined) return undefined;
    const { file, stack, variables, inactiveServices } = resolved;
    const project = convertProject(file, {
      ...request,
      stack,
      variables,
      projectDirectory: request.directory,
      report: context.problem,
      warn: context.warning,
      directoryOf: ({ directory }) => directory ?? request.directory,
    });
    const inactive = inactiveServices.map((key) => serviceName(key, { ...request, stack }));
    return { project, directory: request.directory, file, inactiveServices: inactive };
  });
}
