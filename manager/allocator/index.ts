export { startAllocator, type Allocator, type AllocatorOptions } from './loop.ts';
export type { AcknowledgedVersion } from './plan.ts';
export { allocationProblems, assumeSubnets, capacityProblems, spareAddresses } from './check.ts';
