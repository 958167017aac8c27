import type { Handler, Route } from '../engine-api/index.ts';

/** `admin` admits every client of the socket and admin credentials; `read-only` admits read-only credentials too. */
type Role = 'admin' | 'read-only';

export type AgentRoute = Route<Handler> & { readonly role: Role };

export function route(role: Role, method: string, pattern: string, handler: Handler): AgentRoute {
  return { role, method, pattern, handler };
}
