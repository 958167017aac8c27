import type { Exchange } from './exchange.ts';
import type { Route } from './router.ts';
import type { Handler } from './server.ts';

export type Routes = Route<Handler>[];

/** Handlers by method, pattern and optional role (see `Route`), such as `GET /volumes/{name} read-only`. The first match wins. */
type RouteTable<Context> = Record<
  `${string} /${string}`,
  (context: Context, exchange: Exchange) => void | Promise<void>
>;

export function bindRoutes<Context>(context: Context, table: RouteTable<Context>): Routes {
  return Object.entries(table).map(([route, handle]) => {
    const [method = '', pattern = '', role] = route.split(' ');
    return {
      method,
      pattern,
      role: role === 'read-only' ? role : 'admin',
      handler: (exchange) => handle(context, exchange),
    };
  });
}
