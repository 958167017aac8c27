import { errorLevel } from '../../../proto/model/health/request-health.ts';
import { failedRequestsMin } from '../../../proto/model/routes/request-stats.ts';
import type { Health, Requests, Service } from '../api.ts';
import { latency, percent, perSecond } from './text.ts';

const healthOfLevel = { normal: 'ok', elevated: 'degraded', failing: 'failed' } as const;

/** The requests of several services as one, with the latency of the slowest. Undefined if none was measured. */
export function requestsOf(services: readonly Service[]): Requests | undefined {
  const all = services.flatMap(({ requests }) => requests ?? []);
  if (all.length === 0) return undefined;
  const sum = (key: 'perSecond' | 'count' | 'errors'): number => all.reduce((total, one) => total + one[key], 0);
  const latencies = all.flatMap(({ latencyP95Ms }) => latencyP95Ms ?? []);
  return {
    perSecond: sum('perSecond'),
    count: sum('count'),
    errors: sum('errors'),
    latencyP95Ms: latencies.length === 0 ? undefined : Math.max(...latencies),
  };
}

export function errorPercentOf({ count, errors }: Requests): number | undefined {
  return count === 0 ? undefined : (100 * errors) / count;
}

/** The colour of the line that carries the requests. It follows the share of errors, by the thresholds of the health checks. */
export function requestHealth(requests: Requests | undefined): Health {
  if (requests === undefined || requests.count === 0) return 'unknown';
  if (requests.errors < failedRequestsMin) return 'ok';
  return healthOfLevel[errorLevel(requests.errors / requests.count)];
}

export function describeErrors(requests: Requests): string {
  return `${percent(errorPercentOf(requests) ?? 0)} failed`;
}

/** The rate, the share of errors if there are any, and the latency, such as `12/s`, `37% failed` and `120 ms`. */
export function requestFigures(requests: Requests): string[] {
  if (requests.count === 0) return ['no requests'];
  return [
    perSecond(requests.perSecond),
    ...(requests.errors > 0 ? [describeErrors(requests)] : []),
    ...(requests.latencyP95Ms === undefined ? [] : [latency(requests.latencyP95Ms)]),
  ];
}
