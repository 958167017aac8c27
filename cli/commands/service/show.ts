import { Command } from 'commander';
import type { ListRequestInput } from '../../../proto/gen/tallship/v1/ListRequest.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { PublishedPort } from '../../../proto/gen/tallship/v1/PublishedPort.ts';
import {
  compareTaskStates,
  optionsOf,
  isFinal,
  isGlobal,
  isJob,
  isUpToDate,
  scheduleLabel,
  type Node,
  type Service,
  type Task,
} from '../../../proto/model/index.ts';
import { describeCrashLoop } from '../../../proto/model/services/crash-loop.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { nodesByAnyId } from '../../../proto/model/cluster/node-ids.ts';
import { isAdoptable } from '../../../proto/model/cluster/outage.ts';
import { appliesPolicies, isEnforced } from '../../../proto/model/network/policy-problems.ts';
import { listCountedServices, narrowByFilters, type CountedService } from '../../../proto/rpc/objects/list.ts';
import { expandPorts, formatPorts } from '../../../proto/model/network/port-range.ts';
import { isTerminal, note } from '../../base/io.ts';
import type { Context } from '../../context.ts';
import type { Listing } from '../../output/list.ts';
import { matcherOf } from '../../output/match.ts';
import { withoutDigest } from '../image/names.ts';
import { showList, withShowFlags, type ShowFlags } from '../shared/show-list.ts';
import { ago, shortId, shorten } from '../../output/units.ts';
import { findNode } from '../shared/nodes.ts';
import { concerning, isForReading, noteProblemsOfServices, noteSelected, problemsIfKnown } from '../shared/problems.ts';

export interface ServiceRow extends CountedService {
  /** How many tasks are ready. It is read only for a service that has a listed problem. */
  readonly ready?: number;
}

const serviceListing: Listing<ServiceRow> = {
  id: ({ service }, full) => shortId(service.id, full),
  labels: ({ service }) => service.spec.labels,
  raw: ({ service }) => service,
  // In templates and JSON, `Replicas` is the bare count, without the table's remarks such as "(stopped)", and `Ports` lists single ports.
  fields: {
    Replicas: replicasOf,
    Ports: ({ service }) => describePorts(expandPorts(shownPorts(service))),
    CrashLooping: ({ counts }) => String(counts.crashing ?? 0),
  },
  filters: { mode: ({ service }, mode) => hasMode(service, mode.toLowerCase()) },
  columns: [
    { title: 'ID', spare: 1, value: ({ service }, full) => shortId(service.id, full) },
    { title: 'NAME', value: ({ service }) => service.spec.name },
    { title: 'MODE', value: ({ service }) => modeOf(service) },
    { title: 'REPLICAS', value: (row) => replicasOf(row) + remarkOf(row) },
    { title: 'IMAGE', spare: 2, value: ({ service }) => withoutDigest(service.spec.task.container.image) },
    { title: 'PORTS', value: ({ service }) => portsOf(service) },
    { title: 'UPDATE', wide: true, value: ({ service }) => updateOf(service) },
  ],
};

function modeOf({ spec: { mode, labels } }: Service): string {
  const schedule = labels[scheduleLabel];
  return `${mode.toLowerCase().replace('_', '-')}${schedule === undefined ? '' : ` at ${schedule}`}`;
}

/**
 * Whether a service matches the `mode` filter, which is a prefix. A complete mode name matches exactly: `replicated` does not select
 * replicated jobs.
 */
function hasMode(service: Service, mode: string): boolean {
  return modeOf(service).startsWith(mode) && !(isJob(service.spec.mode) && ['replicated', 'global'].includes(mode));
}

function replicasOf({ service, counts: { running, desired, completed } }: ServiceRow): string {
  const { mode, replicas } = service.spec;
  const counts = `${running}/${isGlobal(mode) ? desired : replicas}`;
  return isJob(mode) ? `${counts} (${completed} completed)` : counts;
}

function remarkOf({ service, ready = Infinity, counts: { running, crashing } }: ServiceRow): string {
  if (service.stopped === true) return ' (stopped)';
  if (crashing !== undefined) return ` (${crashing} in a crash loop)`;
  if (ready < running) return ` (${ready} ready)`;
  const policy = optionsOf(service).autoscale;
  if (policy === undefined || service.autoscale === undefined) return '';
  const state = service.spec.replicas === 0 ? ', off' : service.autoscale.limited ? ', limited' : '';
  return ` (auto ${policy.min}-${policy.max}${state})`;
}

const shownPorts = ({ ports, spec }: Service): PublishedPort[] => (ports.length > 0 ? ports : spec.ports);

export function portsOf(service: Service): string {
  return describePorts(shownPorts(service));
}

function describePorts(ports: readonly PublishedPort[]): string {
  return ports
    .map((port) => {
      const published = port.publishedPort === 0 ? '?' : formatPorts(port, 'publishedPort');
      return `${positionOf(port)}:${published}->${formatPorts(port, 'targetPort')}/${port.protocol.toLowerCase()}`;
    })
    .join(', ');
}

/** Where a port is published: `*` for every node, `host` for the tasks' nodes, or one address. */
function positionOf({ hostIp, mode }: PublishedPort): string {
  const address = hostIp.includes(':') ? `[${hostIp}]` : hostIp;
  if (mode === 'HOST') return address === '' ? 'host' : `host:${address}`;
  return address === '' ? '*' : address;
}

function updateOf({ update }: Service): string {
  const state = update.state === 'UPDATE_NONE' ? '' : update.state.toLowerCase().replaceAll('_', ' ');
  return update.message === '' ? state : `${state}: ${update.message}`;
}

export async function loadServices(context: Context, request: ListRequestInput): Promise<ServiceRow[]> {
  const control = await context.control();
  const rows = await control.call((api, options) => listCountedServices((page) => api.list(page, options), request));
  return rows.toSorted((a, b) => a.service.spec.name.localeCompare(b.service.spec.name));
}

function requestOf({ filter = [] }: ShowFlags): ListRequestInput {
  return narrowByFilters((key) =>
    filter.filter((text) => text.startsWith(`${key}=`)).map((text) => text.slice(key.length + 1)),
  );
}

export interface TaskRow {
  readonly task: Task;
  /** The hostname of the task's node, or the node's ID if it has been removed. */
  readonly node: string;
  readonly nowMs: number;
  /** Whether the task's service has a network policy that the task's node does not enforce. */
  readonly isUnprotected?: boolean;
}

const taskListing: Listing<TaskRow> = {
  id: ({ task }, full) => shortId(task.id, full),
  raw: ({ task }) => task,
  labels: ({ task }) => task.labels,
  fields: {
    Ports: ({ task }) =>
      expandPorts(task.status.ports)
        .map((port) => `*:${port.publishedPort}->${port.targetPort}/${port.protocol.toLowerCase()}`)
        .join(','),
  },
  filters: {
    name: ({ task }, name) =>
      `${task.serviceName}.${task.slot || task.nodeId}.${task.id}`.toLowerCase().startsWith(name.toLowerCase()),
    node: ({ task, node }, name) => task.nodeId === name || node.toLowerCase().startsWith(name.toLowerCase()),
    service: ({ task }, name) => [task.serviceName, task.serviceId, shortId(task.serviceId)].includes(name),
  },
  columns: [
    { title: 'ID', spare: 3, value: ({ task }, full) => shortId(task.id, full) },
    { title: 'NAME', value: ({ task }) => taskName(task) },
    {
      title: 'IMAGE',
      spare: 1,
      value: ({ task }, full) => (full ? task.spec.container.image : withoutDigest(task.spec.container.image)),
    },
    { title: 'NODE', value: ({ task, node }, full) => (node === task.nodeId ? shortId(node, full) : node) },
    { title: 'DESIRED STATE', spare: 2, value: ({ task }) => stateName(desiredStateOf(task)) },
    {
      title: 'CURRENT STATE',
      value: ({ task, nowMs }) => `${stateName(task.status.state)} ${ago(task.status.atMs, nowMs)}`,
    },
    {
      title: 'ERROR',
      detail: true,
      value: ({ task, nowMs, isUnprotected }, full) =>
        shorten(
          reasonOf(task) ||
            (describeCrashLoop(task, nowMs) ?? (isUnprotected ? 'its node does not enforce the network policy' : '')),
          80,
          full ||
            task.status.state === 'PENDING' ||
            isAdoptable(task) ||
            awaitsDomain(task) ||
            task.waitsFor !== undefined,
        ),
    },
    { title: 'CONTAINER', wide: true, value: ({ task }, full) => shortId(task.status.containerId, full) },
  ],
};

/**
 * The desired state to show for a task. A task that exited by itself will not run again, so it is shown as complete or shut down even if
 * its stored desired state is RUNNING.
 */
function desiredStateOf({ desiredState, status }: Task): Task['desiredState'] {
  if (!isFinal(status.state) || compareTaskStates(desiredState, 'RUNNING') > 0) return desiredState;
  return status.state === 'COMPLETE' ? 'COMPLETE' : 'SHUTDOWN';
}

export function taskName({ serviceName, slot, nodeId }: Task): string {
  return `${serviceName}.${slot === 0 ? nodeId.slice(0, 12) : slot}`;
}

/** Formats a task state as Swarm does: `TASK_READY` becomes `Ready`. */
function stateName(state: string): string {
  const word = state.replace(/^TASK_/, '').toLowerCase();
  return word.slice(0, 1).toUpperCase() + word.slice(1);
}

/** The task states in which the status message is worth showing, because it says why the task waits for a node or why it ended. */
const statesWithReason = new Set(['NEW', 'PENDING', 'FAILED', 'REJECTED', 'ORPHANED']);

/**
 * Whether a task with a domain has started its process but is not ready yet. Its status message then names the port or check that it waits
 * for.
 */
function awaitsDomain(task: Task): boolean {
  return task.status.state === 'STARTING' && task.status.pid !== 0 && optionsOf(task).domain !== undefined;
}

function reasonOf(task: Task): string {
  const { status, storage } = task;
  if (status.error !== '') return status.error;
  if (task.waitsFor !== undefined) return task.waitsFor;
  return statesWithReason.has(status.state) || awaitsDomain(task) ? status.message : (storage?.warning ?? '');
}

export function hostnames(nodes: readonly Node[]): ReadonlyMap<string, string> {
  return new Map([...nodesByAnyId(nodes)].map(([id, { description }]) => [id, description.hostname]));
}

/** Builds the rows of a task list, sorted by service and slot, with the newest task of each slot first. */
async function taskRows(context: Context, tasks: readonly Task[]): Promise<TaskRow[]> {
  const nodes = await (await context.control()).list('NODE');
  const names = hostnames(nodes);
  const unprotected = await unprotectedTasks(context, tasks, nodes);
  const order = (a: Task, b: Task): number =>
    a.serviceName.localeCompare(b.serviceName) ||
    a.slot - b.slot ||
    // Sort by node only for global services, where the node takes the place of the slot. The tasks of a replica may be on different nodes.
    (a.slot === 0 ? a.nodeId.localeCompare(b.nodeId) : 0) ||
    b.createdAtMs - a.createdAtMs;
  const nowMs = context.io.clock.now();
  return tasks.toSorted(order).map((task) => ({
    task,
    node: names.get(task.nodeId) ?? task.nodeId,
    nowMs,
    isUnprotected: unprotected.has(task),
  }));
}

async function unprotectedTasks(context: Context, tasks: readonly Task[], nodes: readonly Node[]): Promise<Set<Task>> {
  const unable = new Set(nodes.filter((node) => !appliesPolicies(node)).map(({ id }) => id));
  const exposed = tasks.filter(({ nodeId, status }) => status.state === 'RUNNING' && unable.has(nodeId));
  const ids = [...new Set(exposed.map(({ serviceId }) => serviceId))];
  const services = ids.length === 0 ? [] : await (await context.control()).list('SERVICE', { ids });
  const ruled = new Set(services.filter((service) => isEnforced(optionsOf(service).policy)).map(({ id }) => id));
  return new Set(exposed.filter(({ serviceId }) => ruled.has(serviceId)));
}

export type TaskFlags = ShowFlags & { readonly resolve: boolean; readonly all?: boolean };

export function withTaskFlags(command: Command): Command {
  return withShowFlags(command)
    .option('-a, --all', 'also show the ended tasks of earlier versions, which a terminal hides')
    .option('--no-resolve', 'show service and node IDs instead of names');
}

const unresolved: Readonly<Record<string, (row: TaskRow) => string>> = {
  NAME: ({ task }) => `${task.serviceId}.${task.slot || task.nodeId}`,
  NODE: ({ task }) => task.nodeId,
};

export async function showTasks(
  context: Context,
  tasks: (narrow: ListRequestInput) => Promise<readonly Task[]>,
  flags: TaskFlags,
): Promise<void> {
  const columns = flags.resolve
    ? taskListing.columns
    : taskListing.columns.map((column) => ({ ...column, value: unresolved[column.title] ?? column.value }));
  const filter = await Promise.all((flags.filter ?? []).map((text) => resolveNodeFilter(context, text)));
  const isForReader = isTerminal(context.io.stdout) && !flags.quiet && flags.format === undefined;
  const isTable = [undefined, 'table', 'wide'].includes(flags.output);
  const asksForHistory = flags.all === true || filter.some((text) => /^(id|desired-state|current-state)=/.test(text));
  let hidden = 0;
  const load = async (): Promise<TaskRow[]> => {
    const all = await tasks(requestOf(flags));
    const shown = isForReader && isTable && !asksForHistory ? await withoutHistory(context, all) : all;
    hidden = all.length - shown.length;
    return taskRows(context, shown);
  };
  await showList(context, { listing: { ...taskListing, columns }, load, from: 'cluster' }, { ...flags, filter });
  if (hidden > 0)
    note(context.io, `${hidden} ended ${hidden === 1 ? 'task' : 'tasks'} of earlier versions not shown; use --all`);
}

async function withoutHistory(context: Context, tasks: readonly Task[]): Promise<readonly Task[]> {
  const ids = [...new Set(tasks.filter(({ status }) => isFinal(status.state)).map(({ serviceId }) => serviceId))];
  if (ids.length === 0) return tasks;
  const services = new Map((await (await context.control()).list('SERVICE', { ids })).map((one) => [one.id, one]));
  return tasks.filter((task) => !isHistory(task, services.get(task.serviceId)));
}

/**
 * Whether a task has ended and belongs to an earlier version of its service. A failed task of a service that rolled back is an exception,
 * because it explains the service's present state.
 */
export function isHistory(task: Task, service: Service | undefined): boolean {
  const { state, error } = task.status;
  if (service === undefined || !isFinal(state) || isUpToDate(task, service)) return false;
  return error === '' || !service.update.state.startsWith('ROLL');
}

/**
 * Resolves a `node=` filter to a node ID, so that `node=h1` selects h1 and not h10. A value that names no single node remains a hostname
 * prefix.
 */
async function resolveNodeFilter(context: Context, filter: string): Promise<string> {
  const reference = /^node=(.+)/.exec(filter)?.[1];
  if (reference === undefined) return filter;
  if (reference === 'self') return `node=${(await findNode(context, reference)).id}`;
  const nodes = await (await context.control()).list('NODE');
  const [node, other] = nodes.filter(({ id, description }) => [description.hostname, shortId(id)].includes(reference));
  return node === undefined || other !== undefined ? filter : `node=${node.id}`;
}

/** Prints a table of services, and below it their listed problems. */
export async function showServices(
  context: Context,
  loadRows: () => Promise<ServiceRow[]>,
  flags: ShowFlags,
): Promise<void> {
  const show = (load: () => Promise<ServiceRow[]>): Promise<void> =>
    showList(context, { listing: serviceListing, load, from: 'cluster' }, flags);
  if (flags.watch === true || !isForReading(flags)) return show(loadRows);
  const rows = (await loadRows()).filter(matcherOf(serviceListing, flags.filter ?? []));
  const problems = rows.length === 0 ? [] : await problemsIfKnown(context);
  await show(() => withReadyCounts(context, rows, problems));
  noteSelected(context, problems, concerning(rows.map(({ service }) => service)));
}

/** Adds the count that a service's problem and the dashboard show, because REPLICAS also counts running tasks that are not ready. */
async function withReadyCounts(
  context: Context,
  rows: ServiceRow[],
  problems: readonly OpenProblem[],
): Promise<ServiceRow[]> {
  const listed = new Set(problems.flatMap((entry) => entry.serviceIds));
  const serviceIds = rows.flatMap(({ service: { id, spec } }) => (listed.has(id) && !isJob(spec.mode) ? id : []));
  if (serviceIds.length === 0) return rows;
  const tasks = await (await context.control()).list('TASK', { serviceIds });
  const ready = Map.groupBy(tasks.filter(isServing), ({ serviceId }) => serviceId);
  return rows.map((row) =>
    serviceIds.includes(row.service.id) ? { ...row, ready: ready.get(row.service.id)?.length ?? 0 } : row,
  );
}

export function listCommand(context: Context): Command {
  const command = new Command('ls').alias('list').description('List services');
  return withShowFlags(command).action((flags: ShowFlags) =>
    showServices(context, () => loadServices(context, requestOf(flags)), flags),
  );
}

export function tasksCommand(context: Context): Command {
  const command = new Command('ps').description('List the tasks of services').argument('<service...>');
  return withTaskFlags(command).action(async (references: string[], flags: TaskFlags) => {
    const control = await context.control();
    const services = await Promise.all(references.map((reference) => control.get('SERVICE', reference)));
    const serviceIds = services.map(({ id }) => id);
    await showTasks(context, (narrow) => control.list('TASK', { ...narrow, serviceIds }), flags);
    for (const { spec, autoscale } of flags.quiet ? [] : services)
      if (autoscale !== undefined) note(context.io, `autoscaling of ${spec.name}: ${autoscale.message}`);
    await noteProblemsOfServices(context, flags, services);
  });
}
