import { ratesOf, type UsageSample, type UsageSeries } from '../../../proto/model/health/usage.ts';
import type { Node, Service } from '../../../proto/model/index.ts';
import type { RequestRates } from '../../../proto/model/routes/request-stats.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { localTime } from '../network/history-time.ts';
import type { UsageRow } from './rows.ts';

interface Requests extends RequestRates {
  readonly requests: number;
  readonly errors: number;
}

/** The usage of a period. `cpuCores` and `memoryBytes` are averages. */
export interface PastRow extends UsageRow {
  readonly cpuCoresMax: number | null;
  readonly memoryBytesMax: number | null;
  readonly stepMs: number | null;
  readonly samples: readonly (Pick<UsageSample, 'atMs' | 'cpuCores' | 'memoryBytes'> & Partial<RequestRates>)[];
}

/** The figures of requests are present only if the service has a domain, or got requests in the period. */
export interface PastServiceRow extends PastRow, Partial<Requests> {}

export interface PastTaskRow extends PastRow {
  readonly service: string;
  readonly node: string;
}

export interface PastNodeRow extends PastRow {
  readonly cpuCount: number | null;
}

/** The history may begin this much after the requested time without a warning. It allows for the first report of a node. */
const gapMsMax = 60_000;

export function pastServiceRows(all: readonly UsageSeries[], services: readonly Service[]): PastServiceRow[] {
  const byName = new Map(all.map((series) => [series.key, series]));
  return services.map((service) => {
    const { id, spec } = service;
    const series = byName.get(spec.name);
    if (series === undefined || (!domainOf(service) && series.total.requests === 0))
      return { id, name: spec.name, ...figuresOf(series) };
    const { total } = series;
    const counts = { requests: Math.round(total.requests), errors: Math.round(total.errors) };
    return { id, name: spec.name, ...counts, ...ratesOf(total), ...figuresOf(series, ratesOf) };
  });
}

export function pastTaskRows(all: readonly UsageSeries[], services: readonly Service[]): PastTaskRow[] {
  const names = new Set(services.map(({ spec }) => spec.name));
  return all
    .filter(({ service }) => names.has(service))
    .map((series) => {
      const { key: id, name, service, hostname: node } = series;
      return { id, name: name.replace(`.${id}`, ''), service, node, ...figuresOf(series) };
    });
}

export function pastNodeRows(all: readonly UsageSeries[], nodes: readonly Node[]): PastNodeRow[] {
  const byId = new Map(all.map((series) => [series.key, series]));
  return nodes.map(({ id, description }) => {
    const series = byId.get(id);
    return { id, name: description.hostname, cpuCount: series?.cpuCount ?? null, ...figuresOf(series) };
  });
}

/** Says so if the figures cover less than the requested period. */
export function gapWarning(all: readonly UsageSeries[], sinceMs: number): string | undefined {
  if (all.length === 0) return 'no usage was recorded in this period; the managers keep the last 24 hours';
  const firstMs = all.reduce((first, { total }) => Math.min(first, total.atMs), Infinity);
  return firstMs - sinceMs > gapMsMax ? `the recorded usage begins at ${localTime(firstMs)}` : undefined;
}

function figuresOf(
  series: UsageSeries | undefined,
  rates?: (sample: UsageSample) => RequestRates,
): Omit<PastRow, 'id' | 'name'> {
  const { samples = [], total, stepMs = null, memoryLimitBytes } = series ?? {};
  const peak = (key: 'cpuCores' | 'memoryBytes'): number | null =>
    samples.length === 0 ? null : Math.max(...samples.map((sample) => sample[key]));
  return {
    cpuCores: total?.cpuCores ?? null,
    cpuCoresMax: peak('cpuCores'),
    memoryBytes: total?.memoryBytes || null,
    memoryBytesMax: peak('memoryBytes') || null,
    memoryLimitBytes: memoryLimitBytes || null,
    stepMs,
    samples: samples.map((sample) => {
      const { atMs, cpuCores, memoryBytes } = sample;
      return { atMs, cpuCores, memoryBytes, ...rates?.(sample) };
    }),
  };
}
