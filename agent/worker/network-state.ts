import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';

/**
 * Lays an increment from the bus over the state that is known. Undefined when the increment does not start there: something was
 * missed, and only the complete state helps.
 */
export function mergeNetworkState(known: NetworkState, increment: NetworkState): NetworkState | undefined {
  if (!increment.incremental) return increment.version >= known.version ? increment : known;
  if (increment.version <= known.version) return known;
  if (increment.baseVersion !== known.version) return undefined;
  return {
    ...increment,
    incremental: false,
    removedEndpointIds: [],
    removedServiceIds: [],
    endpoints: merge(known.endpoints, increment.endpoints, increment.removedEndpointIds),
    services: merge(known.services, increment.services, increment.removedServiceIds),
  };
}

function merge<Item extends { id: string }>(
  known: readonly Item[],
  changed: readonly Item[],
  removedIds: readonly string[],
): Item[] {
  const items = new Map([...known, ...changed].map((item) => [item.id, item]));
  for (const id of removedIds) items.delete(id);
  return [...items.values()];
}
