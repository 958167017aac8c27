import type { PublishedPort } from '../../gen/tallship/v1/PublishedPort.ts';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { parseAddress } from './cidr.ts';
import { stackLabel } from '../stacks/stack.ts';
import { PortIndex } from './port-index.ts';
import { fixedPorts, formatPorts, mergePorts, portMax, portsAt } from './port-range.ts';

const bus = 'the event bus';

/** The ports that Tallship itself uses on every node or manager, each with the name of the component that uses it, for error messages. */
const ownPorts: Readonly<Record<string, string>> = {
  'tcp/2377': 'the managers',
  'udp/4789': 'the overlay networks',
  'tcp/4222': bus,
  'tcp/6222': bus,
};

const ownNumbers = Object.keys(ownPorts).map((key) => Number(key.split('/')[1]));

function keyOf(port: PublishedPort): string {
  return `${port.protocol.toLowerCase()}/${port.publishedPort}`;
}

/** How the owner of a service writes that a port is published only on the nodes of its tasks: in a Compose file, or as a flag. */
export function hostModeSyntax({ labels }: Pick<ServiceSpec, 'labels'>, port: PublishedPort): string {
  if (!(stackLabel in labels)) return 'mode=host';
  const fields = [
    `target: ${formatPorts(port, 'targetPort')}`,
    ...(port.publishedPort === 0 ? [] : [`published: ${formatPorts(port, 'publishedPort')}`]),
    ...(port.hostIp === '' ? [] : [`host_ip: "${port.hostIp}"`]),
    ...(port.protocol === 'TCP' ? [] : [`protocol: ${port.protocol.toLowerCase()}`]),
  ];
  return `\`{ ${fields.join(', ')}, mode: host }\``;
}

export function problemsOfPorts(spec: Pick<ServiceSpec, 'ports' | 'endpointMode' | 'labels'>): string[] {
  const { ports, endpointMode } = spec;
  const problems = ports.flatMap((port) => problemsOfPort(port, hostModeSyntax(spec, port)));
  problems.push(...problemsOfRepeats(ports));
  const balanced = ports.find((port) => port.mode === 'INGRESS');
  if (endpointMode === 'DNSRR' && balanced !== undefined) {
    const vip = stackLabel in spec.labels ? 'set `endpoint_mode: vip` under `deploy`' : 'use mode vip';
    problems.push(
      `ports cannot be published on every node with endpoint mode dnsrr; ${vip}, or publish with ${hostModeSyntax(spec, balanced)}`,
    );
  }
  return problems;
}

function problemsOfRepeats(ports: readonly PublishedPort[]): Set<string> {
  const sharesAddress = (a: PublishedPort, b: PublishedPort): boolean =>
    a.hostIp === '' || b.hostIp === '' || a.hostIp === b.hostIp;
  const earlier = new PortIndex<PublishedPort>();
  const problems = new Set<string>();
  for (const port of fixedPorts(ports)) {
    for (const part of mergePorts(earlier.inside([port], sharesAddress))) {
      const label = `${formatPorts(part, 'publishedPort')}/${part.protocol.toLowerCase()}`;
      problems.add(`port ${label} is published twice by this service`);
    }
    earlier.add(port);
  }
  return problems;
}

function problemsOfPort(port: PublishedPort, hostMode: string): string[] {
  if (port.targetPort < 1 || port.targetPort > portMax) {
    return [`target port ${port.targetPort} is not between 1 and ${portMax}`];
  }
  if (port.publishedPort > portMax) return [`published port ${port.publishedPort} is above ${portMax}`];
  const { hostIp, mode } = port;
  if (hostIp !== '' && parseAddress(hostIp) === undefined) return [`"${hostIp}" is not a valid host IP address`];
  if (hostIp === '::1' && mode === 'INGRESS')
    return [`the kernel cannot route from ::1 to another host; publish on 127.0.0.1, or with ${hostMode}`];
  return problemsOfReservedPort(port);
}

export function isBusPort(port: PublishedPort): boolean {
  return ownPorts[keyOf(port)] === bus;
}

/**
 * Refuses to publish a port that Tallship itself uses. The routing mesh may publish the event bus's ports on loopback, because nodes reach
 * the bus at the managers' advertised addresses.
 */
export function problemsOfReservedPort(range: PublishedPort): string[] {
  return ownNumbers.flatMap((number) => portsAt([range], number)).flatMap(problemsOfOwnPort);
}

function problemsOfOwnPort(port: PublishedPort): string[] {
  const owner = ownPorts[keyOf(port)];
  if (owner === undefined || (owner === bus && port.mode === 'INGRESS' && port.hostIp.startsWith('127.'))) return [];
  const advice = owner === bus ? 'publish a different port, or only on 127.0.0.1' : 'publish a different port';
  return [`port ${port.publishedPort}/${port.protocol.toLowerCase()} is reserved for ${owner}; ${advice}`];
}
