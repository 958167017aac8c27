/** The Docker Engine API over the agent's own parts. */
export { openEngineApi } from './open-engine-api.ts';
export type { EngineApi, EngineApiOptions, OwnApi } from './open-engine-api.ts';
export type { TlsIdentity } from './listen.ts';
export type { HostDescription } from './context.ts';
export type { Exchange } from './exchange.ts';
export type { Route } from './router.ts';
export { anyScope, ownContainer, requireImage } from './scope-rules.ts';
export type { Handler } from './server.ts';
export { flag, integer, nil, text, texts } from './schema.ts';
