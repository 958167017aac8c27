/**
 * PURE. Decides which published TCP ports must have a listener. Each must, unless its program may open it only when a client needs it, as a
 * passive FTP server or a media server does. Such a program shows itself by a range of ports for which it keeps no listeners.
 *
 * A range is a run of consecutive container ports, however they were written. The work depends on the number of ranges and listeners, and on
 * the length of a range only if its ports are returned.
 */
import type { Listener, Listening } from './observation.ts';
import { countOf, type PortRange } from './port-range.ts';

type Target = Pick<PortRange, 'targetPort' | 'count'>;

interface Run {
  readonly first: number;
  last: number;
}

/** The ports with a listener that other hosts can reach. */
export function openPortsOf(listeners: readonly Listener[]): Set<number> {
  return new Set(listeners.flatMap(({ port, loopback }) => (loopback ? [] : port)));
}

/**
 * The container ports that must have a listener. Even a program that opens ports on demand needs one on a port that is in no range,
 * on its domain's port, and on a port that has had a lasting listener or has one only on loopback.
 */
export function requiredPorts(
  targets: readonly Target[],
  domainPort: number | undefined,
  { listeners, lastingPorts }: Listening,
): number[] {
  const runs = runsOf(domainPort === undefined ? targets : [...targets, { targetPort: domainPort }]);
  const isTarget = (port: number): boolean => runs.some(({ first, last }) => first <= port && port <= last);
  const open = openPortsOf(listeners);
  const expected = new Set([
    ...(domainPort === undefined ? [] : [domainPort]),
    ...runs.flatMap(({ first, last }) => (first === last ? first : [])),
    ...listeners.flatMap(({ port }) => (open.has(port) ? [] : port)),
    // Until some listener has lasted, the present ones are all that is known.
    ...(lastingPorts.length > 0 ? lastingPorts : open),
  ]);
  const required = [...expected].filter(isTarget);
  // A client asks for a port through another one, so a program without any such port opens none on demand.
  const hasEntrance = required.length > 0 || open.values().some(isTarget);
  const isOnDemand = hasEntrance && runs.some((run) => hasRangeWithout(expected, run));
  return isOnDemand ? required.sort((a, b) => a - b) : runs.flatMap(portsOf);
}

/** The required ports that have no reachable listener. */
export function closedPorts(
  targets: readonly Target[],
  domainPort: number | undefined,
  listening: Listening,
): number[] {
  const open = openPortsOf(listening.listeners);
  return requiredPorts(targets, domainPort, listening).filter((port) => !open.has(port));
}

/** Whether a container port has a published neighbour. Only such a port can be opened on demand. */
export function isInRange(targets: readonly Target[], port: number): boolean {
  return runsOf(targets).some(({ first, last }) => first < last && first <= port && port <= last);
}

export function listensOnAll(targets: readonly Target[], open: ReadonlySet<number>): boolean {
  return runsOf(targets).every((run) => run.last - run.first < open.size && portsOf(run).every((one) => open.has(one)));
}

function runsOf(targets: readonly Target[]): Run[] {
  const runs: Run[] = [];
  for (const target of targets.toSorted((a, b) => a.targetPort - b.targetPort)) {
    const [run, first, last] = [runs.at(-1), target.targetPort, target.targetPort + countOf(target) - 1];
    if (run !== undefined && first <= run.last + 1) run.last = Math.max(run.last, last);
    else runs.push({ first, last });
  }
  return runs;
}

function hasRangeWithout(ports: ReadonlySet<number>, { first, last }: Run): boolean {
  for (let port = first; port < last; port++) if (!ports.has(port) && !ports.has(port + 1)) return true;
  return false;
}

const portsOf = ({ first, last }: Run): number[] => Array.from({ length: last - first + 1 }, (_, at) => first + at);
