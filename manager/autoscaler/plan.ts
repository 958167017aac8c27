/**
 * Computes replica counts with the algorithm and default behavior of Kubernetes' HorizontalPodAutoscaler (pkg/controller/podautoscaler).
 * One rule is stricter: Kubernetes assumes a load for a replica without metrics, whereas Tallship does not scale down at all.
 */
import type { AutoscalePolicy } from '../../proto/gen/tallship/v1/AutoscalePolicy.ts';
import { clampReplicas, tolerance } from '../../proto/model/services/autoscale.ts';
import { averagingMs } from './samples.ts';

/** Within this period, the replica count may at most double or grow by `growthMin`, whichever is more. */
const growthPeriodMs = 15_000;
const growthMin = 4;
/** The longest time between two evaluations that leaves no load unseen, because each covers the preceding reports. */
const gapMsMax = averagingMs;

export interface Metric {
  readonly name: 'cpu' | 'memory' | 'rps';
  /** The target value of the metric per replica. */
  readonly target: number;
  /** The metric summed over all replicas. Unmeasured replicas add nothing, so the sum is a lower bound. */
  readonly total: number;
}

/** The result of one autoscaler evaluation, kept in the history that stabilizes later decisions. */
export interface Recommendation {
  readonly atMs: number;
  /** The service's replica count at the time of the evaluation. */
  readonly replicas: number;
  /** The replica count that the load required, before the policy's `min` and `max` are applied. */
  readonly needed: number;
}

export interface Situation {
  readonly policy: AutoscalePolicy;
  readonly replicas: number;
  readonly metrics: readonly Metric[];
  /** Whether scaling down is allowed: every replica was measured, and no update is in progress. */
  readonly mayShrink: boolean;
  /**
   * The earlier evaluations, oldest first. Empty on a new leader, and after anything other than the autoscaler has set the replica count.
   */
  readonly history: readonly Recommendation[];
}

export interface Decision {
  readonly replicas: number;
  /** Explains the new replica count, or the count that the load would require. */
  readonly reason: string;
  /** True if the load required more than `max` replicas at some time in the stabilization window. */
  readonly exceedsMax: boolean;
  /** The history to pass to the next evaluation. */
  readonly history: readonly Recommendation[];
}

export function planReplicas(situation: Situation, nowMs: number): Decision {
  const { policy, replicas, metrics, mayShrink } = situation;
  const [highest] = metrics.toSorted((a, b) => b.total / b.target - a.total / a.target);
  const byLoad = highest === undefined ? replicas : replicasFor(highest, replicas);
  // Clamp the history's timestamps to the present, in case the clock was set back. With an empty history, the current count is recorded as
  // needed, because the recent load is unknown. So it is after a gap, which a paused leader or a clock that was set forward leaves.
  const earlier = situation.history.map((one) => ({ ...one, atMs: Math.min(one.atMs, nowMs) }));
  const hasGap = nowMs - (earlier.at(-1)?.atMs ?? -Infinity) > gapMsMax;
  const needed = mayShrink && !hasGap ? byLoad : Math.max(byLoad, replicas);
  const all = [...earlier, { atMs: nowMs, replicas, needed }];
  const within = (periodMs: number): Recommendation[] => all.filter(({ atMs }) => nowMs - atMs < periodMs);

  const peak = Math.max(...within(policy.windowMs).map((one) => one.needed));
  const base = Math.min(...within(growthPeriodMs).map((one) => one.replicas));
  const ceiling = Math.max(2 * base, base + growthMin, replicas);
  const stabilized = needed > replicas ? Math.min(needed, ceiling) : Math.min(peak, replicas);
  const wanted = clampReplicas(Math.max(stabilized, 1), policy);
  const isOutside = clampReplicas(replicas, policy) !== replicas;
  return {
    replicas: wanted,
    reason:
      isOutside || highest === undefined
        ? `the label has min=${policy.min} and max=${policy.max}`
        : describeLoad(highest, replicas) +
          (wanted < replicas && peak > byLoad ? `; it needed ${peak} a little earlier` : ''),
    exceedsMax: wanted === policy.max && peak > policy.max && !isOutside,
    history: within(Math.max(policy.windowMs, growthPeriodMs)),
  };
}

/**
 * Returns the replica count that meets the metric's target, `ceil(replicas × average / target)`. The count is unchanged while the average
 * is within the tolerance of the target.
 */
function replicasFor({ total, target }: Metric, replicas: number): number {
  // Round to six decimals, so that a floating-point error cannot add a replica.
  const exact = Math.round((1e6 * total) / target) / 1e6;
  return Math.abs(exact - replicas) <= tolerance * replicas + 1e-9 ? replicas : Math.ceil(exact);
}

function describeLoad({ name, total, target }: Metric, replicas: number): string {
  const unit = name === 'rps' ? '' : '%';
  const average = Math.round((10 * total) / replicas) / 10;
  return `${name} was ${average}${unit} per replica, and the target is ${target}${unit}`;
}
