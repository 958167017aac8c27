import type { Command } from 'commander';
import { commandOf, commandTable } from '../commands/command-table.ts';
import { Context } from '../context.ts';

/** Every command by its path (`service create`), in the order of the help. They can be examined but not run. */
export async function allCommands(): Promise<Map<string, Command>> {
  const commands = new Map<string, Command>();
  const add = (path: string, command: Command): void => {
    commands.set(path, command);
    for (const child of command.commands) add(`${path} ${child.name()}`, child);
  };
  for (const [name, entry] of Object.entries(commandTable)) add(name, await commandOf(entry, new Context({} as never)));
  return commands;
}
