import {
  countRequests,
  latencyBoundsMs,
  statusClasses,
  type RequestStats,
} from '../../proto/model/routes/request-stats.ts';

const requests = 'tallship_ingress_requests_total';
const results = 'tallship_ingress_request_results_total';
const latency = 'tallship_ingress_response_seconds';
const bounds = [...latencyBoundsMs.map((ms) => ms / 1000), '+Inf'];

/**
 * Renders the ingress request metrics in Prometheus's text format. They are written directly, because prom-client cannot be given a
 * histogram's bucket counts. Service names need no escaping.
 */
export function requestMetrics(totals: readonly RequestStats[]): string {
  if (totals.length === 0) return '';
  const lines = [
    `# HELP ${requests} Requests that this node's proxy completed`,
    `# TYPE ${requests} counter`,
    // Export a series for every status class, even at 0, so that `rate()` sees a service's first error.
    ...totals.flatMap(({ service, responses }) =>
      statusClasses.map((code, at) => `${requests}{service="${service}",code="${code}"} ${responses[at] ?? 0}`),
    ),
    `# HELP ${results} Requests by their result: \`ok\`, or failed with an \`error\` or \`unanswered\``,
    `# TYPE ${results} counter`,
    ...totals.flatMap((stats) => {
      const { requests: all, errors, unanswered = 0 } = countRequests(stats);
      return Object.entries({ ok: all - errors, error: errors - unanswered, unanswered }).map(
        ([result, count]) => `${results}{service="${stats.service}",result="${result}"} ${count}`,
      );
    }),
    `# HELP ${latency} Time until a task's response headers arrived`,
    `# TYPE ${latency} histogram`,
    ...totals.flatMap(({ service, latencies }) => {
      let count = 0;
      const buckets = bounds.map(
        (le, at) => `${latency}_bucket{service="${service}",le="${le}"} ${(count += latencies[at] ?? 0)}`,
      );
      return [...buckets, `${latency}_count{service="${service}"} ${count}`];
    }),
  ];
  return `${lines.join('\n')}\n`;
}
