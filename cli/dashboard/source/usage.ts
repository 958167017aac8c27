import type { TimelineEvent } from '../../../proto/gen/tallship/v1/TimelineEvent.ts';
import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import { ratesOf, sumUsage, type UsageSeries } from '../../../proto/model/health/usage.ts';
import type { Deploy, Requests, Service, UsageSample } from '../api.ts';

/** The period that the figures of requests on the map and in the tables cover. */
export const requestsSpanMs = 60_000;

/** An update of a service that begins this close to a deploy of its stack is taken to be a part of that deploy. */
const sameDeployMs = 120_000;

export function samplesOf(series: UsageSeries | undefined): UsageSample[] {
  if (series === undefined) return [];
  return series.samples.map((sample) => ({
    atMs: sample.atMs,
    cpuPercent: (100 * sample.cpuCores) / (series.cpuCount || 1),
    memoryBytes: sample.memoryBytes,
    ...(series.total.requests > 0 && ratesOf(sample)),
  }));
}

/** The deploys and rollbacks of a service's stack, and the service's own updates, oldest first. Without a service, those of all stacks. */
export function deploysOf(events: readonly TimelineEvent[], service?: Pick<Service, 'id' | 'stack'>): Deploy[] {
  // An event with an actor comes from a stack's revision or deployment. The other rollbacks are those of single services.
  const deploys = events.filter(
    ({ type, actor, stack }) =>
      (type === 'deploy' || (type === 'rollback' && actor !== '')) && stack === (service?.stack ?? stack),
  );
  const updates = events.filter(
    ({ atMs, updatedServiceId }) =>
      service !== undefined &&
      updatedServiceId === service.id &&
      deploys.every((deploy) => Math.abs(deploy.atMs - atMs) > sameDeployMs),
  );
  return [...deploys, ...updates]
    .map(({ atMs, title, detail }) => ({ atMs, text: detail === '' ? title : `${title} (${detail})` }))
    .sort((a, b) => a.atMs - b.atMs);
}

/** Adds the requests of the minute before `untilMs` to the services that have a domain or got requests. */
export function withRequests(services: readonly Service[], reports: readonly NodeReport[], untilMs: number): Service[] {
  const range = { sinceMs: untilMs - requestsSpanMs, untilMs };
  const all = sumUsage({ ...range, subject: 'USAGE_OF_SERVICES', selected: [] }, reports, untilMs);
  const totals = new Map(all.map(({ key, total }) => [key, total]));
  return services.map((service) => {
    const total = totals.get(service.name);
    if (total === undefined || (service.domains.length === 0 && total.requests === 0)) return service;
    const requests: Requests = {
      perSecond: ratesOf(total).requestsPerSecond,
      count: total.requests,
      errors: total.errors,
      latencyP95Ms: total.latencyP95Ms,
    };
    return { ...service, requests };
  });
}
