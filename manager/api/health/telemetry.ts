import type { Implementation } from '../../../proto/rpc/index.ts';
import type { Bus } from '../../bus/index.ts';
import type { Store } from '../../store/index.ts';
import { timelineOf } from './timeline.ts';

/** Calls are not forwarded to the leader, so the history stays readable on a manager that has lost its quorum. */
export function telemetryService(store: Store, { telemetry }: Pick<Bus, 'telemetry'>): Implementation<'Telemetry'> {
  return {
    ReadFlows: (request, { signal }) => telemetry.flow.read(request, signal),
    ReadStats: (request, { signal }) => telemetry.stat.read(request, signal),
    ReadUsage: (request, { signal }) => telemetry.stat.usage(request, signal),
    GetTopology: async ({ atMs }, { signal }) => telemetry.topology.at(atMs, signal),
    ListOutages: async ({ sinceMs, untilMs }, { signal }) => ({
      outages: await telemetry.outages.list({ startMs: sinceMs, endMs: untilMs || Infinity }, signal),
    }),
    GetTimeline: async (_, { signal }) => timelineOf(store, telemetry.events.list(signal)),
  };
}
