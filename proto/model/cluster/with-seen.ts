import type { SeenHistory } from '../../gen/tallship/v1/SeenHistory.ts';

/** Returns what the node has seen of the cluster's history, if anything. */
export type Seen = () => SeenHistory | undefined;

/** Adds what the node has seen to a request, so that a manager with an older state gives no answer to act on. */
export function withSeen<Request extends object>(
  request: Request,
  current: Seen | undefined,
): Request & { seen?: SeenHistory } {
  const seen = current?.();
  return seen === undefined ? request : { ...request, seen };
}
