import type { IngressSettings } from '../../gen/tallship/v1/IngressSettings.ts';
import type { IngressSpec } from '../../gen/tallship/v1/IngressSpec.ts';
import type { PublishedPort } from '../../gen/tallship/v1/PublishedPort.ts';
import { unmetConstraints } from '../services/constraint.ts';
import type { Node } from '../objects.ts';
import { portsAt } from '../network/port-range.ts';

export const ingressSettingsId = 'ingress';
export const ingressPorts: readonly number[] = [80, 443];
export const defaultAcmeDirectory = 'https://acme-v02.api.letsencrypt.org/directory';

export const defaultIngressSpec: IngressSpec = {
  acmeDirectory: '',
  acmeCa: '',
  acmeEmail: '',
  acmeEabId: '',
  acmeEabKey: '',
  skipDnsCheck: false,
  constraints: [],
  trustedProxies: [],
  proxyProtocol: false,
  acmeDnsHook: '',
  acmeDnsZones: [],
};

export function ingressSettingsOf(view: {
  get(kind: 'INGRESS_SETTINGS', id: string): IngressSettings | undefined;
}): IngressSpec {
  return view.get('INGRESS_SETTINGS', ingressSettingsId)?.spec ?? defaultIngressSpec;
}

export function acmeDirectoryOf({ acmeDirectory }: Pick<IngressSpec, 'acmeDirectory'>): string {
  return acmeDirectory || defaultAcmeDirectory;
}

/** The DNS hook that answers the domain's ACME challenges (DNS-01), or undefined if the proxies answer them (HTTP-01). */
export function dnsHookFor(host: string, { acmeDnsHook, acmeDnsZones }: IngressSpec): string | undefined {
  const isInZone = acmeDnsZones.length === 0 || acmeDnsZones.some((zone) => `.${host}`.endsWith(`.${zone}`));
  return acmeDnsHook !== '' && isInZone ? acmeDnsHook : undefined;
}

/**
 * Whether a node matches the ingress constraints. A drained node remains an ingress node, because DNS records still point at it. The node
 * may be down, or too old to run the proxy.
 */
export function isIngressNode(node: Node, { constraints }: Pick<IngressSpec, 'constraints'>): boolean {
  return unmetConstraints(node, constraints).length === 0;
}

/** The published ports that conflict with those of the ingress proxy (80/tcp and 443/tcp). */
export function ingressPortsOf({ ports }: { readonly ports: readonly PublishedPort[] }): PublishedPort[] {
  return ports
    .filter(({ protocol }) => protocol === 'TCP')
    .flatMap((range) => ingressPorts.flatMap((port) => portsAt([range], port)));
}
