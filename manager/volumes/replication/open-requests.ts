/**
 * Remembers since when the leader has been waiting for an owner, in a step that takes only moments on a pool that works. Storing that would
 * cost two writes for every step. Without it, as after an election, the owner merely gets more time.
 */
import type { ReplicationStep } from '../../../proto/model/data/replication-steps.ts';
import type { StepCall } from '../../../proto/model/data/steps.ts';
import type { View } from '../../store/index.ts';

/** The keys are the store's `Volume` objects, so a request stops counting with any change of its volume, such as another owner. */
const requests = new WeakMap<object, Set<{ readonly sinceMs: number }>>();

/** The volumes of a step whose duration does not grow with their size. */
function sourcesOfShort(step: ReplicationStep): readonly string[] {
  if (step.type === 'inspect') return step.names;
  if (step.type === 'snapshot') return step.volumes.map(({ name }) => name);
  return step.type === 'prune' ? [step.volume.name] : [];
}

/** Counts a step as unanswered until the result is disposed. */
export function openRequest(view: View, { nodeId, step }: StepCall<ReplicationStep>, sinceMs: number): Disposable {
  const request = { sinceMs };
  const sets = sourcesOfShort(step).flatMap((source) => {
    const volume = view.get('VOLUME', source);
    return volume?.ownerNodeId === nodeId ? requests.getOrInsert(volume, new Set()).add(request) : [];
  });
  return { [Symbol.dispose]: () => sets.forEach((set) => set.delete(request)) };
}

/** When the oldest step began that the volumes' owner has not answered. It is `Infinity` if there is none. */
export function unansweredSinceMs(view: View, sources: readonly string[]): number {
  const volumes = sources.flatMap((source) => view.get('VOLUME', source) ?? []);
  return Math.min(...volumes.flatMap((volume) => [...(requests.get(volume) ?? [])]).map(({ sinceMs }) => sinceMs));
}
