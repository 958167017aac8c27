import type { NodeNetwork } from '../../../proto/gen/tallship/v1/NodeNetwork.ts';

/** PURE. Addresses and sizes inside the WireGuard tunnel. */

/**
 * Tunnel addresses exist only in the WireGuard namespace, so they conflict with nothing. They come from the reserved 240.0.0.0/4 so that
 * the local address of a VXLAN interface tells whether it is encrypted.
 */
const prefix = '247.84.';
export const tunnelPrefixLength = 16;

export const tunnelAddressOf = ({ number }: NodeNetwork): string => `${prefix}${number >> 8}.${number & 0xff}`;
export const isTunnelAddress = (address: string): boolean => address.startsWith(prefix);

/**
 * The minimum MTU of the WireGuard interface, which leaves containers the 1280 bytes that IPv6 needs. On a smaller underlay, WireGuard's
 * packets are fragmented.
 */
const mtuMin = 1330;

/**
 * The largest packet that WireGuard carries without fragments. It leaves room for the headers and for 15 bytes of padding, because
 * wireguard-go cannot read the MTU of an interface in another namespace.
 */
export function unfragmentedMtu(underlayMtu: number, vtep: string): number {
  return underlayMtu - (vtep.includes(':') ? 100 : 80);
}

/** The MTU of the WireGuard interface. */
export function wireguardMtu(underlayMtu: number, vtep: string): number {
  return Math.max(mtuMin, unfragmentedMtu(underlayMtu, vtep));
}
