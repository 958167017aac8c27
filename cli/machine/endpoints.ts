import { ContextStore, type SavedContext } from '../client/context-store.ts';
import { formatEndpoint } from '../client/endpoint.ts';
import type { Context } from '../context.ts';
import type { Login } from './host.ts';

/** The selected context, if it reaches its managers over SSH. */
export function sshContextOf({ io, target: { name, endpoints } }: Context): SavedContext | undefined {
  return name !== undefined && endpoints[0]?.kind === 'ssh' ? new ContextStore(io.env).get(name) : undefined;
}

/** The context with one more manager to fail over to. */
export function withManager(saved: SavedContext, login: Login): SavedContext {
  const { sshOptions = [] } = saved;
  const hasOptions = login.sshOptions.every((word) => sshOptions.includes(word));
  return {
    ...saved,
    endpoints: [...new Set([...saved.endpoints, formatEndpoint(login.endpoint)])],
    sshOptions: hasOptions ? sshOptions : [...sshOptions, ...login.sshOptions],
  };
}
