import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { AppError } from '../../proto/rpc/error.ts';
import { digestOf } from '../../proto/rpc/objects/data-digest.ts';
import { LoadContext, type LoadResult, type ReadFile } from '../compose/context.ts';
import type { ComposeRequest } from '../compose/load.ts';
import type { ProjectSettings } from '../compose/resolve.ts';
import { findProject, type Invocation } from '../compose/settings.ts';
import { formatPosition, type Problem } from '../compose/tree.ts';
import { VariableLog } from '../compose/variable-log.ts';
import { good } from '../values/parsed.ts';
import { interruptible } from '../base/interruptible.ts';
import { note, type Io } from '../base/io.ts';
import { posixPath } from '../base/posix-path.ts';
import { readBytes } from '../base/read-file.ts';
import { readInput, sourceReader } from './compose-sources.ts';

export interface ComposeFlags {
  readonly projectName?: string;
  readonly preview?: string;
  readonly composeFile?: string[];
  readonly file?: string[];
  readonly envFile?: string[];
  readonly profile?: string[];
  readonly service?: string[];
  readonly projectDirectory?: string;
}

export type FileRequest = ComposeRequest & {
  readonly readSource: ReadFile;
  /**
   * Reads the project's settings again with the given `VariableLog`, which supplies fallback values for variables that the env files may
   * refer to.
   */
  readonly settingsWith: (log: VariableLog) => LoadResult<{ readonly settings: ProjectSettings }>;
};

/** Works out which Compose files to load, and with which settings. */
export async function composeRequest(
  io: Io,
  flags: ComposeFlags,
  stack = flags.projectName,
  isQuiet = false,
): Promise<FileRequest> {
  const local = (path: string): string => posixPath(path, io.cwd);
  const invocation: Invocation = {
    files: [...(flags.composeFile ?? []).flatMap((value) => splitFiles(io.cwd, value)), ...(flags.file ?? [])].map(
      local,
    ),
    envFiles: (flags.envFile ?? []).map(local),
    profiles: flags.profile ?? [],
    projectDirectory: flags.projectDirectory && local(flags.projectDirectory),
    stack,
    env: io.env,
    cwd: local(io.cwd),
    home: local(io.env['HOME'] ?? homedir()),
    exists: existsSync,
  };
  const readFile = sourceReader(io.cwd);
  const settingsWith: FileRequest['settingsWith'] = (log) => {
    const context = new LoadContext(readFile, log);
    return context.run(() => ({ settings: findProject(invocation, context) }));
  };
  const { settings } = reported(io, await interruptible(io, () => settingsWith(new VariableLog())), isQuiet);
  const input = settings.paths.includes('-') ? await readInput(io) : undefined;
  return {
    ...settings,
    named: flags.service ?? [],
    settingsWith,
    readSource: (path) => (path === '-' && input !== undefined ? good(input) : readFile(path)),
    read: (path) => readBytes(resolve(io.cwd, path)),
    digest: digestOf,
  };
}

/** Splits a comma-separated list of files, as `docker stack deploy -c a.yaml,b.yaml` does, unless a file has that exact name. */
function splitFiles(cwd: string, value: string): string[] {
  return existsSync(resolve(cwd, value)) ? [value] : value.split(',');
}

/** Prints the warnings of a Compose load and returns its value, or throws its errors. */
export function reported<T>(io: Io, result: LoadResult<T>, isQuiet = false): T {
  if (!result.ok) throw problemsError(result.problems);
  for (const { at, message } of isQuiet ? [] : result.warnings) note(io, `${formatPosition(at)}: warning: ${message}`);
  return result;
}

/** Combines all problems into one error, with a line for each that starts with a file position that editors understand. */
function problemsError(problems: readonly Problem[]): AppError {
  const lines = problems.map(({ at, message }) => `${formatPosition(at)}: ${message}`);
  return new AppError('invalid', lines.length === 1 ? lines.join('') : `${lines.length} problems\n${lines.join('\n')}`);
}
