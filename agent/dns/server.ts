import { closeSync } from 'node:fs';
import { createSocket } from 'node:dgram';
import type { Socket as DatagramSocket } from 'node:dgram';
import { createServer } from 'node:net';
import type { Server, Socket } from 'node:net';
import { boundPort, endHolder, holdDescriptors, openSocket, takeHeld } from '../host/index.ts';
import type { NameServerHandle, NameServerOptions } from '../network/index.ts';
import { answerOwn, isFailure, parseQuery, refuseName, reportFailure, type Query } from './answer.ts';
import { forwardQuery, framed } from './forward.ts';
import type { LookupCounter } from './lookup-counter.ts';

const address = '127.0.0.11';
/** Limits per container: one that floods its name server must not take the agent's sockets from the others. */
const forwardsMax = 200;
const connectionsMax = 50;
const idleMs = 10_000;

/** The name server of one container, in that container's own network namespace. */
export class NameServer {
  readonly #request: NameServerOptions;
  readonly #lookups: LookupCounter | undefined;
  readonly #datagrams: DatagramSocket;
  readonly #streams: Server;
  readonly #connections = new Set<Socket>();
  readonly place: NameServerHandle;
  #forwards = 0;
  #turn = 0;

  constructor(request: NameServerOptions, lookups?: LookupCounter) {
    this.#lookups = lookups;
    this.#request = request;
    const { place, udp, tcp } = takeOver(request.place) ?? openSockets(request);
    this.place = place;
    this.#datagrams = createSocket('udp4');
    this.#datagrams.on('message', (packet, from) => {
      void this.#answer(packet, 'udp').then((answer) => this.#send(answer, from.port, from.address));
    });
    // A client that has gone makes the kernel report its closed port here: nothing to do.
    this.#datagrams.on('error', () => undefined);
    this.#datagrams.bind({ fd: udp });
    this.#streams = createServer((socket) => this.#serve(socket));
    this.#streams.maxConnections = connectionsMax;
    this.#streams.on('error', () => undefined);
    this.#streams.listen({ fd: tcp });
  }

  /** Stops answering. The holder keeps the sockets open for the next agent, unless it is ended too. */
  close(): void {
    this.#datagrams.close();
    this.#streams.close();
    for (const socket of this.#connections) socket.destroy();
  }

  #send(answer: Buffer | undefined, port: number, to: string): void {
    if (answer === undefined) return;
    try {
      this.#datagrams.send(answer, port, to, () => undefined);
    } catch {
      // Closed while the answer was on its way.
    }
  }

  #serve(socket: Socket): void {
    let received = Buffer.alloc(0);
    this.#connections.add(socket);
    socket.setTimeout(idleMs, () => socket.destroy());
    socket.on('error', () => socket.destroy());
    socket.on('close', () => this.#connections.delete(socket));
    socket.on('data', (chunk) => {
      received = Buffer.concat([received, chunk]);
      while (received.length >= 2 && received.length >= received.readUInt16BE(0) + 2) {
        const end = received.readUInt16BE(0) + 2;
        const packet = received.subarray(2, end);
        received = received.subarray(end);
        void this.#answer(packet, 'tcp').then((answer) => {
          if (answer === undefined) socket.destroy();
          else if (!socket.destroyed) socket.write(framed(answer));
        });
      }
    });
  }

  /** Undefined for what is no query and gets no answer. */
  async #answer(packet: Buffer, transport: 'udp' | 'tcp'): Promise<Buffer | undefined> {
    const query = parseQuery(packet, transport);
    if (query === undefined) return undefined;
    const { containerId, names } = this.#request;
    const answer =
      answerOwn(query, names, this.#turn++) ?? (await this.#forward(query, packet, transport)) ?? reportFailure(query);
    this.#lookups?.count(containerId, query.question.name, answer);
    return answer;
  }

  async #forward(query: Query, packet: Buffer, transport: 'udp' | 'tcp'): Promise<Buffer | undefined> {
    const servers = this.#request.forwardTo();
    if (servers.length === 0) return refuseName(query);
    if (this.#forwards >= forwardsMax) return undefined;
    this.#forwards++;
    try {
      let failure: Buffer | undefined;
      for (const server of servers) {
        const answer = await forwardQuery({ packet, transport, server, namespace: this.#request.namespace });
        if (answer !== undefined && !isFailure(answer)) return answer;
        failure ??= answer;
      }
      return failure;
    } finally {
      this.#forwards--;
    }
  }
}

interface OpenPlace {
  readonly place: NameServerHandle;
  /** Descriptors. */
  readonly udp: number;
  readonly tcp: number;
}

function openSockets({ namespace }: NameServerOptions): OpenPlace {
  const udp = openSocket({ namespace, protocol: 'udp', address, port: 0 });
  const tcp = openSocket({ namespace, protocol: 'tcp', address, port: 0, listens: true });
  const holder = holdDescriptors([udp.descriptor, tcp.descriptor]);
  return { place: { udp: udp.port, tcp: tcp.port, holder }, udp: udp.descriptor, tcp: tcp.descriptor };
}

/** The sockets of the agent before this one, with the questions that came in between. */
function takeOver(place: NameServerHandle | undefined): OpenPlace | undefined {
  const [udp, tcp] = heldSockets(place);
  return place === undefined || udp === undefined || tcp === undefined ? undefined : { place, udp, tcp };
}

/** Process ids are used again: it is our holder only if it has the very sockets. */
function heldSockets(place: NameServerHandle | undefined): readonly number[] {
  const taken = place === undefined ? undefined : takeHeld(place.holder, 2);
  if (place === undefined || taken === undefined) return [];
  if (taken.map((descriptor) => boundPort(descriptor, address)).join() === [place.udp, place.tcp].join()) return taken;
  for (const descriptor of taken) closeSync(descriptor);
  return [];
}

/** Ends the holder of a name server's sockets; does nothing when the process is another by now. */
export function stopSocketHolder(place: NameServerHandle): void {
  const held = heldSockets(place);
  if (held.length > 0) endHolder(place.holder);
  for (const descriptor of held) closeSync(descriptor);
}
