export { startAllocator, type Allocator, type AllocatorOptions } from './loop.ts';
export type { AcknowledgedVersion } from './plan.ts';
export { allocationProblems, assumeSubnets, capacityProblems, takenAddresses } from './check.ts';
