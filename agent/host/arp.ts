import { inNamespace } from './namespace.ts';
import { addressBytes, macBytes, readAddress, readMac } from './netlink/wire.ts';
import { linkLayerAddress, openPacketSocket } from './packet-tap.ts';
import { RawReader } from './raw-socket.ts';
import { sendTo } from './socket-calls.ts';

export const arpEtherType = 0x0806;

/** An ARP probe (RFC 5227): a request from 0.0.0.0, which the owner of `address` answers without updating its neighbour table. */
export function arpProbe(senderMac: string, address: string): Buffer {
  const ethernetIpv4Request = Buffer.from([0, 1, 8, 0, 6, 4, 0, 1]);
  return Buffer.concat([ethernetIpv4Request, macBytes(senderMac), Buffer.alloc(4 + 6), addressBytes(address)]);
}

const replyToProbe = [
  { at: 6, size: 2, value: 2 },
  { at: 24, size: 4, value: 0 },
] as const;

/** Receives the replies to ARP probes on all interfaces of a network namespace. */
export class ArpSocket extends RawReader {
  readonly #descriptor: number;

  constructor(onReply: (address: string, mac: string) => void, namespace?: string) {
    const descriptor = inNamespace(namespace, () => openPacketSocket(arpEtherType, [replyToProbe]));
    super(descriptor, (packet) => onReply(readAddress(packet.subarray(14, 18)), readMac(packet.subarray(8, 14))));
    this.#descriptor = descriptor;
  }

  broadcast(link: { readonly index: number; readonly mac: string }, address: string): void {
    const name = linkLayerAddress(arpEtherType);
    name.writeInt32LE(link.index, 4);
    name.writeUInt8(6, 11);
    name.fill(0xff, 12, 18);
    const probe = arpProbe(link.mac, address);
    sendTo(this.#descriptor, probe, probe.length, 0, name, name.length);
  }
}
