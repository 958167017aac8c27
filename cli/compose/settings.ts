import type { LoadContext } from './context.ts';
import { readEnvFiles } from './dotenv.ts';
import { lookupIn, type Variables } from './interpolate.ts';
import { directoryOfPath, resolvePath } from './paths.ts';
import { normalizeName, type ProjectSettings } from './resolve.ts';
import { FatalProblem, type SourcePosition } from './tree.ts';

/** The inputs from which a project is found: the command line's flags, the environment and the working directory. */
export interface Invocation {
  readonly files: readonly string[];
  readonly envFiles: readonly string[];
  readonly profiles: readonly string[];
  readonly projectDirectory: string | undefined;
  readonly stack: string | undefined;
  readonly env: Variables;
  readonly cwd: string;
  readonly home: string;
  readonly exists: (path: string) => boolean;
}

/** The default Compose file names. This list and `overrideFiles` are in Docker Compose's order of preference. */
export const defaultFiles = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
const overrideFiles = [
  'compose.override.yml',
  'compose.override.yaml',
  'docker-compose.override.yml',
  'docker-compose.override.yaml',
];

/** Finds a project's files and settings. Flags win over the environment, and the environment over env files. */
export function findProject(invocation: Invocation, context: LoadContext): ProjectSettings {
  const { files, cwd, home } = invocation;
  // The first .env may name files in another directory, whose own .env then supplies further variables.
  const start = directoryOf(files, invocation);
  const initial = withEnvFiles({ PWD: cwd, ...invocation.env }, start, invocation, context);
  const named = files.length > 0 ? files : split(initial['COMPOSE_FILE'], initial['COMPOSE_PATH_SEPARATOR'] || ':');
  const paths = named.length > 0 ? named : discoverFiles(start, invocation, context);
  const directory = directoryOf(paths, invocation);
  const variables = directory === start ? initial : withEnvFiles(initial, directory, invocation, context);
  const profiles =
    invocation.profiles.length > 0
      ? invocation.profiles
      : (variables['COMPOSE_PROFILES'] ?? '').split(',').map((name) => name.trim());
  const stack = invocation.stack ?? projectName(variables);
  if (/^(?:1|t|true|y)$/i.test(variables['COMPOSE_REMOVE_ORPHANS'] ?? '')) {
    context.warning(whole('COMPOSE_REMOVE_ORPHANS'), 'this setting has no effect; use stack deploy --prune');
  }
  return { paths, directory, profiles, variables, home, ...(stack === undefined ? {} : { stack }) };
}

function directoryOf(paths: readonly string[], { projectDirectory, cwd, home }: Invocation): string {
  return resolvePath(cwd, projectDirectory ?? directoryOfPath(paths.find((path) => path !== '-') ?? ''), home);
}

function withEnvFiles(
  variables: Variables,
  directory: string,
  { envFiles, env, exists }: Invocation,
  context: LoadContext,
): Variables {
  const named = envFiles.length > 0 ? envFiles : split(env['COMPOSE_ENV_FILES'], ',');
  const isDisabled = named.length === 0 && isEnvFileDisabled(env);
  context.variables.hasEnvFile ||= isDisabled || named.length > 0 || exists(`${directory}/.env`);
  if (isDisabled) return variables;
  const files = named.length > 0 ? named.map((path) => ({ path })) : [{ path: `${directory}/.env`, required: false }];
  const found = [...readEnvFiles(files, lookupIn(variables), context)];
  context.variables.assignments.push(...found);
  return { ...Object.fromEntries(found.map(([name, { text }]) => [name, text])), ...variables };
}

function isEnvFileDisabled({ COMPOSE_DISABLE_ENV_FILE: value = '' }: Variables): boolean {
  if (/^(?:1|t|true)$/i.test(value)) return true;
  if (/^(?:|0|f|false)$/i.test(value)) return false;
  throw new FatalProblem(whole('COMPOSE_DISABLE_ENV_FILE'), `expected true or false, got '${value}'`);
}

function discoverFiles(start: string, { exists, cwd, home }: Invocation, context: LoadContext): string[] {
  const pick = (directory: string, names: readonly string[]): string[] => {
    const [name, ...others] = names.filter((one) => exists(`${directory}/${one}`));
    if (name === undefined) return [];
    const path = directory === cwd ? name : resolvePath(directory, name, home);
    if (others.length > 0) context.warning(whole(path), `using this file and ignoring ${others.join(', ')}`);
    return [path];
  };
  for (let directory = start; ; directory = directoryOfPath(directory)) {
    const main = pick(directory, defaultFiles);
    if (main.length > 0) return [...main, ...pick(directory, overrideFiles)];
    if (directory === '/')
      throw new FatalProblem(whole(start), 'no compose.yaml in this directory or its parents; specify a file with -c');
  }
}

function projectName({ COMPOSE_PROJECT_NAME: name = '' }: Variables): string | undefined {
  if (normalizeName(name) === name) return name || undefined;
  throw new FatalProblem(
    whole('COMPOSE_PROJECT_NAME'),
    `invalid project name '${name}': use lowercase letters, digits, - and _, and start with a letter or digit`,
  );
}

function split(text: string | undefined, separator: string): string[] {
  return (text ?? '').split(separator).filter((part) => part !== '');
}

function whole(file: string): SourcePosition {
  return { file, line: 0, column: 0 };
}
