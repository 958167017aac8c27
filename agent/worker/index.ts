export { dialTask } from './dial-task.ts';
export { discardAssignments } from './discard-assignments.ts';
export { NetworkSync, type ClusterNetwork } from './network-sync.ts';
export { Worker, type WorkerOptions } from './worker.ts';
export { NodeStorage, type NodeStorageOptions } from './storage/node-storage.ts';
export { MoveSteps, type MoveStepsOptions } from './move/steps.ts';
export { ReplicaSteps, type ReplicaStepsOptions } from './replica/steps.ts';
export { followLeftovers, showLeftovers } from './replica/leftovers.ts';
export { stopMsMaxOf } from './hooks.ts';
