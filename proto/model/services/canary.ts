/** A canary release: its labels, and how the requests are divided. The orchestrator runs and judges it. */
import type { CanaryPolicy } from '../../gen/tallship/v1/CanaryPolicy.ts';
import type { CanaryStatus } from '../../gen/tallship/v1/CanaryStatus.ts';
import type { RequestCounts } from '../../gen/tallship/v1/RequestCounts.ts';
import type { Task } from '../../gen/tallship/v1/Task.ts';
import { label, readLabel } from '../labels/table.ts';
import type { Labels } from '../labels/types.ts';

export const canaryLabel = label.canary.key;

/** The largest server weight that HAProxy accepts. */
const weightMax = 256;

/** Parses the canary policy from a service's labels. Returns undefined if the canary label is missing or invalid. */
export function parseCanary(labels: Labels): CanaryPolicy | undefined {
  const percent = readLabel(labels, label.canary);
  return percent === undefined ? undefined : { percent, durationMs: readLabel(labels, label.canaryDuration) };
}

const outcomes = {
  CANARY_RUNNING: 'canary',
  CANARY_PASSED: 'canary passed',
  CANARY_INCONCLUSIVE: 'canary not judged, and the update continues',
  CANARY_FAILED: 'canary failed',
} as const;

export function describeCanary({ state, message }: CanaryStatus): string {
  return `${outcomes[state]}: ${message}`;
}

export function compareErrors(canary: RequestCounts, previous: RequestCounts): string {
  const describe = ({ requests, errors }: RequestCounts): string =>
    `${errors} of ${requests} requests${errors === 0 ? '' : ` (${((100 * errors) / requests).toFixed(1)}%)`}`;
  const { errors, unanswered = 0 } = canary;
  const what = unanswered === 0 ? 'failed' : `${unanswered < errors ? 'failed or ' : ''}got no response`;
  return `${describe(canary)} ${what} on the new version, and ${describe(previous)} on the previous one`;
}

/** The weights, by task ID, that give the canaries among a service's serving tasks their share of the requests. */
export function serverWeights(tasks: readonly Pick<Task, 'id' | 'canaryPercent'>[]): Map<string, number> {
  const percents = tasks.flatMap(({ canaryPercent }) => canaryPercent ?? []);
  const others = tasks.length - percents.length;
  if (percents.length === 0 || others === 0) return new Map(tasks.map(({ id }) => [id, 1]));
  const percent = Math.min(...percents);
  const ratio = (percent * others) / ((100 - percent) * percents.length);
  const [canary, other] = ratio <= 1 ? smallestFraction(ratio) : smallestFraction(1 / ratio).toReversed();
  return new Map(tasks.map(({ id, canaryPercent }) => [id, (canaryPercent === undefined ? other : canary) ?? 1]));
}

/**
 * The fraction with the smallest denominator that is within 1% of `ratio`, which must be at most 1. Small weights keep the canary's share
 * exact even over few requests.
 */
function smallestFraction(ratio: number): [number, number] {
  for (let denominator = 1; denominator <= weightMax; denominator++) {
    const numerator = Math.round(ratio * denominator);
    if (Math.abs(numerator / denominator - ratio) <= ratio / 100) return [numerator, denominator];
  }
  return [Math.max(1, Math.round(ratio * weightMax)), weightMax];
}
