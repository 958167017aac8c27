import { sleep } from '../../proto/base/clock.ts';
import type { IngressOverview } from '../../proto/gen/tallship/v1/IngressOverview.ts';
import { isEqual } from '../../proto/model/index.ts';
import type { Client } from '../../proto/rpc/client.ts';
import { serviceCall } from './call-service.ts';
import type { Control } from './control.ts';

const call = serviceCall('Ingress', 'for domains');
const retryDelayMs = 250;

/** Calls the Ingress service, and retries across a change of leader. */
export function callIngress<T>(
  control: Control,
  send: (api: Client<'Ingress'>, options: { signal: AbortSignal }) => Promise<T>,
): Promise<T> {
  return call({ control: async () => control }, send);
}

export function getIngress(control: Control): Promise<IngressOverview> {
  return callIngress(control, (api, options) => api.getIngress({}, options));
}

/** Returns the overview once it differs from `known`, and at the latest after `limitMs`. It may return an equal one earlier. */
export async function nextIngress(control: Control, known: IngressOverview, limitMs: number): Promise<IngressOverview> {
  const ended = new AbortController();
  const cancel = control.clock.after(limitMs, () => ended.abort());
  try {
    const signal = AbortSignal.any([ended.signal, control.signal]);
    for await (const overview of control.service('Ingress').watchIngress({}, { signal }))
      if (!isEqual(overview, known)) return overview;
  } catch {
    // The leader has changed, or is too old for a watch. The request below retries, and reports any other error.
  } finally {
    cancel();
  }
  if (!ended.signal.aborted) await sleep(control.clock, retryDelayMs, control.signal);
  return getIngress(control);
}
