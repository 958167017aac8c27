import { dataMountsOf, type Service } from '../../proto/model/index.ts';
import { RecordTable } from './records.ts';
import type { View } from './view.ts';

/** Where a named volume or bind directory lives. The record outlives services, stacks and nodes. */
export interface VolumeLocation {
  readonly source: string;
  /** The node of the copy that single-replica services use; empty when there is none. */
  readonly primary: string;
  /** A primary copy was removed or given up. No other copy may take its place unless a user says so. */
  readonly wasReset: boolean;
  readonly copies: readonly Copy[];
  /** Oldest first. */
  readonly claims: readonly Claim[];
  readonly projectKey: string;
}

export interface Copy {
  readonly nodeId: string;
  /** Names the node after it was removed. */
  readonly hostname: string;
  /**
   * - `reserved`: a task was assigned, and the agent has not reported the data yet.
   * - `assumed`: the same, but the agent was too old to report it.
   * - `present`: the agent has reported it, so it must never be created again.
   * - `stale`: given up. No task may use it.
   */
  readonly state: 'reserved' | 'assumed' | 'present' | 'stale';
  /** A global service has used it. */
  readonly isGlobal: boolean;
  /** A move left this stale copy behind, and the current copy descends from it, so a move back may replace it. */
  readonly isSuperseded?: boolean;
  /** A user chose it with `volume adopt`. */
  readonly isAdopted?: boolean;
}

/** Ties one slot of a replicated service or job to a copy. */
export interface Claim {
  /** By name, so that the claim applies again after `stack rm` and a new deploy. */
  readonly service: string;
  readonly slot: number;
  /** Empty once the copy is gone. The claim remains to keep the order of slots. */
  readonly nodeId: string;
}

export const volumeLocations = new RecordTable<VolumeLocation>('volume.v1');

/** A service's slots in the order in which they first got data; undefined for a service without pinned data. */
export function claimedSlots(view: View, { id, spec }: Pick<Service, 'id' | 'spec'>): number[] | undefined {
  const mounts = dataMountsOf({ serviceId: id, serviceName: spec.name, labels: spec.labels, slot: 1, spec: spec.task });
  if (mounts.some(({ perSlot }) => perSlot)) return [];
  const claims = mounts.flatMap(({ source }) => volumeLocations.get(view, source)?.claims ?? []);
  const slots = claims.filter(({ service }) => service === spec.name).map(({ slot }) => slot);
  return slots.length === 0 ? undefined : [...new Set(slots)];
}
