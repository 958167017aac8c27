import { Command } from 'commander';
import { toAppError } from '../../../proto/rpc/error.ts';
import { note } from '../../base/io.ts';
import { sshArguments } from '../../client/ssh/ssh-arguments.ts';
import { withDefaultTimeouts } from '../../client/ssh/ssh-timeouts.ts';
import type { Context } from '../../context.ts';
import { resolveLogin } from '../../machine/destination.ts';
import { tryProgram } from '../../machine/program.ts';
import { addCommand } from './add.ts';
import { cloudInitCommand } from './cloud-init.ts';
import { createCommand } from './create.ts';
import { destroyCommand } from './destroy.ts';
import { firewallCommand } from './firewall.ts';
import { initCommand } from './init.ts';
import { listCommand } from './list.ts';
import { startCommand, stopCommand } from './power.ts';
import { rebootCommand } from './reboot.ts';
import { removeCommand } from './remove.ts';
import { replaceCommand } from './replace/index.ts';
import { upgradeCommand } from './upgrade/index.ts';

/** The exit code with which ssh reports an error of its own. */
const sshFailed = 255;

export function machineCommand(context: Context): Command {
  const command = new Command('machine').description('Set up and manage hosts over SSH').enablePositionalOptions();
  for (const create of [
    initCommand,
    addCommand,
    listCommand,
    sshCommand,
    upgradeCommand,
    rebootCommand,
    replaceCommand,
    removeCommand,
    cloudInitCommand,
  ]) {
    command.addCommand(create(context));
  }
  for (const create of [createCommand, startCommand, stopCommand, destroyCommand, firewallCommand]) {
    command.addCommand(create(context).helpGroup('Cloud and local VMs:'));
  }
  return command;
}

function sshCommand(context: Context): Command {
  return new Command('ssh')
    .description('Open a shell or run a command on a machine')
    .argument('<machine>', 'hostname, VM or SSH destination')
    .argument('[command...]', 'interpreted by the remote shell, as with ssh')
    .option('-t, --tty', 'allocate a terminal for the command')
    .passThroughOptions()
    .action(async (reference: string, words: string[], { tty = false }: { tty?: boolean }) => {
      const { endpoint, sshOptions } = resolveLogin(context.io, context.target.name, reference);
      const options = await withDefaultTimeouts(context.io, endpoint, sshOptions);
      const args = sshArguments(endpoint, [], [...options, ...(tty ? ['-t'] : [])]);
      const command = words[0] === '--' ? words.slice(1) : words;
      const advise = (): void => {
        if (command.length > 0)
          note(
            context.io,
            `if you cannot log in to ${reference} from here, run this on that host: ${command.join(' ')}`,
          );
      };
      const { code } = await tryProgram(context.io, ['ssh', ...args, ...command], 'inherit').catch((error: unknown) => {
        if (toAppError(error).code === 'failedPrecondition') advise();
        throw error;
      });
      if (code === sshFailed) advise();
      context.exitCode = code;
    });
}
