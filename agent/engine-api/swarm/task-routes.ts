import { pipeline } from 'node:stream/promises';
import { isUpToDate, type Service, type Task } from '../../../proto/model/index.ts';
import { nodesByAnyId, withCurrentNode } from '../../../proto/model/node-ids.ts';
import { narrowByFilters } from '../../../proto/rpc/list.ts';
import type { Exchange } from '../exchange.ts';
import type { Filters } from '../filters.ts';
import { bindRoutes, type Routes } from '../routes.ts';
import type { Cluster } from './cluster.ts';
import { sendLogs } from './logs.ts';
import { contextOf } from './context.ts';
import { desiredStateOf, showTask, type ShownParts } from './task-object.ts';

/** Longer lists are streamed, because all tasks together can exceed the maximum length of a string. */
const batchTasksMax = 1000;

export function taskRoutes(cluster: Cluster): Routes {
  return bindRoutes(cluster, {
    'GET /tasks read-only': list,
    'GET /tasks/{id} read-only': async (_, exchange) => {
      const [task] = await show(cluster, [await cluster.find('TASK', exchange.parameter('id'))]);
      exchange.send(200, task);
    },
    'GET /tasks/{id}/logs read-only': async (_, exchange) => {
      const { id, spec } = await cluster.find('TASK', exchange.parameter('id'));
      await sendLogs(cluster, exchange, { taskIds: [id] }, spec.container.tty);
    },
  });
}

async function list(cluster: Cluster, exchange: Exchange): Promise<void> {
  const filters = exchange.filters([
    'desired-state',
    'id',
    'label',
    'name',
    'node',
    'runtime',
    'service',
    '_up-to-date',
  ]);
  const services = await Promise.all(filters.get('service').map((reference) => cluster.find('SERVICE', reference)));
  const nodes = await Promise.all(filters.get('node').map((reference) => cluster.find('NODE', reference)));
  const tasks = await cluster.list('TASK', {
    ...narrowByFilters((key) => filters.get(key)),
    serviceIds: services.map(({ id }) => id),
    nodeIds: nodes.map(({ id }) => id),
  });
  const fresh = filters.flag('_up-to-date') === true ? await freshTest(cluster, services) : (): boolean => true;
  const found = tasks.filter((task) => fits(task, filters) && fresh(task));
  if (found.length <= batchTasksMax) exchange.send(200, await show(cluster, found));
  else await pipeline(showInBatches(cluster, found), exchange.stream('application/json'));
}

async function* showInBatches(cluster: Cluster, tasks: readonly Task[]): AsyncGenerator<string> {
  for (let start = 0; start < tasks.length; start += batchTasksMax) {
    const shown = await show(cluster, tasks.slice(start, start + batchTasksMax));
    yield (start === 0 ? '[' : ',') + JSON.stringify(shown).slice(1, -1);
  }
  yield ']\n';
}

async function freshTest(cluster: Cluster, known: readonly Service[]): Promise<(task: Task) => boolean> {
  const services = known.length > 0 ? known : await cluster.list('SERVICE');
  const byId = new Map(services.map((service) => [service.id, service]));
  return (task) => {
    const service = byId.get(task.serviceId);
    return service !== undefined && isUpToDate(task, service);
  };
}

function fits(task: Task, filters: Filters): boolean {
  const name = `${task.serviceName}.${task.slot === 0 ? task.nodeId : task.slot}.${task.id}`;
  return (
    filters.any('id', (value) => task.id.startsWith(value)) &&
    filters.any('name', (value) => name.startsWith(value)) &&
    filters.any('desired-state', (value) => value.toLowerCase() === desiredStateOf(task)) &&
    filters.any('runtime', (value) => value === 'container') &&
    filters.labels(task.labels)
  );
}

async function show(cluster: Cluster, tasks: readonly Task[]): Promise<object[]> {
  if (tasks.length === 0) return [];
  const endpointIds = tasks.flatMap((task) => task.endpointIds);
  const [context, services, nodes, endpoints] = await Promise.all([
    contextOf(
      cluster,
      tasks.map(({ spec }) => spec),
    ),
    cluster.list('SERVICE', { ids: [...new Set(tasks.map((task) => task.serviceId))] }),
    cluster.list('NODE'),
    endpointIds.length > 0 ? cluster.list('ENDPOINT', { ids: endpointIds }) : [],
  ]);
  const byId = new Map(endpoints.map((endpoint) => [endpoint.id, endpoint]));
  const owners = new Map(services.map((service) => [service.id, service]));
  const addresses = new Map(nodes.map(({ id, status }) => [id, status.address]));
  const hosts = nodesByAnyId(nodes);
  const parts: ShownParts = new Map();
  return tasks.map((task) =>
    showTask(
      withCurrentNode(task, hosts),
      context,
      byId,
      owners.get(task.serviceId),
      addresses.get(task.nodeId),
      parts,
    ),
  );
}
