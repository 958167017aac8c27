import type { Scrape } from '../../proto/base/scrape.ts';
import { latencyBoundsMs, statusClasses, type RequestStats } from '../../proto/model/requests.ts';

/** Every class has a series, so that `rate` sees a service's first error. */
export function addRequests(scrape: Scrape, totals: readonly RequestStats[]): void {
  const classes = totals.flatMap(({ service, responses }) =>
    statusClasses.map((code, at) => ({ service, code, count: responses[at] ?? 0 })),
  );
  scrape.table(classes, ({ service, code }) => ({ service, code }), {
    ingress_requests_total: ["Requests that this node's proxy completed", ({ count }) => count],
  });
  const bounds = [...latencyBoundsMs.map((ms) => String(ms / 1000)), '+Inf'];
  const buckets = totals.flatMap(({ service, latencies }) => {
    let count = 0;
    return bounds.map((le, at) => ({ service, le, count: (count += latencies[at] ?? 0) }));
  });
  scrape.table(buckets, ({ service, le }) => ({ service, le }), {
    ingress_response_seconds_bucket: ['Responses whose headers arrived within `le` seconds', ({ count }) => count],
  });
}
