import { Command } from 'commander';
import type { Context } from '../../context.ts';
import { inspectCommand } from '../shared/inspect.ts';
import { pruneCommand } from '../shared/prune.ts';
import { commitCommand, copyCommand, exportCommand } from './copy.ts';
import * as lifecycle from './lifecycle.ts';
import { listCommand } from './list.ts';
import { createCommand, runCommand } from './run.ts';
import { diffCommand, logsCommand, portCommand, topCommand } from './show.ts';
import { attachCommand, execCommand, startCommand } from './start.ts';
import { statsCommand } from './stats.ts';

export function containerCommand(context: Context): Command {
  const command = new Command('container').description('Manage containers on a node').enablePositionalOptions();
  const all = [
    createCommand,
    runCommand,
    startCommand,
    attachCommand,
    execCommand,
    logsCommand,
    topCommand,
    diffCommand,
    portCommand,
    statsCommand,
    copyCommand,
    exportCommand,
    commitCommand,
    lifecycle.stopCommand,
    lifecycle.restartCommand,
    lifecycle.killCommand,
    lifecycle.pauseCommand,
    lifecycle.unpauseCommand,
    lifecycle.removeCommand,
    lifecycle.waitCommand,
    lifecycle.renameCommand,
    lifecycle.updateCommand,
  ];
  for (const make of all) command.addCommand(make(context));
  return command
    .addCommand(listCommand(context, 'ls'))
    .addCommand(pruneCommand(context, 'containers'))
    .addCommand(inspectCommand(context, 'container', (engine, id) => engine.json('GET', `/containers/${id}/json`)));
}
