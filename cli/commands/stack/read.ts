import { createHash, scryptSync } from 'node:crypto';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { AppError } from '../../../proto/rpc/error.ts';
import { LoadContext, type LoadResult, type ReadFile } from '../../compose/context.ts';
import { loadCompose, type ComposeRequest, type LoadedCompose } from '../../compose/load.ts';
import { findProject, type Invocation } from '../../compose/settings.ts';
import { formatPosition, type Problem } from '../../compose/tree.ts';
import { interruptible } from '../../base/interruptible.ts';
import { note, type Io } from '../../base/io.ts';
import { posixPath } from '../../base/posix-path.ts';
import { readBytes } from '../../base/read-file.ts';
import { repeated } from '../shared/repeated.ts';
import { readInput, sourceReader } from './sources.ts';

export interface ComposeFlags {
  readonly composeFile?: string[];
  readonly file?: string[];
  readonly envFile?: string[];
  readonly profile?: string[];
  readonly projectDirectory?: string;
}

export function withComposeFlags(command: Command): Command {
  return command
    .addOption(repeated('-c, --compose-file <file>', 'Compose file, or - for standard input; repeat to merge files'))
    .addOption(repeated('-f, --file <file>', 'alias for --compose-file'))
    .addOption(repeated('--env-file <file>', 'read variables from this file instead of .env'))
    .addOption(repeated('--profile <name>', 'enable a profile'))
    .option('--project-directory <directory>', 'base for relative paths (default: directory of the first file)');
}

export type FileRequest = ComposeRequest & { readonly readSource: ReadFile };

/** Loads a stack's files. Prints warnings, and throws `invalid` with every error found. */
export async function readCompose(io: Io, flags: ComposeFlags, stack?: string): Promise<LoadedCompose> {
  const request = await composeRequest(io, flags, stack);
  return interruptible(io, () => reported(io, loadCompose(request)));
}

/** Works out which files to load, and with which settings. */
export async function composeRequest(io: Io, flags: ComposeFlags, stack?: string): Promise<FileRequest> {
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
  const context = new LoadContext(sourceReader(io.cwd));
  const found = await interruptible(io, () => context.run(() => ({ settings: findProject(invocation, context) })));
  const { settings } = reported(io, found);
  return {
    ...settings,
    readSource: sourceReader(io.cwd, settings.paths.includes('-') ? await readInput(io) : undefined),
    read: (path) => readBytes(resolve(io.cwd, path)),
    digest: digestOf,
  };
}

/** `docker stack deploy` accepts `-c a.yaml,b.yaml`. */
function splitFiles(cwd: string, value: string): string[] {
  return existsSync(resolve(cwd, value)) ? [value] : value.split(',');
}

/** Prints a result's warnings, or throws its errors. */
export function reported<T>(io: Io, result: LoadResult<T>): T {
  if (!result.ok) throw problemsError(result.problems);
  for (const { at, message } of result.warnings) note(io, `${formatPosition(at)}: warning: ${message}`);
  return result;
}

/** All problems at once, each on a line of its own that editors understand. */
function problemsError(problems: readonly Problem[]): AppError {
  const lines = problems.map(({ at, message }) => `${formatPosition(at)}: ${message}`);
  return new AppError('invalid', lines.length === 1 ? lines.join('') : `${lines.length} problems\n${lines.join('\n')}`);
}

const digestLength = 10;

/** The digest is part of the object's name, so a secret's must resist brute-force guessing. */
function digestOf(data: Uint8Array, kind: 'secret' | 'config'): string {
  const bytes =
    kind === 'secret' ? scryptSync(data, 'tallship secret', 16) : createHash('sha256').update(data).digest();
  return bytes.toString('hex').slice(0, digestLength);
}
