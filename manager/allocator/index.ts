export { startAllocator, type Allocator, type AllocatorOptions } from './loop.ts';
export { getsAddressesWithout, withUnallocated } from './unallocated.ts';
export type { AcknowledgedVersion } from './plan.ts';
export {
  allocationProblems,
  assumeSubnets,
  blockingProblems,
  capacityProblems,
  fullNetworkAdvice,
  takenAddresses,
} from './check.ts';
