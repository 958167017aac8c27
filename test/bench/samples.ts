/** One measured piece of work. */
export interface Sample {
  readonly ms: number;
  /** Of all processors together, by whatever ran on the system's host. Other work on the machine hardly changes it. */
  readonly cpuMs: number;
}

/** A line of the result. */
export interface Comparison {
  readonly name: string;
  readonly own: Sample;
  readonly peer: Sample;
}

/** The value below which that share of the samples lies. */
export function quantile(samples: readonly number[], share: number): number {
  const sorted = samples.toSorted((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN;
}

/** The median with its 95% confidence interval: the median's rank has a standard deviation of half the root of the count. */
export function describeMedian(values: readonly number[]): string {
  const at = (deviations: number): string =>
    quantile(values, 0.5 + deviations / 2 / Math.sqrt(values.length)).toFixed(3);
  return values.length < 6 ? at(0) : `${at(0)} (${at(-2)}-${at(2)})`;
}

export function formatMs(ms: number): string {
  return ms >= 1000 ? `${(ms / 1000).toFixed(2)} s` : `${ms.toFixed(ms < 10 ? 2 : 0)} ms`;
}
