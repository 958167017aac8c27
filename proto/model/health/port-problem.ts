import { listSome } from '../../base/text/list-some.ts';
import { optionsOf, type Service } from '../index.ts';
import { domainPortLabel } from '../routes/domain-labels.ts';
import { portOfSpec } from '../routes/routes.ts';
import type { Listening } from '../network/observation.ts';
import { closedPorts, openPortsOf } from '../network/on-demand-ports.ts';
import { hasTarget, type PortRange } from '../network/port-range.ts';

export interface PortProblem {
  readonly text: string;
  /** The container ports that cannot be reached. */
  readonly ports: readonly number[];
  /** Whether the problem is certain. It is false while the server may simply not have opened the port yet. */
  readonly isCertain: boolean;
}

/** How long a server may take to open its ports before that looks like a mistake. */
export const startMsMax = 60_000;
const portsShownMax = 5;

const tcpRangesOf = ({ spec }: Pick<Service, 'spec'>): PortRange[] =>
  spec.ports.filter(({ protocol }) => protocol === 'TCP');

/** Whether a published TCP port leads to the container port `port`. */
export function isPublished(service: Pick<Service, 'spec'>, port: number): boolean {
  return tcpRangesOf(service).some((range) => hasTarget(range, port));
}

export function hasTcpTargets(service: Pick<Service, 'spec'>): boolean {
  return tcpRangesOf(service).length > 0 || portOfSpec(service.spec) !== undefined;
}

export function portProblemOf(
  service: Pick<Service, 'spec'>,
  listening: Listening,
  ageMs: number,
): PortProblem | undefined {
  const domainPort = portOfSpec(service.spec);
  const closed = closedPorts(tcpRangesOf(service), domainPort, listening);
  if (closed.length === 0) return undefined;
  const open = [...openPortsOf(listening.listeners)];
  const bound = new Set(listening.listeners.map(({ port }) => port));
  const local = closed.filter((port) => bound.has(port));
  if (local.length > 0) {
    const text = `it listens on ${portsText(local)} only at localhost in the container, which a published port cannot reach; make it listen on 0.0.0.0`;
    return { text, ports: closed, isCertain: true };
  }
  const isCertain = ageMs >= startMsMax;
  const others = open.length > 0 ? `; it listens on ${portsText(open)}` : '';
  const logs = `see \`tsctl service logs ${service.spec.name}\``;
  const isLabelled = (port: number): boolean =>
    !isPublished(service, port) || port === optionsOf(service.spec).domain?.port;
  const places = [
    ...(closed.some(isLabelled) ? [`the label ${domainPortLabel}`] : []),
    ...(closed.some((port) => isPublished(service, port)) ? ['the container port in `ports`'] : []),
  ];
  const hasOtherPort = open.some((port) => port !== domainPort && !isPublished(service, port));
  const advice = hasOtherPort ? `correct ${places.join(' and ')}, or ${logs}` : logs;
  const subject = `nothing listens on container ${portsText(closed)}`;
  return {
    text: isCertain
      ? `${subject}${others}; ${advice}`
      : `${subject} yet${others}; unless it is still starting, ${advice}`,
    ports: closed,
    isCertain,
  };
}

/** Whether a text, such as the cause in a service's row, already speaks of every port that a problem is about. */
export function isStatedIn(text: string, { ports }: PortProblem): boolean {
  return ports.every((port) => new RegExp(`\\bport ${port}\\b`).test(text));
}

function portsText(ports: readonly number[]): string {
  return `port${ports.length > 1 ? 's' : ''} ${listSome(ports.toSorted((a, b) => a - b).map(String), portsShownMax)}`;
}
