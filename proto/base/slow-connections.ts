import { setDefaultAutoSelectFamilyAttemptTimeout } from 'node:net';

/** Linux has resent a lost SYN twice after 3 seconds. */
const handshakeMsMax = 3500;

/**
 * Call this before connecting to a host name. Node closes the attempt on each address but the last after 250 ms, so a distant
 * dual-stack server is unreachable without IPv6. The setting belongs to the thread, and also covers proxies and libraries.
 */
export function allowSlowConnections(): void {
  setDefaultAutoSelectFamilyAttemptTimeout(handshakeMsMax);
}
