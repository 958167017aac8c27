import { Command, Option } from 'commander';
import type { ContainerInfo } from 'dockerode';
import type { Clock } from '../../../proto/base/clock.ts';
import type { PublishedPort } from '../../../proto/gen/tallship/v1/PublishedPort.ts';
import { isFinal, type Service, type Task } from '../../../proto/model/index.ts';
import { stackLabel, stackOf } from '../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { expandPorts, formatPorts, portsTo } from '../../../proto/model/network/port-range.ts';
import { print } from '../../base/io.ts';
import type { Context } from '../../context.ts';
import { printList, type ListFlags, type Listing } from '../../output/list.ts';
import { fieldsOf } from '../../output/table.ts';
import { ago, shorten, shortId } from '../../output/units.ts';
import { topCommand as topOfContainer } from '../container/show.ts';
import { splitTag, withoutDigest, withTag } from '../image/names.ts';
import { repeated } from '../shared/repeated-option.ts';
import { notSupported, withUnsupported } from '../shared/unsupported.ts';
import { findReplicas, hasProcess, indexOption, replicasOf, type IndexFlags } from '../stack/run/process-commands.ts';
import { shortName, type StackFlags } from '../stack/select.ts';
import { deployedServices, runCommand, verb } from './translate.ts';

interface Row {
  readonly stack: string;
  readonly task: Task;
  readonly hostname: string;
  readonly ports: readonly PublishedPort[];
  /** The task's container, or undefined if its node does not answer. Only the node knows the image's command and health check. */
  readonly container: ContainerInfo | undefined;
}

async function loadRows(context: Context, flags: StackFlags, names: readonly string[]): Promise<Row[]> {
  const { stack, services } = await deployedServices(context, flags, names);
  const tasks = await replicasOf(context, services);
  const all = await (await context.control()).list('NODE');
  const nodes = all.filter(({ id }) => tasks.some(({ nodeId }) => nodeId === id));
  const query = { all: true, filters: JSON.stringify({ label: [`${stackLabel}=${stack}`] }) };
  const lists = nodes
    .filter(({ status }) => status.state === 'READY')
    .map(async ({ id }) =>
      (await context.engine(id)).json<ContainerInfo[]>('GET', '/containers/json', { query }).catch(() => []),
    );
  const containers = new Map((await Promise.all(lists)).flat().map((one) => [one.Id, one]));
  return tasks.map((task) => ({
    stack,
    task,
    hostname: nodes.find(({ id }) => id === task.nodeId)?.description.hostname ?? task.nodeId,
    ports: hasProcess(task) ? portsOf(task, services) : [],
    container: containers.get(task.status.containerId),
  }));
}

function portsOf(task: Task, services: readonly Service[]): PublishedPort[] {
  const own = services.find(({ id }) => id === task.serviceId)?.ports ?? [];
  return [...own.filter(({ mode }) => mode === 'INGRESS'), ...task.status.ports];
}

function nameOf({ serviceName, slot, nodeId }: Task): string {
  return `${serviceName}.${slot || nodeId}`;
}

function stateOf({ container, task }: Row): string {
  return container?.State ?? (isFinal(task.status.state) ? 'exited' : 'unknown');
}

function addressOf(port: PublishedPort, anyAddress = '0.0.0.0'): string {
  const host = port.hostIp || anyAddress;
  return `${host.includes(':') ? `[${host}]` : host}:${formatPorts(port, 'publishedPort')}`;
}

function describePorts(ports: readonly PublishedPort[]): string {
  return ports
    .map((port) => `${addressOf(port)}->${formatPorts(port, 'targetPort')}/${port.protocol.toLowerCase()}`)
    .join(', ');
}

function containerListing(clock: Clock): Listing<Row> {
  return {
    id: ({ task }) => task.status.containerId,
    labels: ({ container }) => container?.Labels ?? {},
    fields: {
      ID: ({ task }, full) => shortId(task.status.containerId, full),
      Names: ({ task }) => nameOf(task),
      Project: ({ stack }) => stack,
      State: stateOf,
      Ports: ({ ports }) => describePorts(expandPorts(ports)),
      Health: ({ container }) =>
        /\((?:health: )?(starting|healthy|unhealthy)\)/.exec(container?.Status ?? '')?.[1] ?? '',
      ExitCode: ({ task }) => String(task.status.exitCode ?? 0),
    },
    columns: [
      { title: 'NAME', value: ({ task }) => nameOf(task) },
      { title: 'IMAGE', spare: 3, value: ({ task }) => withoutDigest(task.spec.container.image) },
      {
        title: 'COMMAND',
        spare: 1,
        value: ({ container }, full) => JSON.stringify(shorten(container?.Command ?? '', 20, full)),
      },
      { title: 'SERVICE', spare: 4, value: ({ stack, task }) => shortName(stack, task.serviceName) },
      { title: 'CREATED', spare: 2, value: ({ task }) => ago(task.createdAtMs, clock.now()) },
      { title: 'STATUS', value: (row) => row.container?.Status ?? stateOf(row) },
      { title: 'PORTS', value: ({ ports }) => describePorts(ports) },
      { title: 'NODE', value: ({ hostname }) => hostname },
    ],
  };
}

interface PsFlags extends ListFlags {
  readonly all?: boolean;
  readonly services?: boolean;
  readonly status?: string[];
  readonly filter?: string;
}

export function psCommand(context: Context): Command {
  const { io } = context;
  return verb<PsFlags>('ps', 'List containers', async (names, flags) => {
    const filtered = /^status=(.+)/.exec(flags.filter ?? '')?.slice(1) ?? [];
    if (flags.filter !== undefined && filtered.length === 0)
      throw notSupported(`--filter ${flags.filter}`, 'use status=STATE');
    const states = [...(flags.status ?? []), ...filtered];
    const rows = (await loadRows(context, flags, names)).filter((row) =>
      states.length > 0 ? states.includes(stateOf(row)) : flags.all || !['exited', 'created'].includes(stateOf(row)),
    );
    if (flags.services) {
      for (const name of new Set(rows.map(({ stack, task }) => shortName(stack, task.serviceName)))) print(io, name);
    } else if (flags.format === 'json' && !flags.quiet) {
      for (const row of rows) print(io, JSON.stringify(jsonOf(io.clock, row, flags.trunc === false)));
    } else await printList(io, containerListing(context.io.clock), rows, flags.quiet ? { quiet: true } : flags);
  })
    .option('-a, --all', 'show stopped containers too')
    .option('-q, --quiet', 'print only container IDs')
    .option('--services', 'print only service names')
    .addOption(repeated('--status <state>', 'show only containers in this state, such as running or exited'))
    .option('--filter <status=STATE>', 'the same as --status')
    .option('--format <template>', "format each row with a Go template, 'table TEMPLATE' or 'json'")
    .option('--orphans', 'show services that are not in the file too, which is the default')
    .option('--no-trunc', 'show full IDs and commands');
}

function jsonOf(clock: Clock, row: Row, full: boolean): object {
  const publishers = expandPorts(row.ports).map(({ hostIp, targetPort, publishedPort, protocol }) => ({
    URL: hostIp || '0.0.0.0',
    TargetPort: targetPort,
    PublishedPort: publishedPort,
    Protocol: protocol.toLowerCase(),
  }));
  return {
    ...fieldsOf(containerListing(clock), row, full),
    ExitCode: row.task.status.exitCode ?? 0,
    Publishers: publishers,
  };
}

function withTableFlags(command: Command, quiet: string): Command {
  return command
    .addOption(new Option('--format <format>', 'output format').choices(['table', 'json']))
    .option('-q, --quiet', quiet);
}

/** Prints one of Compose's lists other than `ps`. Their JSON format is a single array, whereas `ps` prints one object per line. */
async function printTable<T>(
  { io }: Context,
  listing: Listing<T>,
  rows: readonly T[],
  flags: ListFlags,
): Promise<void> {
  if (flags.quiet) for (const id of new Set(rows.map((row) => listing.id(row, true)))) print(io, id);
  else if (flags.format === 'json') print(io, JSON.stringify(rows.map((row) => fieldsOf(listing, row, true))));
  else await printList(io, listing, rows, {});
}

export function imagesCommand(context: Context): Command {
  const partsOf = ({ task }: Row): (string | undefined)[] =>
    splitTag(withTag(withoutDigest(task.spec.container.image)));
  const listing: Listing<Row> = {
    id: ({ container }) => container?.ImageID.replace('sha256:', '') ?? '',
    fields: { ID: ({ container }) => container?.ImageID ?? '', ContainerName: ({ task }) => nameOf(task) },
    columns: [
      { title: 'CONTAINER', value: ({ task }) => nameOf(task) },
      { title: 'REPOSITORY', value: (row) => partsOf(row)[0] ?? '' },
      { title: 'TAG', value: (row) => partsOf(row)[1] ?? '' },
      { title: 'IMAGE ID', value: ({ container }, full) => shortId(container?.ImageID ?? '', full) },
    ],
  };
  const command = verb<ListFlags>('images', 'List the images of the containers', async (names, flags) =>
    printTable(context, listing, await loadRows(context, flags, names), flags),
  );
  return withTableFlags(command, 'print only image IDs');
}

export function listCommand(context: Context): Command {
  const listing: Listing<[name: string, services: Service[]]> = {
    id: ([name]) => name,
    columns: [
      { title: 'NAME', value: ([name]) => name },
      {
        title: 'STATUS',
        value: ([, services]) =>
          [...Map.groupBy(services, ({ stopped }) => (stopped ? 'exited' : 'running'))]
            .map(([state, { length }]) => `${state}(${length})`)
            .toSorted()
            .join(', '),
      },
    ],
  };
  const command = new Command('ls').description('List stacks').option('-a, --all', 'show stopped stacks too');
  withUnsupported(command, ['--filter <filter>', 'use `tsctl stack ls --filter`']);
  return withTableFlags(command, 'print only names').action(async (flags: ListFlags & { all?: boolean }) => {
    const services = await (await context.control()).list('SERVICE', { labels: [stackLabel] });
    const rows = [...Map.groupBy(services, ({ spec }) => stackOf(spec) ?? '')]
      .filter(([, own]) => flags.all || own.some(({ stopped }) => !stopped))
      .toSorted(([a], [b]) => a.localeCompare(b));
    await printTable(context, listing, rows, flags);
  });
}

export function portCommand(context: Context): Command {
  const command = new Command('port')
    .description("Print the address at which a service's port is published")
    .argument('<service>')
    .argument('<port>', "the container's port")
    .option(...indexOption)
    .addOption(new Option('--protocol <protocol>', 'protocol of the port').choices(['tcp', 'udp']).default('tcp'));
  return command.action(async (name: string, target: string) => {
    const flags = command.optsWithGlobals<StackFlags & IndexFlags & { protocol: string }>();
    const [task] = await findReplicas(context, name, flags, hasProcess);
    const control = await context.control();
    const ranges = portsOf(task, [await control.get('SERVICE', task.serviceId)]);
    const port = portsTo(ranges, Number(target)).find(
      ({ targetPort, protocol }) => String(targetPort) === target && protocol.toLowerCase() === flags.protocol,
    );
    if (port === undefined)
      throw new AppError('notFound', `service ${name} does not publish port ${target}/${flags.protocol}`);
    // Print 0.0.0.0 only if the port is reachable on this machine, because scripts connect to the result. Otherwise print the address of
    // the task's node.
    const isHere = port.mode === 'INGRESS' && !context.isRemote;
    print(context.io, addressOf(port, isHere ? undefined : (await control.get('NODE', task.nodeId)).status.address));
  });
}

export function topCommand(context: Context): Command {
  return verb('top', 'List the processes of the containers', async (names, flags) => {
    const { services } = await deployedServices(context, flags, names);
    for (const task of (await replicasOf(context, services)).filter(hasProcess)) {
      print(context.io, nameOf(task));
      context.node = task.nodeId;
      await runCommand(topOfContainer(context), {}, [task.status.containerId]);
      print(context.io, '');
    }
  });
}
