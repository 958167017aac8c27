import { AppError } from '../../../proto/rpc/error.ts';
import { containerFilters } from '../containers/list.ts';
import { eventRoutes } from '../events.ts';
import type { Exchange } from '../exchange.ts';
import type { OwnApi } from '../index.ts';
import type { Route } from '../router.ts';
import type { Handler, ServerLog } from '../server.ts';
import { Cluster, type ClusterOptions } from '../swarm/cluster.ts';
import { askOwn, ownHandler } from '../swarm/own-answer.ts';
import { humanDuration } from '../times.ts';
import { ClusterView } from './cluster-view.ts';
import { matchesFilters, presentDetails, presentSummary } from './documents.ts';
import type { ContainerDetails, ContainerSummary, RemoteContainer } from './documents.ts';
import { TaskEvents } from './task-events.ts';

/** Proxies list containers and then subscribe to events. A subscription this soon after a listing also gets the events in between. */
const replayWindowMs = 5000;

interface Context {
  readonly own: OwnApi;
  readonly view: ClusterView;
  /** The time of the last container listing. */
  listedAtMs: number;
}

/** The routes by which the tasks' socket differs from the node's own: it also shows the tasks that run on other nodes. */
export function taskSocketRoutes(cluster: ClusterOptions, own: OwnApi, log: ServerLog): Route<Handler>[] {
  const events = new TaskEvents(own.events);
  const view = new ClusterView(new Cluster(cluster), events.emitRemote, own.signal, log);
  const context: Context = { own, view, listedAtMs: 0 };
  const route = (
    method: string,
    pattern: string,
    handle: (context: Context, exchange: Exchange, method: string) => Promise<void>,
  ): Route<Handler> => ({
    method,
    pattern,
    handler: (exchange) => handle(context, exchange, method),
  });
  return [
    route('GET', '/containers/json', list),
    route('GET', '/containers/{id}/json', inspect),
    route('DELETE', '/containers/{id}', dispatchContainer),
    ...['GET', 'HEAD', 'POST', 'PUT'].map((method) => route(method, '/containers/{id}/{action...}', dispatchContainer)),
    ...['GET', 'POST'].map((method) => route(method, '/exec/{id}/{action}', dispatchExec)),
    ...eventRoutes({ events, now: Date.now }).map(({ method, pattern, handler }) =>
      route(method, pattern, async ({ listedAtMs }, exchange) => {
        void view.start();
        const isLive = exchange.text('since') === '' && exchange.text('until') === '';
        if (isLive && Date.now() - listedAtMs < replayWindowMs)
          exchange.query.set('since', new Date(listedAtMs).toISOString());
        await handler(exchange);
      }),
    ),
  ];
}

async function list(context: Context, exchange: Exchange): Promise<void> {
  const { own, view } = context;
  const filters = exchange.filters(containerFilters);
  // These order containers by one node's clock, so they stay local.
  const isLocal = filters.has('before') || filters.has('since');
  const limit = exchange.number('limit') ?? 0;
  await view.requireSnapshot();
  context.listedAtMs = Date.now();
  // Labels and the limit are applied last, once Compose's labels and the remote containers are there.
  const early = containerFilters.filter((name) => name !== 'label' && filters.has(name));
  exchange.query.set('filters', JSON.stringify(Object.fromEntries(early.map((name) => [name, filters.get(name)]))));
  exchange.query.delete('limit');
  if (limit > 0) exchange.query.set('all', '1');
  const local = await readLocal<ContainerSummary[]>(own, '/containers/json', exchange);
  const remote = isLocal ? [] : view.containers.list().filter((container) => matchesFilters(container, filters));
  const all = [...local, ...remote.map(currentSummary)]
    .map((summary) => presentSummary(summary, view.containers.portsOf))
    .filter(({ Labels }) => filters.labels(Labels))
    .toSorted((left, right) => right.Created - left.Created);
  exchange.send(200, limit > 0 ? all.slice(0, limit) : all);
}

function currentSummary({ summary, details }: RemoteContainer): ContainerSummary {
  const uptime = humanDuration(Date.now() - Date.parse(details.State.StartedAt));
  return { ...summary, Status: `Up ${uptime}${/ \(.*\)$/.exec(summary.Status)?.[0] ?? ''}` };
}

async function inspect({ own, view }: Context, exchange: Exchange): Promise<void> {
  const details = await readLocal<ContainerDetails>(own, '/containers/id/json', exchange).catch(
    async (error: unknown) => (await findRemote(view, exchange, error)).details,
  );
  exchange.send(200, presentDetails(details, view.containers.portsOf));
}

async function dispatchContainer({ own, view }: Context, exchange: Exchange, method: string): Promise<void> {
  const action = exchange.parameter('action');
  const suffix = action === '' ? '' : `/${action}`;
  const handler = ownHandler(own, method, `/containers/id${suffix}`);
  // Local containers take precedence. Inspecting leaves the request body unread.
  const remote = await readLocal(own, '/containers/id/json', exchange).then(
    () => undefined,
    (error: unknown) => findRemote(view, exchange, error),
  );
  if (remote === undefined) await handler(exchange);
  else await view.nodes.forward(remote.nodeId, method, `/containers/${remote.summary.Id}${suffix}`, exchange);
}

async function dispatchExec({ own, view }: Context, exchange: Exchange, method: string): Promise<void> {
  const [id, action] = [exchange.parameter('id'), exchange.parameter('action')];
  const handler = ownHandler(own, method, `/exec/id/${action}`);
  const nodeId = view.nodes.nodeOfExec(id);
  if (nodeId === undefined) await handler(exchange);
  else await view.nodes.forward(nodeId, method, `/exec/${id}/${action}`, exchange);
}

/** Rethrows the local lookup's error unless another node has the container. */
async function findRemote(view: ClusterView, exchange: Exchange, localError: unknown): Promise<RemoteContainer> {
  if (!(localError instanceof AppError) || localError.code !== 'notFound') throw localError;
  await view.start();
  const container = view.containers.find(exchange.parameter('id'));
  if (container === undefined) throw localError;
  return container;
}

/** `path` only selects the handler, which takes its parameters from the exchange. */
async function readLocal<T>(own: OwnApi, path: string, exchange: Exchange): Promise<T> {
  return JSON.parse((await askOwn(ownHandler(own, 'GET', path), exchange)).text) as T;
}
