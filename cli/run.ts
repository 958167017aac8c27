import { join } from 'node:path';
import { Command, CommanderError } from 'commander';
import { buildName, commit, version } from '../proto/base/version.ts';
import { AppError, toAppError } from '../proto/rpc/error.ts';
import type { TargetFlags } from './client/target.ts';
import { repeated } from './commands/shared/repeated-option.ts';
import { commandOf, findCommand, dockerAliases, commandTable } from './commands/command-table.ts';
import { firstCommands } from './commands/examples.ts';
import { Context } from './context.ts';
import { exitCodeOf, exitCodes } from './base/exit-codes.ts';
import { isTerminal, note, noteUnwrapped, wrapFor, type Io } from './base/io.ts';
import { endingOf, printEnding, type Ending } from './converge/rollout-error.ts';
import { installRoot } from './distribution/location.ts';
import { acceptFlagValues } from './flag-values.ts';
import { splitGlobalOptions } from './global-options.ts';

const introduction = [
  'Run Docker Compose projects on a cluster of Linux hosts',
  '',
  'Start with these commands:',
  ...firstCommands.map(([line, purpose]) => `  ${line.padEnd(30)}${purpose}`),
].join('\n');

/** Runs a command line and returns its exit code. Never throws. */
export async function run(args: readonly string[], io: Io, context = new Context(io)): Promise<number> {
  let running: Command | undefined;
  let failure: { readonly message: string; readonly ending: Ending } | undefined;
  try {
    if (args[0] === 'complete') {
      const { complete } = await import('./complete.ts');
      await complete(args.slice(args[1] === '--' ? 2 : 1), context);
      return exitCodes.done;
    }
    // `tsctl help service scale` is equivalent to `tsctl service scale --help`.
    const words = args[0] === 'help' && args.length > 1 ? [...args.slice(1), '--help'] : args;
    const program = await programFor(words, context);
    acceptFlagValues(program, words);
    program.hook('preAction', (_program, action) => void (running = action));
    await program.parseAsync([...words], { from: 'user' });
    return context.exitCode;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.done : exitCodes.usage;
    const known = toAppError(error);
    if (io.signal.aborted || (error instanceof Error && error.name === 'AbortError')) {
      // End the line after the terminal's ^C. Report only work that continues in the background, not the aborted calls.
      if (isTerminal(io.stderr)) note(io, '');
      if (known.code === 'cancelled' && known.cause === undefined) note(io, `tsctl: ${known.message}`);
      return exitCodes.interrupted;
    }
    const ending = endingOf(error);
    if (ending === undefined) note(io, `tsctl: ${known.message}`);
    else failure = { message: known.message, ending };
    if (known.code === 'notFound' && running)
      await (await import('./commands/shared/wrong-object-hint.ts')).explainSlip(context, running);
    if (io.env['TALLSHIP_DEBUG'] !== undefined && error instanceof Error) noteUnwrapped(io, error.stack ?? '');
    // Commands that run a program set their own exit code for failures.
    return context.exitCode === 0 ? exitCodeOf(known) : context.exitCode;
  } finally {
    await context.warnOfShortfalls();
    // Report a failed rollout after all warnings, so that its cause is the last thing on the screen.
    if (failure !== undefined) {
      note(io, `tsctl: ${failure.message}`);
      printEnding(io, failure.ending);
    }
    context.close();
  }
}

/** Loads only the requested command. The others are placeholders for the help text. */
async function programFor(args: readonly string[], context: Context): Promise<Command> {
  const program = new Command('tsctl')
    .description(introduction)
    .version(buildName({ version, commit }))
    .option('--node <node>', 'target node (default: the local node)')
    .option('-c, --context <context>', 'context to use (default: set by `tsctl context use`)')
    .addOption(repeated('-H, --host <endpoint>', 'endpoint to connect to, such as ssh://admin@vm1'))
    .enablePositionalOptions()
    .commandsGroup('Other commands:')
    .helpCommand(true)
    .addHelpText('after', `\nManual: ${join(installRoot, 'README.md')}`)
    .showSuggestionAfterError();
  const wanted = commandNameOf(args);
  const equivalent = dockerAliases[wanted ?? ''];
  if (equivalent !== undefined)
    throw new AppError('invalid', `unknown command '${wanted}'; see \`tsctl ${equivalent} --help\` for the equivalent`);
  for (const [name, entry] of Object.entries(commandTable)) {
    const command =
      entry === findCommand(wanted ?? '')
        ? await commandOf(entry, context)
        : new Command(name).description(entry.summary);
    program.addCommand(command.helpGroup(entry.group));
  }
  program.hook('preAction', (_program, action) => {
    context.node = action.optsWithGlobals<{ node?: string }>().node;
    context.targetFlags = program.opts<TargetFlags>();
    return context.prepare(pathOf(action).join(' '));
  });
  redirectOutput(program, context.io);
  return program;
}

function commandNameOf(args: readonly string[]): string | undefined {
  return splitGlobalOptions(args).rest.find((arg) => !arg.startsWith('-'));
}

function pathOf(command: Command): string[] {
  return command.parent === null ? [] : [...pathOf(command.parent), command.name()];
}

/** Sends errors and help to the caller's streams, and keeps them from exiting the process. */
function redirectOutput(command: Command, io: Io): void {
  command.exitOverride().configureOutput({
    writeOut: (text) => io.stdout.write(text),
    writeErr: (text) => io.stderr.write(text),
    outputError: (text, write) => {
      const usage = command.createHelp().commandUsage(command);
      write(
        wrapFor(
          io.stderr,
          `${text.replace(/^error: /, 'tsctl: ')}${hintFor(text, command.args)}usage: ${usage}; see --help\n`,
        ),
      );
    },
  });
  for (const child of command.commands) redirectOutput(child, io);
}

/** A line of advice for a common usage error, or an empty string. */
function hintFor(error: string, [, node = 'NODE']: readonly string[]): string {
  const [, global] = /unknown option '(--context|--host|-H)['=]/.exec(error) ?? [];
  if (global !== undefined) return `${global} goes before the command, as in: tsctl ${global} VALUE COMMAND\n`;
  if (!error.includes("unknown command 'drain'")) return '';
  const data = 'tasks stay with their data unless it is replicated or you add --move-volumes';
  return `run \`tsctl node update --availability drain ${node.startsWith('-') ? 'NODE' : node}\`; ${data}\n`;
}
