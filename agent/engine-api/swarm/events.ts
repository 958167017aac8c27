import type { OwnApi } from '../open-engine-api.ts';
import type { Cluster } from './cluster.ts';
import { EventLog, watchedKinds } from './event-log.ts';

const rewatchMs = 2000;

/** Adds the cluster's events to this host's while it is a manager. */
export function publishEvents(cluster: Cluster, { context: { events, clock }, signal }: OwnApi): void {
  let eventLog = new EventLog();
  let nodeId = '';
  cluster.keepWatching(rewatchMs, signal, async (member) => {
    if (member?.role !== 'manager') return;
    // The host has joined another cluster.
    if (member.nodeId !== nodeId) eventLog = new EventLog();
    nodeId = member.nodeId;
    eventLog.restart();
    for await (const change of cluster.control.watch({ kinds: watchedKinds, paced: true }, { signal })) {
      for (const { type, action, id, attributes, timeMs } of eventLog.take(change, clock.now()))
        events.emit(type, action, id, attributes, { timeMs, scope: 'swarm' });
    }
  });
}
