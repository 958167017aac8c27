import type { Command } from 'commander';
import { interruptible } from '../../base/interruptible.ts';
import type { Io } from '../../base/io.ts';
import { composeRequest, reported, type ComposeFlags } from '../../client/compose-request.ts';
import { loadCompose, type LoadedCompose } from '../../compose/load.ts';
import { repeated } from '../shared/repeated.ts';

export type { ComposeFlags };

/** The flags that find a project. They leave out `-f`, which is `--follow` or `--filter` in some commands. */
export function withStackFlags(command: Command): Command {
  return command
    .option('-p, --project-name <stack>', 'stack name (default: the Compose project name)')
    .addOption(repeated('-c, --compose-file <file>', 'Compose file, or - for standard input; repeat to merge files'))
    .addOption(repeated('--env-file <file>', 'read variables from this file instead of .env'))
    .option('--project-directory <directory>', 'base for relative paths (default: directory of the first file)');
}

export function withComposeFlags(command: Command): Command {
  return withStackFlags(command)
    .addOption(repeated('-f, --file <file>', 'alias for --compose-file'))
    .addOption(repeated('--profile <name>', 'enable a profile'));
}

/** Loads a stack's files. Prints warnings, and throws `invalid` with every error found. */
export async function readCompose(io: Io, flags: ComposeFlags, stack?: string): Promise<LoadedCompose> {
  const request = await composeRequest(io, flags, stack);
  return interruptible(io, () => reported(io, loadCompose(request)));
}
