import type { View } from '../store/index.ts';

const periodMsDefault = 1000;
/** Keeps heartbeats to about 400 a second. */
const periodMsPerHundredNodes = 250;
/** Each TLS handshake blocks the leader for milliseconds, and thousands at once would cost it its term. */
const spreadMsPerHundredNodes = 1000;

export interface SessionTiming {
  readonly heartbeatPeriodMs: number;
  /** The window over which agents reconnect to a new leader. */
  readonly reconnectSpreadMs: number;
}

/** Both grow with the cluster, but a configured heartbeat period is kept. With `nodes` 0, gives the values that a session starts with. */
export function sessionTiming(view: View, nodes = view.count('NODE')): SessionTiming {
  const hundreds = Math.floor(nodes / 100);
  return {
    heartbeatPeriodMs:
      view.cluster()?.spec.heartbeatPeriodMs ?? Math.max(periodMsDefault, hundreds * periodMsPerHundredNodes),
    reconnectSpreadMs: hundreds * spreadMsPerHundredNodes,
  };
}
