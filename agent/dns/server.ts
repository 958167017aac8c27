import { closeSync } from 'node:fs';
import { createSocket, type Socket as DatagramSocket } from 'node:dgram';
import { createServer, type Server, type Socket } from 'node:net';
import type { Clock } from '../../proto/base/index.ts';
import { boundPort, endHolder, holdDescriptors, openSocket, takeHeld } from '../host/index.ts';
import type { NameServerHandle, NameServerOptions } from '../network/index.ts';
import { answerOwn, isFailure, parseQuery, refuseName, reportFailure, type Query } from './answer.ts';
import { forwardQuery, framed, onMessages } from './forward.ts';
import type { LookupCounter } from './lookup-counter.ts';

const address = '127.0.0.11';
/**
 * Limits on concurrent forwarded queries and TCP connections per container. They keep a container that floods its name server from using up
 * the agent's sockets.
 */
const forwardsMax = 200;
const connectionsMax = 50;
const idleMs = 10_000;

/** The name server of one container, in that container's own network namespace. */
export class NameServer {
  readonly #options: NameServerOptions;
  readonly #clock: Clock;
  readonly #lookups: LookupCounter | undefined;
  readonly #udp: DatagramSocket;
  readonly #tcp: Server;
  readonly #connections = new Set<Socket>();
  readonly handle: NameServerHandle;
  #forwards = 0;
  #rotation = 0;

  constructor(options: NameServerOptions, clock: Clock, lookups?: LookupCounter) {
    this.#clock = clock;
    this.#lookups = lookups;
    this.#options = options;
    const { handle, udp, tcp } = takeOver(options.previous) ?? openSockets(options);
    this.handle = handle;
    this.#udp = createSocket('udp4');
    this.#udp.on('message', (packet, from) => {
      void this.#answer(packet, 'udp').then((answer) => this.#send(answer, from.port, from.address));
    });
    // Ignore socket errors, which the kernel reports when a client's port is closed.
    this.#udp.on('error', () => undefined);
    this.#udp.bind({ fd: udp });
    this.#tcp = createServer((socket) => this.#serve(socket));
    this.#tcp.maxConnections = connectionsMax;
    this.#tcp.on('error', () => undefined);
    this.#tcp.listen({ fd: tcp });
  }

  /** Stops answering queries. The descriptor holder process keeps the sockets open for the next agent. */
  close(): void {
    this.#udp.close();
    this.#tcp.close();
    for (const socket of this.#connections) socket.destroy();
  }

  #send(answer: Buffer | undefined, port: number, to: string): void {
    if (answer === undefined) return;
    try {
      this.#udp.send(answer, port, to, () => undefined);
    } catch {
      // Ignore the error, which means that the server's socket was closed while the answer was being prepared.
    }
  }

  #serve(socket: Socket): void {
    this.#connections.add(socket);
    socket.setTimeout(idleMs, () => socket.destroy());
    socket.on('error', () => socket.destroy());
    socket.on('close', () => this.#connections.delete(socket));
    onMessages(socket, (packet) => {
      void this.#answer(packet, 'tcp').then((answer) => {
        if (answer === undefined) socket.destroy();
        else if (!socket.destroyed) socket.write(framed(answer));
      });
    });
  }

  /** Answers a query from local records, or else forwards it upstream. Returns undefined if the packet is not a query. */
  async #answer(packet: Buffer, transport: 'udp' | 'tcp'): Promise<Buffer | undefined> {
    const query = parseQuery(packet, transport);
    if (query === undefined) return undefined;
    const { containerId, names } = this.#options;
    const answer =
      answerOwn(query, names, this.#rotation++) ??
      (await this.#forward(query, packet, transport)) ??
      reportFailure(query);
    this.#lookups?.count(containerId, query.question.name, answer);
    return answer;
  }

  async #forward(query: Query, packet: Buffer, transport: 'udp' | 'tcp'): Promise<Buffer | undefined> {
    const { namespace, forwardTo } = this.#options;
    const servers = forwardTo();
    if (servers.length === 0) return refuseName(query);
    if (this.#forwards >= forwardsMax) return undefined;
    this.#forwards++;
    try {
      let failure: Buffer | undefined;
      for (const server of servers) {
        const answer = await forwardQuery({ packet, transport, server, namespace, clock: this.#clock });
        if (answer !== undefined && !isFailure(answer)) {
          this.#lookups?.upstreams.noteAnswer(servers, query.question.name);
          return answer;
        }
        failure ??= answer;
      }
      this.#lookups?.upstreams.noteFailure(this.#options, query.question.name);
      return failure;
    } finally {
      this.#forwards--;
    }
  }
}

interface OpenSockets {
  readonly handle: NameServerHandle;
  /** The file descriptors of the UDP and TCP sockets. */
  readonly udp: number;
  readonly tcp: number;
}

function openSockets({ namespace }: NameServerOptions): OpenSockets {
  const udp = openSocket({ namespace, protocol: 'udp', address, port: 0 });
  const tcp = openSocket({ namespace, protocol: 'tcp', address, port: 0, listens: true });
  const holder = holdDescriptors([udp.descriptor, tcp.descriptor]);
  return { handle: { udp: udp.port, tcp: tcp.port, holder }, udp: udp.descriptor, tcp: tcp.descriptor };
}

/**
 * Takes over the previous agent's sockets from the holder process, with the queries that have queued in them. Returns undefined if the
 * sockets are gone.
 */
function takeOver(handle: NameServerHandle | undefined): OpenSockets | undefined {
  const [udp, tcp] = heldSockets(handle);
  return handle === undefined || udp === undefined || tcp === undefined ? undefined : { handle, udp, tcp };
}

/**
 * Returns copies of the holder process's UDP and TCP descriptors, or an empty list if the holder is gone. PIDs are reused, so the sockets
 * must be bound to the handle's ports.
 */
function heldSockets(handle: NameServerHandle | undefined): readonly number[] {
  const taken = handle === undefined ? undefined : takeHeld(handle.holder, 2);
  if (handle === undefined || taken === undefined) return [];
  if (taken.map((descriptor) => boundPort(descriptor, address)).join() === [handle.udp, handle.tcp].join())
    return taken;
  for (const descriptor of taken) closeSync(descriptor);
  return [];
}

/** Ends the process that holds a name server's sockets. Does nothing if its PID has been reused by another process. */
export function stopSocketHolder(handle: NameServerHandle): void {
  const held = heldSockets(handle);
  if (held.length > 0) endHolder(handle.holder);
  for (const descriptor of held) closeSync(descriptor);
}
