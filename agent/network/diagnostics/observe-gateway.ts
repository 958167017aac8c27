import { readFileSync } from 'node:fs';
import { Netlink, inNamespace, readMappings } from '../../host/index.ts';
import type { Translation } from '../gateway/addresses.ts';
import { mapOf } from '../gateway/gateway-table.ts';
import { families } from '../ip.ts';

export interface GatewayView {
  /** The inner addresses of the translations that are missing or wrong in either direction. */
  readonly untranslated: readonly string[];
  readonly differences: readonly string[];
}

const forwardingSysctls = { ipv4: 'net.ipv4.ip_forward', ipv6: 'net.ipv6.conf.all.forwarding' } as const;

/**
 * Compares the gateway in an overlay's namespace with the translations that it should have. The uplink's addresses and routes are part of
 * the namespace's plan.
 */
export async function observeGateway(namespace: string, desired: readonly Translation[]): Promise<GatewayView> {
  using netlink = Netlink.open(namespace, 'netfilter');
  const untranslated = new Set<string>();
  const differences: string[] = [];
  for (const [from, to] of [
    ['inner', 'outer'],
    ['outer', 'inner'],
  ] as const) {
    const lists = await Promise.all(families.map((family) => readMappings(netlink, mapOf(family, to))));
    const seen = new Map(lists.flat());
    for (const translation of desired) {
      if (seen.get(translation[from]) !== translation[to]) {
        untranslated.add(translation.inner);
        differences.push(`the gateway should translate ${translation[from]} to ${translation[to]}`);
      }
      seen.delete(translation[from]);
    }
    for (const [key, value] of seen) differences.push(`the gateway has a stale translation of ${key} to ${value}`);
  }
  for (const family of new Set(desired.map((translation) => translation.family))) {
    const name = forwardingSysctls[family];
    const value = inNamespace(namespace, () => readFileSync(`/proc/sys/${name.replaceAll('.', '/')}`, 'latin1'));
    if (value.trim() === '0')
      differences.push(`the gateway does not forward; run \`nsenter --net=${namespace} sysctl ${name}=1\``);
  }
  return { untranslated: [...untranslated], differences };
}
