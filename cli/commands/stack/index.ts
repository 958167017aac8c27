import { Command } from 'commander';
import { stackLabel } from '../../../proto/model/stack.ts';
import type { Context } from '../../context.ts';
import type { Listing } from '../../output/list.ts';
import {
  loadServices,
  serviceListing,
  showTasks,
  withTaskFlags,
  type ServiceRow,
  type TaskFlags,
} from '../service/show.ts';
import { showList, withShowFlags, type ShowFlags } from '../shared/show-list.ts';
import { configCommand } from './config.ts';
import { deployCommand } from './deploy.ts';
import { diffCommand } from './diff.ts';
import { historyCommand } from './history.ts';
import { rollbackCommand } from './rollback.ts';
import { noStack, removeCommand } from './remove.ts';
import { waitCommand } from './wait.ts';
import { withUnsupported } from '../shared/unsupported.ts';

interface StackRow {
  readonly name: string;
  readonly services: number;
}

const stackListing: Listing<StackRow> = {
  id: ({ name }) => name,
  columns: [
    { title: 'NAME', value: ({ name }) => name },
    { title: 'SERVICES', value: ({ services }) => String(services) },
  ],
};

export function stackCommand(context: Context): Command {
  const command = new Command('stack')
    .description('Deploy and manage Compose stacks')
    .addCommand(deployCommand(context))
    .addCommand(waitCommand(context))
    .addCommand(diffCommand(context))
    .addCommand(historyCommand(context))
    .addCommand(rollbackCommand(context))
    .addCommand(listCommand(context))
    .addCommand(tasksCommand(context))
    .addCommand(servicesCommand(context))
    .addCommand(removeCommand(context))
    .addCommand(configCommand(context));
  return withUnsupported(command, ['--orchestrator <name>', 'stacks always run on the Tallship cluster', 'swarm']);
}

function listCommand(context: Context): Command {
  const load = async (): Promise<StackRow[]> => {
    const services = await (await context.control()).list('SERVICE', { labels: [stackLabel] });
    const byStack = Map.groupBy(services, ({ spec }) => spec.labels[stackLabel] ?? '');
    const rows = [...byStack].map(([name, members]) => ({ name, services: members.length }));
    return rows.toSorted((a, b) => a.name.localeCompare(b.name));
  };
  const command = new Command('ls').alias('list').description('List stacks');
  return withShowFlags(command).action((flags: ShowFlags) =>
    showList(context, { listing: stackListing, load, from: 'cluster' }, flags),
  );
}

async function servicesOf(context: Context, stack: string): Promise<ServiceRow[]> {
  const services = await loadServices(context, { labels: [`${stackLabel}=${stack}`] });
  if (services.length === 0) throw noStack(stack);
  return services;
}

function tasksCommand(context: Context): Command {
  const command = new Command('ps').description('List the tasks of a stack').argument('<stack>');
  return withTaskFlags(command).action((stack: string, flags: TaskFlags) =>
    showTasks(
      context,
      async (narrow) => {
        const serviceIds = (await servicesOf(context, stack)).map(({ service }) => service.id);
        return (await context.control()).list('TASK', { ...narrow, serviceIds });
      },
      flags,
    ),
  );
}

function servicesCommand(context: Context): Command {
  const command = new Command('services').description('List the services of a stack').argument('<stack>');
  return withShowFlags(command).action(async (stack: string, flags: ShowFlags) => {
    const load = (): Promise<ServiceRow[]> => servicesOf(context, stack);
    await showList(context, { listing: serviceListing, load, from: 'cluster' }, flags);
  });
}
