import { closeSync } from 'node:fs';
import { AppError } from '../../proto/rpc/error.ts';
import { KernelError, openSocket } from '../host/index.ts';
import { relayTcp, relayUdp } from './relay.ts';
import type { Relay } from './relay.ts';
import type { PortBinding } from './types.ts';

/** A free port must be free for both families, and others may take it in between. */
const attemptsMax = 30;

/** Addresses of a container on a bridge of this host, without prefix length; empty where the family is absent. */
interface Entrance {
  readonly ipv4: string;
  readonly ipv6: string;
}

interface Held {
  readonly relays: readonly Relay[];
  gatewayEndpointOf: Entrance;
}

/**
 * Keeps the published ports of containers from being taken by other programs of the host. iptables leads nearly all connections past the
 * sockets that stand here. What it cannot lead (from ::1, or by IPv6 to a container without it) arrives, and is passed on by hand.
 */
export class HostPorts {
  readonly #held = new Map<string, Held>();

  /** Takes all ports or none, and gives them back with the numbers that were chosen. */
  take(containerId: string, ports: readonly PortBinding[]): PortBinding[] {
    this.release(containerId);
    if (ports.length === 0) return [];
    const sockets: OpenSocket[] = [];
    try {
      const taken = ports.map((port) => takePort(port, sockets));
      const held: Held = {
        relays: sockets.map((socket) => passOn(socket, () => held.gatewayEndpointOf)),
        gatewayEndpointOf: { ipv4: '', ipv6: '' },
      };
      this.#held.set(containerId, held);
      return taken;
    } catch (error) {
      for (const { descriptor } of sockets) closeSync(descriptor);
      throw error;
    }
  }

  /** Says where the container can be reached from now on. */
  lead(containerId: string, gatewayEndpointOf: Entrance): void {
    const held = this.#held.get(containerId);
    if (held !== undefined) held.gatewayEndpointOf = gatewayEndpointOf;
  }

  release(containerId: string): void {
    const held = this.#held.get(containerId);
    this.#held.delete(containerId);
    for (const relay of held?.relays ?? []) relay.close();
  }
}

interface OpenSocket {
  readonly protocol: 'tcp' | 'udp';
  readonly descriptor: number;
  readonly containerPort: number;
  readonly isIpv6: boolean;
}

function passOn(
  { protocol, descriptor, containerPort: port, isIpv6 }: OpenSocket,
  gatewayEndpointOf: () => Entrance,
): Relay {
  if (protocol === 'tcp')
    return relayTcp(descriptor, { address: () => gatewayEndpointOf().ipv4 || gatewayEndpointOf().ipv6, port });
  if (isIpv6) return relayUdp(descriptor, { address: () => gatewayEndpointOf().ipv4, port });
  // DNAT delivers every IPv4 datagram, so this socket only reserves the port.
  return { close: () => closeSync(descriptor) };
}

function takePort(request: PortBinding, sockets: OpenSocket[]): PortBinding {
  const { lastHostPort = request.hostPort, ...port } = request;
  const { protocol } = port;
  if (protocol === 'sctp') {
    if (port.hostPort !== 0) return port;
    throw new AppError('invalid', 'publishing an sctp port requires an explicit host port');
  }
  for (let attempt = 1; ; attempt++) {
    const opened: OpenSocket[] = [];
    try {
      const hostPort = holdAll(protocol, port, opened);
      sockets.push(...opened);
      return { ...port, hostPort };
    } catch (error) {
      for (const { descriptor } of opened) closeSync(descriptor);
      if (port.hostPort === 0 && attempt < attemptsMax) continue;
      if (port.hostPort < lastHostPort) return takePort({ ...request, hostPort: port.hostPort + 1 }, sockets);
      throw takenError(port, error);
    }
  }
}

function holdAll(
  protocol: 'tcp' | 'udp',
  { hostIp, hostPort, containerPort }: PortBinding,
  opened: OpenSocket[],
): number {
  let port = hostPort;
  for (const address of hostIp === '' ? ['0.0.0.0', '::'] : [hostIp]) {
    try {
      const socket = openSocket({ protocol, address, port, listens: protocol === 'tcp' });
      opened.push({ protocol, descriptor: socket.descriptor, containerPort, isIpv6: address.includes(':') });
      port = socket.port;
    } catch (error) {
      if (!(hostIp === '' && address === '::' && isWithoutIpv6(error))) throw error;
    }
  }
  return port;
}

const isWithoutIpv6 = (error: unknown): boolean =>
  error instanceof KernelError && ['EAFNOSUPPORT', 'EADDRNOTAVAIL'].includes(error.errno);

function takenError({ hostIp, hostPort, protocol }: PortBinding, error: unknown): unknown {
  if (!(error instanceof KernelError) || error.errno !== 'EADDRINUSE') return error;
  // Clients of Docker look for these words.
  const words = `Bind for ${hostIp === '' ? '0.0.0.0' : hostIp}:${hostPort} failed: port is already allocated`;
  return new AppError(
    'failedPrecondition',
    `${words}; choose another ${protocol} port, or stop the process or container that is using it`,
    error,
  );
}
