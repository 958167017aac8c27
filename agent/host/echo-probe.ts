import { randomInt } from 'node:crypto';
import { probeEchoMark } from '../../proto/model/probe-marks.ts';
import { Burst, type BurstOptions, type BurstResult } from './burst.ts';
import { echoRequest, openRaw } from './echo.ts';
import { attachFilter } from './packet-tap.ts';
import { optionsOf, setDontFragment } from './path-mtu.ts';
import { RawReader } from './raw-socket.ts';
import { sendTo } from './socket-calls.ts';
import { socketAddress } from './sockets.ts';

const anyAddress = '0.0.0.0';
const icmp = { protocol: 1, reply: 0 };
/** Offsets in a reply, which starts with its IP header, and in an IPv4 socket address. */
const offsets = { source: 12, type: 20, id: 24, serial: 27, socketAddress: 4 };
/** Above those of `sendEchoes`. */
const ids = { min: 0xe000, max: 0x1_0000 };

/**
 * Sends single ICMP echo requests over IPv4 from one socket, which keeps its network namespace alive. It is for periodic probes,
 * because the socket that `sendEchoes` opens costs several times as much as a packet.
 */
export class EchoProbe implements Disposable {
  readonly #id = randomInt(ids.min, ids.max);
  readonly #socket: number;
  readonly #replies: RawReader;
  /** By the target's address as a number. The serial number tells a late reply from the awaited one. */
  readonly #pending = new Map<number, { readonly burst: Burst; readonly serial: number }>();
  readonly #names = new Map<string, Buffer>();
  #serial = 0;

  constructor(namespace: string) {
    this.#socket = openRaw(anyAddress, icmp.protocol, namespace);
    this.#replies = new RawReader(this.#socket, (packet) => {
      const pending = this.#pending.get(packet.readUInt32BE(offsets.source));
      if (pending !== undefined && pending.serial === packet[offsets.serial]) pending.burst.countReply();
    });
    attachFilter(this.#socket, [
      [
        { at: offsets.type, size: 1, value: icmp.reply },
        { at: offsets.id, size: 2, value: this.#id },
      ],
    ]);
    setDontFragment(this.#socket, anyAddress);
  }

  /** Calls for one address must not overlap. Do not call it after disposal. */
  async send(address: string, { bytes = 0, waitMs }: Omit<BurstOptions, 'count'>): Promise<BurstResult> {
    const name = this.#names.get(address) ?? socketAddress(address, 0);
    this.#names.set(address, name);
    const serial = (this.#serial = (this.#serial + 1) & 0xff);
    const request = echoRequest(address, this.#id, (probeEchoMark << 8) | serial);
    const packet =
      bytes === 0 ? request : Buffer.concat([request], bytes - optionsOf(address).headers + request.length);
    const [key, burst] = [name.readUInt32BE(offsets.socketAddress), new Burst({ count: 1, waitMs })];
    this.#pending.set(key, { burst, serial });
    try {
      return await burst.run(
        () => sendTo(this.#socket, packet, packet.length, 0, name, name.length),
        () => this.#replies.drain(),
      );
    } finally {
      this.#pending.delete(key);
    }
  }

  [Symbol.dispose](): void {
    this.#replies[Symbol.dispose]();
  }
}
