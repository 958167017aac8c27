import { setTimeout as sleep } from 'node:timers/promises';
import type { EventHub } from '../event-hub.ts';
import type { Cluster } from './cluster.ts';
import { EventLog, watchedKinds } from './event-log.ts';

/** A manager that has gone, or a host that has none. */
const pauseMs = 2000;

/** Tells this host's events also what happens in the cluster, for as long as it is a manager; ends with the signal. */
export async function publishEvents(cluster: Cluster, hub: EventHub, signal: AbortSignal): Promise<void> {
  let cache = new EventLog();
  let nodeId = '';
  while (!signal.aborted) {
    const { member } = cluster;
    if (member?.role === 'manager') {
      // Another cluster, another story.
      if (member.nodeId !== nodeId) cache = new EventLog();
      nodeId = member.nodeId;
      // Whatever ends the watch, the next one tells what was missed.
      await follow(cluster, cache, hub, signal).catch(() => undefined);
    }
    await sleep(pauseMs, undefined, { signal, ref: false }).catch(() => undefined);
  }
}

async function follow(cluster: Cluster, cache: EventLog, hub: EventHub, signal: AbortSignal): Promise<void> {
  cache.restart();
  for await (const event of cluster.control.watch({ kinds: watchedKinds }, { signal })) {
    for (const { type, action, id, attributes, timeMs } of cache.take(event, Date.now())) {
      hub.emitSwarm(type, action, id, attributes, timeMs);
    }
  }
}
