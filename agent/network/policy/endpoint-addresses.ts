import { memoize } from '../../../proto/base/memoize.ts';
import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { substitutedBy } from '../gateway/addresses.ts';
import { canonical } from '../ip.ts';
import type { NetworkIndex } from '../network-index.ts';
import { macOf } from './guard.ts';

/** PURE. Policies know an endpoint by its MAC address, and so by every IP address of its interface. Conntrack knows only the latter. */

export const isLinkLocal = (address: string): boolean => address.startsWith('fe80:');

/** The endpoint's IPv6 link-local address, which the kernel derives from its MAC address (modified EUI-64, RFC 4291). */
export function linkLocalOf(endpoint: { readonly mac: string }): string {
  const bytes = Buffer.from(macOf(endpoint).replaceAll(':', ''), 'hex');
  const id = Buffer.from([bytes.readUInt8(0) ^ 2, ...bytes.subarray(1, 3), 0xff, 0xfe, ...bytes.subarray(3)]);
  return canonical(`fe80::${id.toString('hex').replace(/....(?!$)/g, '$&:')}`);
}

const byLinkLocal = memoize(
  ({ index }: NetworkIndex['revision']) => new Map(index.endpoints.values().map((one) => [linkLocalOf(one), one])),
);

/** Finds the endpoint that has an address as its assigned, link-local or substitute one. */
export function endpointUsing(index: NetworkIndex, address: string): NetworkEndpoint | undefined {
  if (isLinkLocal(address)) return byLinkLocal(index.revision).get(address);
  return index.endpointAt(address) ?? index.endpointAt(substitutedBy(address) ?? address);
}
