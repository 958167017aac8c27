import type { Socket } from 'node:net';
import { Descriptor } from '../descriptors.ts';
import { streamOver } from '../packet-socket.ts';
import { openNoticesSocket } from './socket.ts';
import type { NetlinkProtocol } from './socket.ts';
import { decodeMessages } from './wire.ts';
import type { Message } from './wire.ts';

/** Groups of change notifications (RTNLGRP_*, and NFNLGRP_NFTABLES of the protocol netfilter). */
export const noticeGroup = {
  link: 1,
  neighbour: 3,
  address4: 5,
  route4: 7,
  rule4: 8,
  address6: 9,
  route6: 11,
  rule6: 19,
  settings4: 24,
  settings6: 25,
  netfilter: 7,
} as const;

export interface NotificationOptions {
  /** The agent's own when absent. */
  readonly namespacePath?: string | undefined;
  readonly protocol?: NetlinkProtocol;
  readonly groups: readonly number[];
  /** Called with what the kernel tells, as it happens; with nothing when there was more than it could keep. */
  readonly hear: (messages: readonly Message[] | undefined) => void;
}

const retryMs = 1000;

/** Each message is handled before the next is read, so all sockets share the memory. */
const buffer = Buffer.allocUnsafeSlow(64 << 10);

/** Hears of changes in one namespace, by whomever they were made. It keeps the namespace alive until it is disposed. */
export class NetlinkNotifications implements Disposable {
  readonly #request: NotificationOptions;
  #stream: Socket;
  #retry: NodeJS.Timeout | undefined;
  #disposed = false;

  constructor(request: NotificationOptions) {
    this.#request = request;
    this.#stream = this.#listen();
  }

  #listen(): Socket {
    const { namespacePath, protocol = 'route', groups, hear } = this.#request;
    using socket = new Descriptor(openNoticesSocket(namespacePath, protocol, groups));
    const callback = (bytes: number): boolean => {
      hear(decodeMessages(Buffer.from(buffer.subarray(0, bytes))));
      return true;
    };
    const stream = streamOver(socket.fd, { buffer, callback });
    // A full queue (ENOBUFS) ends the stream.
    return stream.on('error', () => undefined).on('close', () => this.#listenAgain());
  }

  #listenAgain(): void {
    if (this.#disposed) return;
    try {
      this.#stream = this.#listen();
    } catch {
      // No descriptor is free, or nobody can enter the namespace now.
      this.#retry = setTimeout(() => this.#listenAgain(), retryMs);
      return;
    }
    this.#request.hear(undefined);
  }

  [Symbol.dispose](): void {
    this.#disposed = true;
    clearTimeout(this.#retry);
    this.#stream.destroy();
  }
}
