import { inNamespace } from '../namespace.ts';
import { macBytes } from '../netlink/wire.ts';
import { openPacketSocket, sendFrame } from './packet-tap.ts';
import { RawReader } from './raw-socket.ts';

/** Sends and receives Ethernet frames of one type, on all interfaces of a network namespace. Only a frame's first 256 bytes are received. */
export class FrameSocket extends RawReader {
  readonly #descriptor: number;
  readonly #etherType: number;

  constructor(namespace: string, etherType: number, onPayload: (payload: Buffer) => void) {
    const descriptor = inNamespace(namespace, () => openPacketSocket(etherType, [[]]));
    super(descriptor, onPayload);
    this.#descriptor = descriptor;
    this.#etherType = etherType;
  }

  send(index: number, mac: string, payload: Buffer): void {
    sendFrame(this.#descriptor, { etherType: this.#etherType, index, mac: macBytes(mac) }, payload);
  }
}
