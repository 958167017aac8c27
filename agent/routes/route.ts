import type { Handler, Route } from '../engine-api/index.ts';

/** A route that must declare its role. */
export type AgentRoute = Route<Handler> & Required<Pick<Route<Handler>, 'role'>>;

export type ScopeRule = NonNullable<AgentRoute['scopeRule']>;

export function route(role: AgentRoute['role'], method: string, pattern: string, handler: Handler): AgentRoute {
  return { role, method, pattern, handler };
}

/** Opens a route to credentials that are limited to stacks. */
export function scoped(scopeRule: ScopeRule, unscoped: AgentRoute): AgentRoute {
  return { ...unscoped, scopeRule };
}
