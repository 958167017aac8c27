import { inNamespace } from '../namespace.ts';
import { macBytes } from '../netlink/wire.ts';
import { attachFilter, bypassQdisc, isOnDevice, openPacketSocket, sendFrame } from './packet-tap.ts';
import { RawReader } from './raw-socket.ts';

/** Sends and receives Ethernet frames of one type. Only a frame's first 256 bytes are received, and none before `receiveOn`. */
export class FrameSocket extends RawReader {
  readonly #descriptor: number;
  readonly #etherType: number;
  #index: number | undefined;

  constructor(namespace: string, etherType: number, onPayload: (payload: Buffer) => void) {
    const descriptor = inNamespace(namespace, () => openPacketSocket(etherType, []));
    bypassQdisc(descriptor);
    super(descriptor, onPayload);
    this.#descriptor = descriptor;
    this.#etherType = etherType;
  }

  /** Makes the kernel discard the frames of all other interfaces. A socket that was bound instead would fail when its interface goes down. */
  receiveOn(index: number): void {
    if (index !== this.#index) attachFilter(this.#descriptor, [[isOnDevice(index)]]);
    this.#index = index;
  }

  /** The frame passes none of the interface's tc filters and queues. */
  send(index: number, mac: string, payload: Buffer): void {
    sendFrame(this.#descriptor, { etherType: this.#etherType, index, mac: macBytes(mac) }, payload);
  }
}
