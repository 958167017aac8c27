export { type DispatcherOptions, type Dispatcher } from './dispatcher.ts';
export { isHostAlive } from './liveness/reachable.ts';
export { dispatcherService, startDispatcher } from './service.ts';
export type { Tunnel } from './tunnels/tunnels.ts';
export { StepRelay } from './tunnels/step-relay.ts';
export { aheadMsMax, LeaderHistory } from './leader-history.ts';
