import type { ConntrackEntry, SocketEnds } from '../../host/index.ts';

const tcp = 6;

/**
 * The addresses of a TCP connection as the client's socket (before NAT) or the server's socket (after NAT) sees them. The list is empty for
 * other protocols.
 */
export function socketOf(entry: ConntrackEntry, isClient: boolean): SocketEnds[] {
  const { source, sourcePort, destination, port, replySource, replyDestination } = entry;
  if (entry.protocol !== tcp) return [];
  return isClient
    ? [{ address: source, port: sourcePort, peer: destination, peerPort: port }]
    : [
        {
          address: replySource,
          port: entry.replySourcePort,
          peer: replyDestination,
          peerPort: entry.replyDestinationPort,
        },
      ];
}
