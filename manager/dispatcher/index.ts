export { type DispatcherOptions, type Dispatcher } from './dispatcher.ts';
export { dispatcherService, startDispatcher } from './service.ts';
export type { Tunnel } from './tunnels.ts';
export { StepRelay } from './step-relay.ts';
