export type { ReplicationPorts } from './context.ts';
export { eventsOf } from './events.ts';
export { preparationFor, retryPreparationFor } from './preparation.ts';
export { standbyContainers, standbyNeeds } from './prefetch.ts';
export { applyPromoteRequest } from './promote.ts';
export { startReplicator } from './replicator.ts';
export { volumeLeaseOf } from './fence.ts';
