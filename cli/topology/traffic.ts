import type { Flow } from '../../proto/model/health/telemetry.ts';

/** The traffic that was recorded before the moment that a topology shows. The keys are those of `traffic` in `network topology -o json`. */
export interface Traffic<Row extends Flow = Flow> {
  readonly sinceMs: number;
  readonly untilMs: number;
  /** The flows, summed by service. */
  readonly flows: readonly Row[];
  /**
   * The requests that the ingress proxies sent to each service. The proxies' connections are not among the flows. `errors` counts those
   * with a 5xx status or no answer.
   */
  readonly requests: readonly { readonly service: string; readonly requests: number; readonly errors: number }[];
  /** The reasons why the traffic data may be incomplete. */
  readonly warnings: readonly string[];
  /** Why no traffic data could be read. */
  readonly error?: string;
}

/** Selects traffic before it is summed by service. `nodeId` is the node whose proxy sent the requests. */
export interface TrafficFilter {
  readonly hasFlow: (flow: Flow) => boolean;
  readonly hasRequests: (requests: { readonly service: string; readonly nodeId: string }) => boolean;
}

export const proxyName = 'ingress proxy';

export function describeRequests({ requests, errors }: Traffic['requests'][number]): string {
  return `${requests} ${requests === 1 ? 'request' : 'requests'}${errors === 0 ? '' : `, ${errors} failed`}`;
}
