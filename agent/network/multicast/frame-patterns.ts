import type { FramePattern } from '../../host/index.ts';

/** PURE. Parts of the patterns for tc filters. */

export const byteAt = (offset: number, value: number): FramePattern[number] => [offset, Uint8Array.of(value)];
export const etherType = (type: number): FramePattern[number] => [12, Uint8Array.of(type >> 8, type)];
export const [arp, ipv4, ipv6] = [etherType(0x0806), etherType(0x0800), etherType(0x86dd)];
export const protocols = { hopByHop: 0, igmp: 2, icmpv6: 58 };
