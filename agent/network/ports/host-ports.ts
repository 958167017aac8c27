import { closeSync } from 'node:fs';
import type { Clock } from '../../../proto/base/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { KernelError, openSocket } from '../../host/index.ts';
import type { BaseContext } from '../base-context.ts';
import type { PeerPaths } from '../paths/peer-paths.ts';
import { relayTcp, relayUdp, type Relay } from './relay.ts';
import type { PortBinding } from '../types.ts';

/**
 * How often to try finding a random free host port. The port must be free in both address families, and another program may take it between
 * the two binds.
 */
const attemptsMax = 30;

/**
 * Binds published ports, so that no other program on the host can take them. DNAT delivers nearly all connections. The rest (from ::1,
 * or over IPv6 to a container without it) reach these sockets, and are relayed.
 */
export class HostPorts {
  readonly #context: BaseContext;
  readonly #probes: Pick<PeerPaths, 'yieldPort'>;
  readonly #relays = new Map<string, readonly Relay[]>();

  constructor(context: BaseContext, probes: Pick<PeerPaths, 'yieldPort'>) {
    this.#context = context;
    this.#probes = probes;
  }

  /** Reserves all ports or none, and returns them with the host ports that were chosen. */
  reserve(containerId: string, ports: readonly PortBinding[]): PortBinding[] {
    this.release(containerId);
    if (ports.length === 0) return [];
    const { model, clock } = this.#context;
    const sockets: OpenSocket[] = [];
    try {
      const bind = (): PortBinding[] => ports.map((port) => reservePort(port, sockets));
      const reserved = ports.some(({ protocol }) => protocol === 'udp') ? this.#probes.yieldPort(bind) : bind();
      const relays = sockets.map((socket) => relay(socket, () => model.gatewayAddresses(containerId), clock));
      this.#relays.set(containerId, relays);
      return reserved;
    } catch (error) {
      for (const { descriptor } of sockets) closeSync(descriptor);
      // `reservePort` explains its own conflicts, so this one is the probes'.
      if (!isInUse(error)) throw error;
      const cause = 'the published udp ports would leave the host no ephemeral port';
      throw new AppError(
        'failedPrecondition',
        `${cause}; publish fewer of those in net.ipv4.ip_local_port_range`,
        error,
      );
    }
  }

  release(containerId: string): void {
    for (const each of this.#relays.get(containerId) ?? []) each.close();
    this.#relays.delete(containerId);
  }
}

interface OpenSocket {
  readonly protocol: 'tcp' | 'udp';
  readonly descriptor: number;
  readonly containerPort: number;
  readonly isIpv6: boolean;
}

function relay(
  { protocol, descriptor, containerPort: port, isIpv6 }: OpenSocket,
  addresses: () => { ipv4: string; ipv6: string },
  clock: Clock,
): Relay {
  if (protocol === 'tcp')
    return relayTcp(descriptor, { address: () => addresses().ipv4 || addresses().ipv6, port, clock });
  if (isIpv6) return relayUdp(descriptor, { address: () => addresses().ipv4, port, clock });
  // For IPv4 UDP, the socket only reserves the port, because DNAT delivers every datagram.
  return { close: () => closeSync(descriptor) };
}

function reservePort(request: PortBinding, sockets: OpenSocket[]): PortBinding {
  const { lastHostPort = request.hostPort, ...port } = request;
  const { protocol } = port;
  if (protocol === 'sctp') {
    if (port.hostPort !== 0) return port;
    throw new AppError('invalid', 'publishing an sctp port requires an explicit host port');
  }
  for (let attempt = 1; ; attempt++) {
    const opened: OpenSocket[] = [];
    try {
      const hostPort = bindAll(protocol, port, opened);
      sockets.push(...opened);
      return { ...port, hostPort };
    } catch (error) {
      for (const { descriptor } of opened) closeSync(descriptor);
      if (port.hostPort === 0 && attempt < attemptsMax) continue;
      if (port.hostPort < lastHostPort) return reservePort({ ...request, hostPort: port.hostPort + 1 }, sockets);
      throw inUseError(port, error);
    }
  }
}

function bindAll(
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

const isInUse = (error: unknown): boolean => error instanceof KernelError && error.errno === 'EADDRINUSE';

function inUseError({ hostIp, hostPort, protocol }: PortBinding, error: unknown): unknown {
  if (!isInUse(error)) return error;
  // Keep the wording of this message, because Docker clients look for it.
  const message = `Bind for ${hostIp === '' ? '0.0.0.0' : hostIp}:${hostPort} failed: port is already allocated`;
  return new AppError(
    'failedPrecondition',
    `${message}; choose another ${protocol} port, or stop the process or container that is using it`,
    error,
  );
}
