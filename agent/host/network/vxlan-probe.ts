import { closeSync } from 'node:fs';
import { ArpSocket, arpEtherType, arpProbe } from './arp.ts';
import { Burst } from './burst.ts';
import type { BurstOptions, BurstResult } from './burst.ts';
import { macBytes } from '../netlink/wire.ts';
import { optionsOf, setDontFragment } from './path-mtu.ts';
import { doNotWait, sendTo } from './socket-calls.ts';
import { openSocket, socketAddress } from './sockets.ts';

/** The local end of a VXLAN segment. */
export interface VxlanSource {
  readonly vtep: string;
  readonly port: number;
  readonly vni: number;
  readonly mac: string;
}

/** A peer's VXLAN interface. */
export interface VxlanTarget {
  readonly vtep: string;
  readonly mac: string;
  readonly ipv4: string;
}

const ipv4EtherType = 0x0800;
const unusedMac = '02:00:00:00:00:00';

/**
 * Probes peers with ARP inside VXLAN. The peer's kernel answers through its own VXLAN interface, even if its agent is down or its firewall
 * blocks ICMP. This class builds the VXLAN packets itself, because the kernel would fragment them to its cached path MTU.
 */
export class VxlanProbe implements Disposable {
  readonly #source: VxlanSource;
  readonly #bursts = new Map<string, Burst>();
  readonly #replies = new ArpSocket((address) => this.#bursts.get(address)?.countReply());
  /** Caches each target's encoded probe and socket address, because the same probe is sent every second. */
  readonly #encoded = new WeakMap<VxlanTarget, { readonly frame: Buffer; readonly name: Buffer }>();
  #socket: number | undefined;
  #closed = false;

  constructor(source: VxlanSource) {
    this.#source = source;
  }

  /**
   * Sends a burst of ARP probes to a peer and counts the replies. ARP has no sequence numbers, so bursts to one target must not overlap.
   * Only the requests are padded to `bytes`.
   */
  async send(target: VxlanTarget, options: BurstOptions): Promise<BurstResult> {
    const encoded = this.#encoded.get(target) ?? {
      frame: this.#frame(target.mac, arpEtherType, arpProbe(this.#source.mac, target.ipv4)),
      name: socketAddress(target.vtep, this.#source.port),
    };
    this.#encoded.set(target, encoded);
    const { frame, name } = encoded;
    const bytes = options.bytes === undefined ? 0 : options.bytes - optionsOf(target.vtep).headers;
    const padded = bytes > frame.length ? Buffer.concat([frame], bytes) : frame;
    const burst = new Burst(options);
    this.#replies.drain();
    this.#bursts.set(target.ipv4, burst);
    try {
      return await this.#run(burst, name, padded);
    } finally {
      this.#bursts.delete(target.ipv4);
    }
  }

  /** Sends an IPv4 packet that the peer decapsulates and then discards. A capture there shows how many copies arrived. */
  async sendOneWay(target: VxlanTarget, packet: Buffer, options: BurstOptions): Promise<void> {
    await this.#run(
      new Burst(options),
      socketAddress(target.vtep, this.#source.port),
      this.#frame(unusedMac, ipv4EtherType, packet),
    );
  }

  /** Sends empty datagrams to another port of a peer. */
  async sendEmpty(vtep: string, port: number, options: BurstOptions): Promise<void> {
    await this.#run(new Burst(options), socketAddress(vtep, port), Buffer.alloc(0));
  }

  /** Runs `bind` while the socket's ephemeral port is free, and then takes one that is left. Throws `EADDRINUSE` if there is none. */
  yieldPort<T>(bind: () => T): T {
    if (this.#socket === undefined) return bind();
    closeSync(this.#socket);
    this.#socket = undefined;
    const result = bind();
    this.#open();
    return result;
  }

  #run(burst: Burst, name: Buffer, data: Buffer): Promise<BurstResult> {
    return burst.run(
      () => sendTo(this.#open(), data, data.length, doNotWait, name, name.length),
      () => this.#replies.drain(),
    );
  }

  /**
   * Returns the UDP socket, and opens it on first use. It stays open, because the kernel accepts a router's ICMP errors only for an open
   * socket.
   */
  #open(): number {
    if (this.#closed) throw new Error('the VXLAN probe is closed');
    if (this.#socket !== undefined) return this.#socket;
    this.#socket = openSocket({ protocol: 'udp', address: this.#source.vtep, port: 0 }).descriptor;
    setDontFragment(this.#socket, this.#source.vtep);
    return this.#socket;
  }

  /** The VXLAN header (RFC 7348) and an Ethernet frame. */
  #frame(mac: string, etherType: number, payload: Buffer): Buffer {
    const headers = Buffer.alloc(8 + 14);
    headers.writeUInt8(0x08, 0);
    headers.writeUIntBE(this.#source.vni, 4, 3);
    headers.set([...macBytes(mac), ...macBytes(this.#source.mac)], 8);
    headers.writeUInt16BE(etherType, 20);
    return Buffer.concat([headers, payload]);
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#replies[Symbol.dispose]();
    if (this.#socket !== undefined) closeSync(this.#socket);
    this.#socket = undefined;
  }
}
