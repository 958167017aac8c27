import { closeSync } from 'node:fs';
import koffi from 'koffi';
import { checked } from '../libc.ts';
import { inNamespace } from '../namespace.ts';
import { bind, receiveFrom, sendTo, setOption, setsockopt, socketCall } from './socket-calls.ts';

/** SOCK_DGRAM strips the link-layer header, which differs between device types. */
const packetSocket = { domain: 17, type: 2 | 0o4000 | 0o2000000 };
const allProtocols = 3;
const filterOption = { level: 1, option: 26 };
const bypassOption = { level: 263, name: 20 };
const forceReceiveBuffer = 33;
const queueBytes = 2 << 20;
const outgoingType = 4;
const addressBytes = 20;
/** How many bytes of each packet are captured, which is enough for the headers. */
const keptBytes = 256;

/** A filter condition: the packet must have `value` at the offset `at`, counted from the IP header. */
export interface PacketCondition {
  readonly at: number;
  readonly size: 1 | 2 | 4;
  readonly value: number;
  readonly mask?: number;
}

/** The offset at which a filter reads the index of the packet's interface. */
const deviceIndexAt = 0xffff_f008;
export const isOnDevice = (index: number): PacketCondition => ({ at: deviceIndexAt, size: 4, value: index });

/** A packet that a device received or sent. */
export interface CapturedPacket {
  readonly deviceIndex: number;
  readonly leaving: boolean;
  /** The first bytes of the packet, starting with the IP header. */
  readonly packet: Buffer;
}

/**
 * Captures packets on all devices of a network namespace (packet(7)). The kernel filters the packets, so a capture is cheap on a busy host.
 * About a thousand packets can queue between reads.
 */
export class PacketTap implements Disposable {
  readonly #descriptor: number;

  /** `namespace` is the path of the network namespace, or empty for the agent's own. */
  constructor(namespace: string, patterns: readonly (readonly PacketCondition[])[]) {
    this.#descriptor = inNamespace(namespace || undefined, () => openPacketSocket(allProtocols, patterns));
  }

  /** Returns the packets captured since the last call. */
  read(): CapturedPacket[] {
    const packets: CapturedPacket[] = [];
    const buffer = Buffer.alloc(keptBytes);
    const address = Buffer.alloc(addressBytes);
    for (;;) {
      const bytes = receiveFrom(this.#descriptor, buffer, buffer.length, 0, address, [address.length]);
      if (bytes < 0) return packets;
      const leaving = address.readUInt8(10) === outgoingType;
      packets.push({ deviceIndex: address.readInt32LE(4), leaving, packet: Buffer.from(buffer.subarray(0, bytes)) });
    }
  }

  [Symbol.dispose](): void {
    closeSync(this.#descriptor);
  }
}

/** struct sockaddr_ll, for every interface. */
export function linkLayerAddress(etherType: number): Buffer {
  const address = Buffer.alloc(addressBytes);
  address.writeUInt16LE(packetSocket.domain);
  address.writeUInt16BE(etherType, 2);
  return address;
}

/** Hands a packet socket's frames straight to the driver, past the interface's tc filters and queue. */
export function bypassQdisc(descriptor: number): void {
  setOption(descriptor, bypassOption.level, bypassOption.name);
}

/** Sends a packet on a packet socket. A failure counts as packet loss. */
export function sendFrame(
  descriptor: number,
  { etherType, index, mac }: { etherType: number; index: number; mac: Buffer },
  packet: Buffer,
): void {
  const name = linkLayerAddress(etherType);
  name.writeInt32LE(index, 4);
  name.writeUInt8(mac.length, 11);
  mac.copy(name, 12);
  sendTo(descriptor, packet, packet.length, 0, name, name.length);
}

/** Opens a packet socket with a filter. The socket receives nothing until it is bound, so the filter is attached first. */
export function openPacketSocket(etherType: number, patterns: readonly (readonly PacketCondition[])[]): number {
  const { domain, type } = packetSocket;
  const descriptor = checked(socketCall(domain, type, 0), 'open a packet capture socket');
  try {
    attachFilter(descriptor, patterns);
    setOption(descriptor, filterOption.level, forceReceiveBuffer, queueBytes);
    const everyDevice = linkLayerAddress(etherType);
    checked(bind(descriptor, everyDevice, everyDevice.length), 'bind a packet capture socket');
    return descriptor;
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
}

/** Makes a socket queue only the headers of packets that match one of the patterns. */
export function attachFilter(descriptor: number, patterns: readonly (readonly PacketCondition[])[]): void {
  const filter = filterOf(patterns);
  // struct sock_fprog
  const program = Buffer.alloc(16);
  program.writeUInt16LE(filter.length / 8);
  program.writeBigUInt64LE(koffi.address(filter), 8);
  const { level, option } = filterOption;
  checked(setsockopt(descriptor, level, option, program, program.length), 'attach a packet filter');
}

const load = { 1: 0x30, 2: 0x28, 4: 0x20 } as const;
const and = 0x54;
const jumpIfEqual = 0x15;
const take = 0x06;

/**
 * Compiles the patterns to a classic BPF program (Documentation/networking/filter.rst). The program tests the patterns in order, and jumps
 * to the next pattern when a condition fails.
 */
function filterOf(patterns: readonly (readonly PacketCondition[])[]): Buffer {
  const program = patterns.flatMap((conditions) => {
    const steps = conditions.flatMap(({ at, size, value, mask }) => [
      { code: load[size], operand: at },
      ...(mask === undefined ? [] : [{ code: and, operand: mask }]),
      { code: jumpIfEqual, operand: value },
    ]);
    const jumps = steps.map((step, index) => ({
      ...step,
      otherwise: step.code === jumpIfEqual ? steps.length - index : 0,
    }));
    return [...jumps, { code: take, operand: keptBytes, otherwise: 0 }];
  });
  return Buffer.concat(
    [...program, { code: take, operand: 0, otherwise: 0 }].map(({ code, operand, otherwise }) => {
      const instruction = Buffer.alloc(8);
      instruction.writeUInt16LE(code);
      instruction.writeUInt8(otherwise, 3);
      instruction.writeUInt32LE(operand, 4);
      return instruction;
    }),
  );
}
