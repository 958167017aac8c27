import { Command } from 'commander';
import { concernsStack } from '../../../proto/model/health/problem-scope.ts';
import type { Service } from '../../../proto/model/index.ts';
import { inStack, stackLabel, stackOf } from '../../../proto/model/stacks/stack.ts';
import type { Context } from '../../context.ts';
import type { Listing } from '../../output/list.ts';
import { matcherOf } from '../../output/match.ts';
import {
  loadServices,
  showServices,
  showTasks,
  withTaskFlags,
  type ServiceRow,
  type TaskFlags,
} from '../service/show.ts';
import { noteProblems, noteProblemsOfServices } from '../shared/problems.ts';
import { repeated } from '../shared/repeated-option.ts';
import { showList, withShowFlags, type ShowFlags } from '../shared/show-list.ts';
import { copyCommand, execCommand } from './run/process-commands.ts';
import { configCommand } from './config.ts';
import { deployCommand } from './deploy.ts';
import { diffCommand } from './diff.ts';
import { envCommand } from './env/index.ts';
import { historyCommand } from './history.ts';
import { importCommand } from './import/index.ts';
import { checkpointCommand } from './checkpoint.ts';
import { lifecycleCommands } from './lifecycle.ts';
import { logsCommand } from './logs.ts';
import { describeExpiry, listPreviews } from './deploy/preview.ts';
import { rollbackCommand } from './rollback.ts';
import { previewOption, withComposeFlags } from './read-compose.ts';
import { removeCommand } from './remove.ts';
import { runCommand } from './run/run.ts';
import { noStack, pickService, resolveStack, stackArgument, withStackFlags, type StackFlags } from './select.ts';
import { statusCommand } from './status/status.ts';
import { waitCommand } from './wait.ts';
import { withUnsupported } from '../shared/unsupported.ts';

interface StackRow {
  readonly name: string;
  readonly services: number;
  readonly previewOf?: string;
  readonly expires?: string;
}

const stackListing: Listing<StackRow> = {
  id: ({ name }) => name,
  columns: [
    { title: 'NAME', value: ({ name }) => name },
    { title: 'SERVICES', value: ({ services }) => String(services) },
  ],
};

const previewColumns: Listing<StackRow>['columns'] = [
  { title: 'PREVIEW OF', value: ({ previewOf = '' }) => previewOf },
  { title: 'EXPIRES', value: ({ expires = '' }) => expires },
];

export function stackCommand(context: Context): Command {
  const command = new Command('stack')
    .description('Deploy and manage Compose stacks')
    .enablePositionalOptions()
    .addCommand(deployCommand(context))
    .addCommand(statusCommand(context))
    .addCommand(logsCommand(context))
    .addCommand(waitCommand(context))
    .addCommand(diffCommand(context))
    .addCommand(envCommand(context))
    .addCommand(historyCommand(context))
    .addCommand(rollbackCommand(context))
    .addCommand(checkpointCommand(context))
    .addCommand(listCommand(context))
    .addCommand(tasksCommand(context))
    .addCommand(servicesCommand(context))
    .addCommand(withComposeFlags(runCommand(context)).option(...previewOption))
    .addCommand(withStackFlags(execCommand(context)))
    .addCommand(withStackFlags(copyCommand(context)))
    .addCommand(importCommand(context))
    .addCommand(removeCommand(context))
    .addCommand(configCommand(context));
  for (const one of lifecycleCommands(context)) command.addCommand(one);
  const hint = "for Docker Compose's commands and flags, use `tsctl compose`";
  for (const one of command.commands) if (['deploy', 'rm'].includes(one.name())) one.showHelpAfterError(hint);
  command.showHelpAfterError(`flags such as -p go after the command; to scale, use \`tsctl service scale\`\n${hint}`);
  return withUnsupported(command, ['--orchestrator <name>', 'stacks always run on the Tallship cluster', 'swarm']);
}

function listCommand(context: Context): Command {
  const listing = { ...stackListing };
  const load = async (): Promise<StackRow[]> => {
    const control = await context.control();
    const [services, previews] = await Promise.all([
      control.list('SERVICE', { labels: [stackLabel] }),
      listPreviews(context),
    ]);
    const byStack = Map.groupBy(services, ({ spec }) => stackOf(spec) ?? '');
    const rows = [...new Set([...byStack.keys(), ...previews.keys()])].map((name): StackRow => {
      const preview = previews.get(name);
      const row = { name, services: byStack.get(name)?.length ?? 0 };
      return preview ? { ...row, previewOf: preview.settings.original, expires: describeExpiry(preview) } : row;
    });
    listing.columns = [...stackListing.columns, ...(previews.size > 0 ? previewColumns : [])];
    return rows.toSorted((a, b) => a.name.localeCompare(b.name));
  };
  const command = new Command('ls').alias('list').description('List stacks');
  return withShowFlags(command).action(async (flags: ShowFlags) => {
    let rows: StackRow[] = [];
    await showList(context, { listing, load: async () => (rows = await load()), from: 'cluster' }, flags);
    const shown = rows.filter(matcherOf(listing, flags.filter ?? []));
    if (flags.watch !== true && shown.length > 0)
      await noteProblems(context, flags, (entry) => shown.some(({ name }) => concernsStack(entry, name)));
  });
}

type ListFlags = StackFlags & { readonly service?: string[] };

function listingCommand(name: string, description: string): Command {
  return withStackFlags(new Command(name).description(description).argument(...stackArgument)).addOption(
    repeated('-s, --service <name>', 'show only this service'),
  );
}

async function servicesOf(context: Context, stack: string, flags: ListFlags): Promise<ServiceRow[]> {
  const rows = await loadServices(context, inStack(stack));
  if (rows.length === 0) throw await noStack(context, flags, stack);
  const byName = new Map(rows.map((row) => [row.service.spec.name, row]));
  const named = flags.service?.map((name) => pickService(stack, byName, name)) ?? [];
  return named.length === 0 ? rows : rows.filter((row) => named.includes(row));
}

function tasksCommand(context: Context): Command {
  const command = listingCommand('ps', 'List the tasks of a stack');
  return withTaskFlags(command).action(async (given: string | undefined, flags: TaskFlags & ListFlags) => {
    const stack = await resolveStack(context, flags, given);
    let services: Service[] = [];
    await showTasks(
      context,
      async (narrow) => {
        services = (await servicesOf(context, stack, flags)).map(({ service }) => service);
        const serviceIds = services.map(({ id }) => id);
        return (await context.control()).list('TASK', { ...narrow, serviceIds });
      },
      flags,
    );
    await noteProblemsOfServices(context, flags, services);
  });
}

function servicesCommand(context: Context): Command {
  const command = listingCommand('services', 'List the services of a stack');
  return withShowFlags(command).action(async (given: string | undefined, flags: ShowFlags & ListFlags) => {
    const stack = await resolveStack(context, flags, given);
    await showServices(context, () => servicesOf(context, stack, flags), flags);
  });
}
