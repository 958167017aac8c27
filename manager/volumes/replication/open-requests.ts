/**
 * Remembers since when the leader has been waiting for an owner's pool, in a step that takes only moments on a pool that works. Storing that
 * would cost two writes for every round. Without it, as after an election, the owner merely gets more time.
 */
import type { StepContext } from './context.ts';
import type { Group } from './group.ts';

/** The keys are the store's `Volume` objects, so a request stops counting with any change of its volume, such as another owner. */
const requests = new WeakMap<object, Set<{ readonly sinceMs: number }>>();

export async function askOwner<T>(
  { store, clock }: StepContext,
  sources: readonly string[],
  work: () => Promise<T>,
): Promise<T> {
  const request = { sinceMs: clock.now() };
  const volumes = sources.flatMap((source) => store.view().get('VOLUME', source) ?? []);
  for (const volume of volumes) requests.getOrInsert(volume, new Set()).add(request);
  try {
    return await work();
  } finally {
    for (const volume of volumes) requests.get(volume)?.delete(request);
  }
}

/** When the oldest request began that the owner has not answered. It is `Infinity` if there is none. */
export function unansweredSinceMs({ view, sources }: Group): number {
  const volumes = sources.flatMap((source) => view.get('VOLUME', source) ?? []);
  return Math.min(...volumes.flatMap((volume) => [...(requests.get(volume) ?? [])]).map(({ sinceMs }) => sinceMs));
}
