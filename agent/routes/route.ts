import type { Handler, Route } from '../engine-api/index.ts';

/** A route that must declare its role. */
export type AgentRoute = Required<Route<Handler>>;

export function route(role: AgentRoute['role'], method: string, pattern: string, handler: Handler): AgentRoute {
  return { role, method, pattern, handler };
}
