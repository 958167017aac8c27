import { Command } from 'commander';
import type { Context } from '../../context.ts';
import { inspectCommand } from '../shared/inspect.ts';
import { pruneCommand } from '../shared/prune.ts';
import { buildCommand } from './build.ts';
import { historyCommand, listCommand } from './list.ts';
import { pullCommand } from './pull.ts';
import { importCommand, loadCommand, pushCommand, removeCommand, saveCommand, tagCommand } from './transfer.ts';

export function imageCommand(context: Context): Command {
  const inspect = inspectCommand(context, 'image', (engine, name) => engine.json('GET', `/images/${name}/json`));
  return new Command('image')
    .description('Manage images')
    .addCommand(listCommand(context, 'ls'))
    .addCommand(pullCommand(context))
    .addCommand(pushCommand(context))
    .addCommand(buildCommand(context))
    .addCommand(importCommand(context))
    .addCommand(loadCommand(context))
    .addCommand(saveCommand(context))
    .addCommand(tagCommand(context))
    .addCommand(historyCommand(context))
    .addCommand(inspect)
    .addCommand(removeCommand(context, 'rm'))
    .addCommand(pruneCommand(context, 'images'));
}
