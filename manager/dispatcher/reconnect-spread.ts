/** Each TLS handshake blocks the leader for milliseconds, and thousands at once would cost it its term. */
const msPerHundredNodes = 500;

/** The window over which agents reconnect to a new leader; none below 100 nodes. */
export function reconnectSpreadMs(nodes: number): number {
  return Math.floor(nodes / 100) * msPerHundredNodes;
}
