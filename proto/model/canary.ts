/** A canary release: its labels, and how the requests are divided. The orchestrator runs and judges it. */
import { nanosecondsPerMs, parseDuration } from '../base/duration.ts';
import type { CanaryPolicy } from '../gen/tallship/v1/CanaryPolicy.ts';
import type { CanaryStatus } from '../gen/tallship/v1/CanaryStatus.ts';
import type { RequestCounts } from '../gen/tallship/v1/RequestCounts.ts';
import type { Task } from '../gen/tallship/v1/Task.ts';

type Labels = Readonly<Record<string, string>>;

export const canaryLabel = 'tallship.domain.canary';
const durationLabel = `${canaryLabel}.duration`;
export const canaryLabels = [canaryLabel, durationLabel];

const percentMax = 50;
/** Nodes report every 5 seconds, so a shorter canary would end before it was measured. */
const durationMs = { min: 10_000, default: 300_000, max: 24 * 3600_000 };
/** HAProxy's limit. */
const weightMax = 256;

/** Undefined without a valid share. */
export function parseCanary(labels: Labels): CanaryPolicy | undefined {
  const percent = Number(/^(\d{1,2}) ?%$/.exec(labels[canaryLabel]?.trim() ?? '')?.[1]);
  if (!(percent >= 1 && percent <= percentMax)) return undefined;
  return { percent, durationMs: durationOf(labels) ?? durationMs.default };
}

function durationOf(labels: Labels): number | undefined {
  const ms = Math.round((parseDuration(labels[durationLabel]?.trim() ?? '') ?? NaN) / nanosecondsPerMs);
  return ms >= durationMs.min && ms <= durationMs.max ? ms : undefined;
}

export function problemsOfCanaryLabels(labels: Labels): string[] {
  const { [canaryLabel]: share, [durationLabel]: duration } = labels;
  const problems: string[] = [];
  if (share !== undefined && parseCanary(labels) === undefined)
    problems.push(`label ${canaryLabel} must be a share from "1%" to "${percentMax}%", not ${JSON.stringify(share)}`);
  if (duration === undefined) return problems;
  if (share === undefined) problems.push(`label ${durationLabel} needs the label ${canaryLabel}`);
  else if (durationOf(labels) === undefined)
    problems.push(`label ${durationLabel} must be a duration from "10s" to "24h", not ${JSON.stringify(duration)}`);
  return problems;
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
  return `${describe(canary)} failed on the new version, and ${describe(previous)} on the previous one`;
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

/** Within 1% of a ratio of at most 1. Small weights keep the share exact over few requests too. */
function smallestFraction(ratio: number): [number, number] {
  for (let denominator = 1; denominator <= weightMax; denominator++) {
    const numerator = Math.round(ratio * denominator);
    if (Math.abs(numerator / denominator - ratio) <= ratio / 100) return [numerator, denominator];
  }
  return [Math.max(1, Math.round(ratio * weightMax)), weightMax];
}
