/** PURE. Keeps a task's record of the standby nodes that may renew its lease. */
import type { Lease } from '../../../proto/gen/tallship/v1/Lease.ts';
import type { StandbySet } from '../../../proto/gen/tallship/v1/StandbySet.ts';
import { standbyLeaseMs } from '../../../proto/model/cluster/outage.ts';
import type { Task } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';

/**
 * The sets to store, of which the last has the sorted IDs `wantedIds`. The earlier ones go once the agent has reported the sequence of the
 * last. Undefined if nothing changes.
 */
export function changedSets(task: Task, wantedIds: readonly string[], reported = 0): StandbySet[] | undefined {
  const sets = task.standbySets?.sets ?? [];
  const { sequence = 0, nodeIds = [] } = sets.at(-1) ?? {};
  const kept = reported === sequence ? sets.slice(-1) : sets;
  if (nodeIds.join() === wantedIds.join()) return kept.length < sets.length ? [...kept] : undefined;
  return [...kept, { sequence: sequence + 1, nodeIds: [...wantedIds] }];
}

/** A stored set, as the fields of a response for a task with a lease of `leaseMs`. */
export function withStandbys(set: StandbySet | undefined, leaseMs: number, view: View): Pick<Lease, 'standbys'> {
  if (set === undefined) return {};
  const nodes = set.nodeIds.map((nodeId) => ({ nodeId, address: view.get('NODE', nodeId)?.status.address ?? '' }));
  return { standbys: { sequence: set.sequence, durationMs: Math.min(leaseMs, standbyLeaseMs), nodes } };
}
