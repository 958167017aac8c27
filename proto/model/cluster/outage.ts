import type { ClusterSpec } from '../../gen/tallship/v1/ClusterSpec.ts';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { label, readLabel } from '../labels/table.ts';
import type { Task } from '../objects.ts';
import { isGlobal } from '../services/service-mode.ts';
import { optionsOf, outagePolicyLabel, type WithOptions } from '../services/service-options.ts';
import { isFinal } from '../services/task-state.ts';

export { outagePolicyLabel };

/** The task label that records the longest lease that any leader has granted to the task. */
export const leaseLabel = label.lease.key;

/** The largest ratio of the leader's clock rate to a node's clock rate that leases allow for. */
export const clockRateMax = 1.01;
/** The time that a node has to kill a container whose lease has expired. */
const killMsMax = 5000;
/** The longest time for which standby nodes renew a lease, and the default length of a lease that they may renew. */
export const standbyLeaseMs = 8000;

/** How long after a renewal, on the clock of the node that gave it, the task must have been killed unless it was renewed again. */
export function expiryMsOf(leaseMs: number): number {
  return leaseMs * clockRateMax + killMsMax;
}

export function isFenced(object: WithOptions): boolean {
  return optionsOf(object).outagePolicy === 'OUTAGE_FENCE';
}

/**
 * Whether a task may run only under a lease: its service has the outage policy `fence`, or it mounts a volume whose failover needs fencing.
 */
export function needsLease(task: Task): boolean {
  return isFenced(task) || task.storage?.isFenced === true;
}

/** The longest lease that the task was granted, or 0 if it never had a lease. */
export function leaseMsOf({ labels }: Task): number {
  return readLabel(labels, label.lease) ?? 0;
}

/**
 * Whether a task has a lease and has not ended. Such a task must stay in the store until its agent reports its end or its lease expires.
 */
export function holdsLease(task: Task): boolean {
  return leaseMsOf(task) > 0 && !isFinal(task.status.state);
}

/**
 * Whether an evicted task can be kept if its node returns: it was shut down only because the node went silent, and its agent has not been
 * told.
 */
export function isAdoptable({ evictedAtMs, desiredState, status }: Task): boolean {
  return evictedAtMs !== undefined && desiredState === 'SHUTDOWN' && !isFinal(status.state);
}

type OutageTimings = Readonly<Record<'evictionDelayMs' | 'massEvictionIntervalMs' | 'fenceLeaseMs', number>>;

export function outageTimingsOf(spec: ClusterSpec | undefined): OutageTimings {
  const { evictionDelayMs = 0, massEvictionIntervalMs = 10_000, fenceLeaseMs = 30_000 } = spec ?? {};
  return { evictionDelayMs, massEvictionIntervalMs, fenceLeaseMs };
}

/** The lease of a task whose volume fails over automatically. It can be short if it does not depend on the quorum. */
export function failoverLeaseMsOf(spec: ClusterSpec | undefined): number {
  return spec?.standbyRenewal === true ? (spec.fenceLeaseMs ?? standbyLeaseMs) : outageTimingsOf(spec).fenceLeaseMs;
}

/** The shortest fence lease. A lease must outlast a leader election and the agent's search for the new leader. */
const leaseMsMin = 10_000;
const timingMsMax = 24 * 3_600_000;

export function problemsOfOutageTimings(spec: ClusterSpec): string[] {
  const { evictionDelayMs, massEvictionIntervalMs, fenceLeaseMs } = outageTimingsOf(spec);
  const check = (name: string, ms: number, minMs: number): string[] =>
    ms < minMs || ms > timingMsMax ? [`the ${name} of ${ms / 1000}s is not between ${minMs / 1000}s and 24h`] : [];
  return [
    ...check('eviction delay', evictionDelayMs, 0),
    ...check('mass eviction interval', massEvictionIntervalMs, 0),
    ...check('fence lease', fenceLeaseMs, leaseMsMin),
  ];
}

export function problemsOfOutagePolicy(spec: ServiceSpec): string[] {
  if (!isFenced(spec)) return [];
  if (isGlobal(spec.mode)) return ['outage policy fence does not apply to global services, whose tasks never move'];
  return [spec.update, spec.rollback].some((policy) => policy?.order === 'START_FIRST')
    ? ['outage policy fence cannot be combined with the order start-first, which runs two copies; use stop-first']
    : [];
}
