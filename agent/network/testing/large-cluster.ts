import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NetworkService } from '../../../proto/gen/tallship/v1/NetworkService.ts';
import type { NetworkState } from '../../../proto/gen/tallship/v1/NetworkState.ts';
import type { NodeAddress } from '../../../proto/gen/tallship/v1/NodeAddress.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { SandboxRequest } from '../types.ts';

/** Numbered nodes, endpoints and services on one overlay network. Node 1 is the first host of a `TestLab`; the others do not exist. */

const octets = (number: number): string => `${number >> 8}.${number & 0xff}`;
const macEnd = (number: number): string => number.toString(16).padStart(4, '0').replace(/../, '$&:');
export const range = (count: number, first = 1): number[] => Array.from({ length: count }, (_, at) => first + at);

const subnets = [{ cidr: '10.16.0.0/12', gateway: '10.16.0.1' }];
export const overlay = decode(
  'Network',
  encode('Network', { id: 'net', vni: 7, subnets, spec: { name: 'net', driver: 'overlay' } }),
);

export function nodeOf(
  number: number,
  vtepAddress = number === 1 ? '10.77.1.2' : `10.78.${octets(number)}`,
): NodeAddress {
  const ingress = {
    ingressIpv4: `10.255.${octets(number)}`,
    ingressIpv6: `fd99::${number.toString(16)}`,
    ingressMac: `02:99:00:00:${macEnd(number)}`,
  };
  return {
    nodeId: `n${number}`,
    hostname: `h${number}`,
    addresses: [vtepAddress],
    network: { number, vtepAddress, vtepPort: 0, ...ingress },
  };
}

export function endpointOf(number: number, { node, service }: Record<'node' | 'service', number>): NetworkEndpoint {
  const addresses = { ipv4: `10.17.${octets(number)}`, ipv6: '', mac: `02:42:00:00:${macEnd(number)}` };
  return {
    id: `e${number}`,
    ...addresses,
    nodeId: `n${node}`,
    serviceId: `s${service}`,
    names: [`task${number}`],
    ready: true,
    aliases: [`alias${service}`],
  };
}

export function serviceOf(number: number): NetworkService {
  return {
    id: `s${number}`,
    name: `service${number}`,
    aliases: [`alias${number}`],
    mode: 'VIP',
    ipv4: `10.18.${octets(number)}`,
    ipv6: '',
  };
}

export function stateOf(part: Partial<NetworkState>): NetworkState {
  const empty = { endpoints: [], services: [], removedEndpointIds: [], removedServiceIds: [] };
  return { networkId: overlay.id, version: 1, baseVersion: 0, incremental: false, ...empty, ...part };
}

export function containerOf({ id, ipv4, mac }: NetworkEndpoint): SandboxRequest {
  const defaults = { dns: { servers: [], search: [], options: [] }, extraHosts: [], sysctls: {}, ports: [] };
  const attachments = [{ network: overlay.id, aliases: [], endpointId: id, ipv4, mac }];
  return { ...defaults, containerId: id, containerName: id, hostname: id, mode: 'networks', attachments };
}
