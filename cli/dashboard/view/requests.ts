import type { Health, Requests, Service } from '../api.ts';
import { failedShareMin } from './model.ts';
import { latency, percent, perSecond } from './text.ts';

/** Fewer errors than this in a minute colour no line. */
const errorsMin = 5;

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

/** The colour of the line that carries the requests. It follows the share of errors, as that of a connection follows its failed attempts. */
export function requestHealth(requests: Requests | undefined): Health {
  if (requests === undefined || requests.count === 0) return 'unknown';
  if (requests.errors < errorsMin) return 'ok';
  return requests.errors >= failedShareMin * requests.count ? 'failed' : 'degraded';
}

export function describeErrors(requests: Requests): string {
  return `${percent(errorPercentOf(requests) ?? 0)} 5xx`;
}

/** The rate, the share of errors if there are any, and the latency, such as `12/s`, `37% 5xx` and `120 ms`. */
export function requestFigures(requests: Requests): string[] {
  if (requests.count === 0) return ['no requests'];
  return [
    perSecond(requests.perSecond),
    ...(requests.errors > 0 ? [describeErrors(requests)] : []),
    ...(requests.latencyP95Ms === undefined ? [] : [latency(requests.latencyP95Ms)]),
  ];
}
