import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { PublishedService } from '../../../proto/gen/tallship/v1/PublishedService.ts';
import type { TcpSocket } from '../../host/index.ts';
import type { NetworkIndex } from '../network-index.ts';

/** PURE. Decides which connections to a task that is gone are ended. */

/** What this host knows about the task at an address. */
export interface GoneTask {
  /** Set if the task may still return. Connections that it has opened then stay, because it would never learn of their end. */
  readonly mayReturn?: boolean;
  /** For how long the address has led to another container. Absent while it leads to none. */
  readonly reusedForMs?: number;
}

export interface Connection extends Pick<TcpSocket, 'silentMs' | 'unreadBytes' | 'unsentBytes'> {
  /** Whether the task opened the connection. */
  readonly isAccepted: boolean;
}

/** `wait` means that the connection is to be judged again later. */
export type Verdict = 'keep' | 'wait' | 'end';

/** A connection that has received something within this time still works. A dead task's kernel goes on sending what the task wrote. */
const silenceMsMin = 1000;
/** Covers the resolution of the uptime and of a socket's timestamps, which is at most 10 ms each. */
const clockErrorMs = 50;

export function judgeConnection(connection: Connection, { mayReturn = false, reusedForMs }: GoneTask): Verdict {
  const { silentMs, unreadBytes, unsentBytes, isAccepted } = connection;
  if (silentMs === undefined || (isAccepted && mayReturn)) return 'keep';
  // Whatever has arrived since the address was reused came from its new holder.
  if (reusedForMs !== undefined && silentMs <= reusedForMs + clockErrorMs) return 'keep';
  if (reusedForMs === undefined && silentMs < silenceMsMin) return 'wait';
  // The kernel keeps unread data after an abort, but a program may give up at the first sign of an error. One that also sends may never read.
  return unreadBytes > 0 && unsentBytes === 0 ? 'wait' : 'end';
}

/**
 * Judges an endpoint on a lost node. While its task may return and its clients have no other task to turn to, their connections are their
 * best chance, and the task is not gone.
 */
export function judgeLostEndpoint(endpoint: NetworkEndpoint, index: NetworkIndex): GoneTask | undefined {
  if (endpoint.writtenOff === true) return {};
  const hasOthers = index.backendsOf(endpoint.serviceId).some(({ nodeId }) => nodeId !== endpoint.nodeId);
  return hasOthers ? { mayReturn: true } : undefined;
}

/** The published services that only other nodes than a lost one serve. */
export function servedElsewhere(services: readonly PublishedService[], lostNodeId: string): PublishedService[] {
  return services.filter(({ nodeIds }) => nodeIds.length > 0 && !nodeIds.includes(lostNodeId));
}
