import { AsyncLocalStorage } from 'node:async_hooks';

const actingForCluster = new AsyncLocalStorage<true>();

/**
 * Images that `work` adds to the store belong to the cluster and may be collected; this includes a build's base images. An image that
 * is added or named in any other way becomes the user's for good, so a caller that knows nothing of origins is always safe.
 */
export function forCluster<T>(work: () => Promise<T>): Promise<T> {
  return actingForCluster.run(true, work);
}

export function isForCluster(): boolean {
  return actingForCluster.getStore() === true;
}
