/** PURE. Tells the published TCP ports that a program may open only when a client needs them from those that must have a listener. */
import type { Listener } from './observation.ts';
import { countOf, expandPorts, numbersOf, type PortRange } from './port-range.ts';

/** The shortest range that is a pool of ports. Two adjacent ports, such as 80 and 81, also form a range, because lists of ports are merged. */
const poolSizeMin = 3;
/** An FTP server connects from this port during an active transfer, and never listens on it (RFC 959, section 3.2). */
const ftpDataPort = 20;

/** The single ports that are in no pool. */
export function withoutPool(ranges: readonly PortRange[]): PortRange[] {
  const short = expandPorts(ranges.filter((range) => countOf(range) < poolSizeMin));
  return short.filter(({ targetPort }) => targetPort !== ftpDataPort);
}

/** The container ports that a program may open on demand, as for passive FTP or a media server's calls. `domainPort` never is one. */
export function poolOf(ranges: readonly PortRange[], domainPort?: number): Set<number> {
  const required = new Set([domainPort, ...withoutPool(ranges).map(({ targetPort }) => targetPort)]);
  return new Set(ranges.flatMap((range) => numbersOf(range, 'targetPort')).filter((port) => !required.has(port)));
}

/**
 * The ports of the pool on which nothing listens, and which are no fault. A client asks for such a port through another one. So there are
 * none if the container has only the pool, and listens on none of its ports.
 */
export function idlePortsOf(
  ranges: readonly PortRange[],
  domainPort: number | undefined,
  listeners: readonly Listener[],
): Set<number> {
  const pool = poolOf(ranges, domainPort);
  const hasEntrance =
    domainPort !== undefined ||
    withoutPool(ranges).length > 0 ||
    listeners.some(({ port, loopback }) => !loopback && pool.has(port));
  return hasEntrance ? pool.difference(new Set(listeners.map(({ port }) => port))) : new Set();
}
