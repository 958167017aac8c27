import { closeSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import type { Server, Socket } from 'node:net';
import { AppError } from '../../proto/rpc/error.ts';
import { KernelError, openSocket } from '../host/index.ts';
import type { PortBinding } from './types.ts';

/** A free port must be free for both families, and others may take it in between. */
const attemptsMax = 30;

/** Addresses of a container on a bridge of this host, without prefix length; empty where the family is absent. */
interface Entrance {
  readonly ipv4: string;
  readonly ipv6: string;
}

interface Held {
  /** Bound and never read: they only keep others away. */
  readonly descriptors: readonly number[];
  readonly servers: readonly Server[];
  entrance: Entrance;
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
        descriptors: sockets.filter(({ protocol }) => protocol === 'udp').map(({ descriptor }) => descriptor),
        servers: sockets
          .filter(({ protocol }) => protocol === 'tcp')
          .map((socket) => passOn(socket, () => held.entrance)),
        entrance: { ipv4: '', ipv6: '' },
      };
      this.#held.set(containerId, held);
      return taken;
    } catch (error) {
      for (const { descriptor } of sockets) closeSync(descriptor);
      throw error;
    }
  }

  /** Says where the container can be reached from now on. */
  lead(containerId: string, entrance: Entrance): void {
    const held = this.#held.get(containerId);
    if (held !== undefined) held.entrance = entrance;
  }

  release(containerId: string): void {
    const held = this.#held.get(containerId);
    this.#held.delete(containerId);
    for (const descriptor of held?.descriptors ?? []) closeSync(descriptor);
    for (const server of held?.servers ?? []) server.close();
  }
}

interface OpenSocket {
  readonly protocol: 'tcp' | 'udp';
  readonly descriptor: number;
  readonly containerPort: number;
}

function passOn({ descriptor, containerPort }: OpenSocket, entrance: () => Entrance): Server {
  const server = createServer({ allowHalfOpen: true }, (client) => {
    const { ipv4, ipv6 } = entrance();
    if (ipv4 === '' && ipv6 === '') client.destroy();
    else join(client, connect({ host: ipv4 || ipv6, port: containerPort, allowHalfOpen: true }));
  });
  server.on('error', () => undefined);
  server.listen({ fd: descriptor });
  return server;
}

function join(one: Socket, other: Socket): void {
  for (const [from, to] of [
    [one, other],
    [other, one],
  ] as const) {
    from.on('error', () => to.destroy());
    from.on('close', () => to.destroy());
    from.pipe(to);
  }
}

function takePort(wish: PortBinding, sockets: OpenSocket[]): PortBinding {
  const { lastHostPort = wish.hostPort, ...port } = wish;
  const { protocol, containerPort } = port;
  if (protocol === 'sctp') {
    if (port.hostPort !== 0) return port;
    throw new AppError('invalid', 'publishing an sctp port requires an explicit host port');
  }
  for (let attempt = 1; ; attempt++) {
    const opened: number[] = [];
    try {
      const hostPort = holdAll(protocol, port, opened);
      sockets.push(...opened.map((descriptor) => ({ protocol, descriptor, containerPort })));
      return { ...port, hostPort };
    } catch (error) {
      for (const descriptor of opened) closeSync(descriptor);
      if (port.hostPort === 0 && attempt < attemptsMax) continue;
      if (port.hostPort < lastHostPort) return takePort({ ...wish, hostPort: port.hostPort + 1 }, sockets);
      throw takenError(port, error);
    }
  }
}

function holdAll(protocol: 'tcp' | 'udp', { hostIp, hostPort }: PortBinding, opened: number[]): number {
  let port = hostPort;
  for (const address of hostIp === '' ? ['0.0.0.0', '::'] : [hostIp]) {
    try {
      const socket = openSocket({ protocol, address, port, listens: protocol === 'tcp' });
      opened.push(socket.descriptor);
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
