import { Command } from 'commander';
import type { Context } from '../../context.ts';
import { dockerObject, inspectObjectCommand } from '../shared/inspect-object.ts';
import { noteProblemsOfServices } from '../shared/problems.ts';
import { removeObjectCommand } from '../shared/remove-object.ts';
import { serviceStatsCommand } from '../stats/index.ts';
import { createCommand } from './create.ts';
import { logsCommand } from './logs.ts';
import { rebalanceCommand } from './rebalance.ts';
import { runCommand } from './run.ts';
import { listCommand, tasksCommand } from './show.ts';
import { rollbackCommand, scaleCommand, updateCommand } from './update.ts';
import { prettyService } from './pretty.ts';

export function serviceCommand(context: Context): Command {
  const inspect = inspectObjectCommand(context, {
    description: 'Show details of services',
    argument: '<service...>',
    load: async (reference) => (await context.control()).get('SERVICE', reference),
    docker: ({ id }) => dockerObject(context, `/services/${id}?insertDefaults=true`),
    pretty: async (service) => prettyService(await context.control(), service),
    afterPretty: (services) => noteProblemsOfServices(context, {}, services),
  });
  return new Command('service')
    .description('Manage services')
    .enablePositionalOptions()
    .addCommand(createCommand(context))
    .addCommand(listCommand(context))
    .addCommand(tasksCommand(context))
    .addCommand(inspect)
    .addCommand(scaleCommand(context))
    .addCommand(updateCommand(context))
    .addCommand(rollbackCommand(context))
    .addCommand(rebalanceCommand(context))
    .addCommand(runCommand(context))
    .addCommand(logsCommand(context))
    .addCommand(serviceStatsCommand(context))
    .addCommand(removeObjectCommand(context, 'SERVICE').description('Remove services and their tasks'));
}
