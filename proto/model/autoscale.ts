/** The label that lets the leader set a service's replica count. `manager/autoscaler` acts on it. */
import { closestWord } from '../base/closest-word.ts';
import { nanosecondsPerMs, parseDuration } from '../base/duration.ts';
import type { AutoscalePolicy } from '../gen/tallship/v1/AutoscalePolicy.ts';
import type { TaskSpec } from '../gen/tallship/v1/TaskSpec.ts';

type Labels = Readonly<Record<string, string>>;

export const autoscaleLabel = 'tallship.autoscale';
/** The actor of the autoscaler's events. */
export const autoscalerActor = 'autoscaler';
/** A load within this share of the target changes nothing. */
export const tolerance = 0.1;

const replicasMax = 1000;
/** Nodes report every 5 seconds. */
const windowMs = { min: 10_000, default: 300_000, max: 3600_000 };

interface Key {
  readonly field: keyof AutoscalePolicy;
  readonly expected: string;
  /** NaN for an invalid value. */
  readonly parse: (text: string) => number;
}

const within = (value: number, min: number, max: number): number => (value >= min && value <= max ? value : NaN);
const count = {
  expected: `a whole number from 1 to ${replicasMax}`,
  parse: (text: string) => within(Number(/^\d+$/.exec(text)?.[0]), 1, replicasMax),
};
const percent = {
  expected: 'a percentage from 1 to 10000, such as 60',
  parse: (text: string) => within(Number(/^(\d+(?:\.\d+)?) ?%?$/.exec(text)?.[1]), 1, 10_000),
};
const rate = {
  expected: 'the requests per second for one replica, such as 50',
  parse: (text: string) => within(Number(/^\d+(?:\.\d+)?$/.exec(text)?.[0]), 0.01, 1e9),
};
const duration = {
  expected: 'a duration from 10s to 1h',
  parse: (text: string) =>
    within(Math.round((parseDuration(text) ?? NaN) / nanosecondsPerMs), windowMs.min, windowMs.max),
};
const keys = new Map<string, Key>([
  ['min', { field: 'min', ...count }],
  ['max', { field: 'max', ...count }],
  ['cpu', { field: 'cpuPercent', ...percent }],
  ['memory', { field: 'memoryPercent', ...percent }],
  ['rps', { field: 'requestsPerSecond', ...rate }],
  ['window', { field: 'windowMs', ...duration }],
]);

/** The label, or a misspelling of it. */
export function isAutoscaleLabel(key: string): boolean {
  return /^tallship[._-]auto[._-]?sca/i.test(key) || closestWord(key.toLowerCase(), [autoscaleLabel], 2) !== undefined;
}

/** There is no policy without the label, or if its value has a problem. */
export function parseAutoscale(labels: Labels): { readonly policy?: AutoscalePolicy; readonly problems: string[] } {
  const text = labels[autoscaleLabel];
  if (text === undefined) return { problems: [] };
  const given: Partial<AutoscalePolicy> = {};
  const problems: string[] = [];
  for (const item of text.split(',').filter((one) => one.trim() !== '')) {
    const [name = '', value = ''] = item.split(/=(.*)/s).map((part) => part.trim());
    const key = keys.get(name);
    if (key === undefined) problems.push(`unknown setting ${JSON.stringify(name)}; use ${[...keys.keys()].join(', ')}`);
    else if (key.field in given) problems.push(`${name} is set twice`);
    else if (Number.isNaN((given[key.field] = key.parse(value))))
      problems.push(`${name} must be ${key.expected}, not ${JSON.stringify(value)}`);
  }
  const defaults = { min: 1, max: 0, cpuPercent: 0, memoryPercent: 0, requestsPerSecond: 0 };
  const policy = { ...defaults, windowMs: windowMs.default, ...given };
  if (problems.length === 0) problems.push(...problemsOfPolicy(policy));
  if (problems.length === 0) return { policy, problems };
  return { problems: problems.map((problem) => `label ${autoscaleLabel}: ${problem}`) };
}

function problemsOfPolicy({ min, max, cpuPercent, memoryPercent, requestsPerSecond }: AutoscalePolicy): string[] {
  if (max === 0 || cpuPercent + memoryPercent + requestsPerSecond === 0)
    return ['it needs max and one of cpu, memory and rps, as in "min=2,max=10,cpu=60"'];
  return min > max ? [`min=${min} is above max=${max}`] : [];
}

/** 0 stays, because it turns autoscaling off. */
export function clampReplicas(replicas: number, policy: AutoscalePolicy | undefined): number {
  return policy === undefined || replicas === 0 ? replicas : Math.min(Math.max(replicas, policy.min), policy.max);
}

/** What 100% is for one task. The memory is 0 without a reservation or a limit. */
export function fullUsageOf({ reservations, limits }: TaskSpec): { cpuCores: number; memoryBytes: number } {
  return {
    cpuCores: (reservations.nanoCpus || limits.nanoCpus || 1e9) / 1e9,
    memoryBytes: reservations.memoryBytes || limits.memoryBytes,
  };
}

export function withoutAutoscaleLabel(labels: Labels): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).filter(([key]) => !isAutoscaleLabel(key)));
}
