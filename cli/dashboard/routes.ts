import { historyMs } from '../../proto/model/health/telemetry.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Responses, TraceRequest, UsageQuery } from './api.ts';
import { actionNames, type ActionRequest, type LogBatch, type LogQuery, type TableResponses } from './tables-api.ts';

export interface Query {
  /** The past time to show, or undefined for the present. */
  readonly atMs: number | undefined;
  readonly signal: AbortSignal;
}

/** Everything that the map and its panel can ask for. None of it changes the cluster. */
export interface Source {
  snapshot(query: Query): Promise<Responses['snapshot']>;
  /** The cluster's current problems, even while the page shows a past time. */
  problems(): Promise<Responses['problems']>;
  history(query: Query): Promise<Responses['history']>;
  usage(of: UsageQuery, query: Query): Promise<Responses['usage']>;
  logs(serviceId: string, query: Query): Promise<Responses['logs']>;
  trace(request: TraceRequest): Promise<Responses['trace']>;
}

/**
 * The data that the tables, the timeline and the log view can ask for. The time slider does not apply to these calls, and none of them
 * changes the cluster.
 */
export interface Tables {
  resources(): Promise<TableResponses['resources']>;
  volumes(): Promise<TableResponses['volumes']>;
  domains(): Promise<TableResponses['domains']>;
  floatingIps(): Promise<TableResponses['floating-ips']>;
  timeline(): Promise<TableResponses['timeline']>;
  log(query: LogQuery, signal: AbortSignal): AsyncIterable<LogBatch>;
}

export interface Actions {
  readonly actor: string;
  plan(request: ActionRequest): Promise<TableResponses['plan']>;
  apply(ticket: string): Promise<TableResponses['apply']>;
}

export interface Backend {
  readonly source: Source;
  readonly tables?: Tables | undefined;
  /** The actions that change the cluster. Absent if the dashboard is read-only. */
  readonly actions?: Actions | undefined;
}

export function isAction(path: string): boolean {
  return path === 'api/plan' || path === 'api/apply';
}

/**
 * The HTTP method that an API path requires. A trace needs POST like the actions, because it sends packets and following a link must not
 * start one.
 */
export function methodOf(path: string): 'GET' | 'POST' {
  return path === 'api/trace' || isAction(path) ? 'POST' : 'GET';
}

/** Calls the backend method for an API path. The result is a value, or an async iterable of values to stream. */
export async function callBackend(
  backend: Backend,
  path: string,
  parameters: URLSearchParams,
  signal: AbortSignal,
): Promise<unknown> {
  const { source } = backend;
  const tables = (): Tables => backend.tables ?? noSuchPage();
  const read = (name: string, pattern: RegExp, expected: string): string => {
    const value = parameters.get(name) ?? '';
    if (!pattern.test(value)) throw new AppError('invalid', `the parameter "${name}" must be ${expected}`);
    return value;
  };
  const atMs = parameters.has('at') ? Number(read('at', /^[1-9]\d{0,14}$/, 'a Unix time in milliseconds')) : undefined;
  const serviceId = (): string => read('service', /^\w+$/, 'a service ID');
  switch (path) {
    case 'api/snapshot':
      return source.snapshot({ atMs, signal });
    case 'api/problems':
      return source.problems();
    case 'api/history':
      return source.history({ atMs, signal });
    case 'api/usage': {
      const kind = parameters.has('host') ? 'host' : 'service';
      const spanMs = parameters.has('span') ? Number(read('span', /^[1-9]\d{0,7}$/, 'milliseconds')) : historyMs;
      return source.usage({ kind, id: read(kind, /^\w+$/, `a ${kind} ID`), spanMs }, { atMs, signal });
    }
    case 'api/logs':
      return source.logs(serviceId(), { atMs, signal });
    case 'api/trace':
      return source.trace({
        kind: read('kind', /^(tunnel|connection)$/, '"tunnel" or "connection"') as TraceRequest['kind'],
        from: read('from', /^\S+$/, 'a name'),
        to: read('to', /^\S+$/, 'a name or an address'),
        untestedPort: parameters.has('untestedPort')
          ? read('untestedPort', /^\d+\/\w+$/, 'a port such as 53/udp')
          : undefined,
      });
    case 'api/resources':
      return tables().resources();
    case 'api/volumes':
      return tables().volumes();
    case 'api/domains':
      return tables().domains();
    case 'api/floating-ips':
      return tables().floatingIps();
    case 'api/timeline':
      return tables().timeline();
    case 'api/log': {
      const task = read('task', /^\w*$/, 'a slot or a short node ID');
      const search = read('search', /^.{0,200}$/, 'one line of at most 200 characters');
      return tables().log({ serviceId: serviceId(), task, search, untilMs: atMs }, signal);
    }
    case 'api/access':
      return { actor: backend.actions?.actor };
    case 'api/plan': {
      const actions = requireActions(backend);
      const action = read('action', new RegExp(`^(${actionNames.join('|')})$`), `one of ${actionNames.join(', ')}`);
      return actions.plan({
        action: action as ActionRequest['action'],
        id: read('id', /^\w+$/, 'a service or node ID'),
        replicas:
          action === 'scale' ? Number(read('replicas', /^\d{1,6}$/, 'a whole number from 0 to 999999')) : undefined,
      });
    }
    case 'api/apply':
      return requireActions(backend).apply(read('ticket', /^\w+$/, 'the ticket of a plan'));
    default:
      return noSuchPage();
  }
}

function requireActions({ actions }: Backend): Actions {
  if (actions !== undefined) return actions;
  throw new AppError('forbidden', 'this dashboard is read-only; start it with `tsctl dashboard --allow-changes`');
}

function noSuchPage(): never {
  throw new AppError('notFound', 'no such page');
}
