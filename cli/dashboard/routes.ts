import { AppError } from '../../proto/rpc/error.ts';
import type { Responses, TraceRequest } from './api.ts';

export interface Query {
  /** Undefined for the present. */
  readonly atMs: number | undefined;
  readonly signal: AbortSignal;
}

/** Everything that the page can ask for. None of it changes the cluster. */
export interface Source {
  snapshot(query: Query): Promise<Responses['snapshot']>;
  history(query: Query): Promise<Responses['history']>;
  usage(serviceId: string, query: Query): Promise<Responses['usage']>;
  logs(serviceId: string, query: Query): Promise<Responses['logs']>;
  trace(request: TraceRequest): Promise<Responses['trace']>;
}

/** A trace sends packets, so following a link must not start one. */
export function methodOf(path: string): 'GET' | 'POST' {
  return path === 'api/trace' ? 'POST' : 'GET';
}

export function callSource(
  source: Source,
  path: string,
  parameters: URLSearchParams,
  signal: AbortSignal,
): Promise<unknown> {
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
    case 'api/history':
      return source.history({ atMs, signal });
    case 'api/usage':
      return source.usage(serviceId(), { atMs, signal });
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
    default:
      throw new AppError('notFound', 'no such page');
  }
}
