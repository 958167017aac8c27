import {
  addFilterHooks,
  changeLink,
  changePort,
  disableSnooping,
  dropFrames,
  limitEgressRate,
  macBytes,
} from '../../host/index.ts';
import type { FramePattern, KernelError, Netlink } from '../../host/index.ts';
import { claimFrames } from '../added/claims.ts';
import { overlayBridgeMac } from '../namespaces/overlay-plan.ts';
import type { LinkState } from '../namespaces/plan.ts';
import { arp, byteAt, etherType, ipv4, ipv6, protocols } from './frame-patterns.ts';

/** What one host may send to the other hosts of one network, before it is copied. The overhead limits small frames to 5,000 a second. */
export const floodLimit = { bytesPerSecond: 1_250_000, bucketBytesMin: 256 * 1024, overheadBytes: 208 };

const icmpv6Types = { neighbourDiscovery: [133, 134, 135, 136, 137], multicastListener: [130, 131, 132, 143] };

/**
 * The frames that stay on their host: the gateway's, containers' frames of the type of claims, ARP, IGMP, neighbour discovery, and MLD,
 * which follows an 8-byte extension header.
 */
const localFrames: readonly FramePattern[] = [
  [[6, macBytes(overlayBridgeMac)]],
  [etherType(claimFrames.etherType)],
  [arp],
  [ipv4, byteAt(23, protocols.igmp)],
  ...icmpv6Types.neighbourDiscovery.map((type) => [ipv6, byteAt(20, protocols.icmpv6), byteAt(54, type)]),
  ...icmpv6Types.multicastListener.map((type) => [
    ipv6,
    byteAt(20, protocols.hopByHop),
    byteAt(54, protocols.icmpv6),
    byteAt(62, type),
  ]),
];

interface FloodOptions {
  readonly index: number;
  readonly masterIndex: number;
  /** Called if the kernel lacks a module, which it reports as an unknown kind of qdisc or filter. */
  readonly onUnsupported: (error: KernelError) => void;
}

/**
 * Attaches the VXLAN interface for multicast and broadcast to its bridge, and returns the kernel's errors. After an error the interface
 * stays down, so that it never sends without its filter and its rate limit.
 */
export async function startFlooding(
  netlink: Netlink,
  { name, mtu, master }: LinkState,
  { index, masterIndex, onUnsupported }: FloodOptions,
): Promise<KernelError[]> {
  const attachment = [
    changeLink(index, { up: false, mtu, masterIndex }, name),
    changePort(name, { learning: false, unicastFlood: false }),
    disableSnooping(master),
  ];
  const results = await netlink.apply([
    ...attachment,
    addFilterHooks(index),
    dropFrames({ index, hook: 'egress' }, localFrames),
    limitEgressRate(index, floodLimit.bytesPerSecond, name, floodLimit),
  ]);
  const errors = results.flatMap((error) => (error === undefined || error.errno === 'EEXIST' ? [] : [error]));
  // The attachment needs no module, but fails with the same codes if the bridge has just been removed.
  const unsupported = results
    .slice(attachment.length)
    .find((error) => ['ENOENT', 'ENOTSUP', 'EOPNOTSUPP'].includes(error?.errno ?? ''));
  if (unsupported !== undefined) onUnsupported(unsupported);
  if (errors.length > 0) return errors;
  return (await netlink.apply([changeLink(index, { up: true }, name)])).flatMap((error) => error ?? []);
}
