import type { Network } from '../../../proto/gen/tallship/v1/Network.ts';
import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NetworkState } from '../../../proto/gen/tallship/v1/NetworkState.ts';
import type { NodeAddress } from '../../../proto/gen/tallship/v1/NodeAddress.ts';
import type { NetworkPolicy, PolicyRule } from '../../../proto/model/network/policy.ts';
import type { Guard } from '../policy/guard.ts';
import type { SandboxRequest } from '../types.ts';

/** What the managers would send to the hosts of a `TestLab`, for tests and benchmarks of network policies. */

export const testNode = (number: number): NodeAddress => ({
  nodeId: `node${number}`,
  hostname: `host${number}`,
  addresses: [`10.77.${number}.2`, `fd77:${number}::2`],
  network: {
    number,
    vtepAddress: `10.77.${number}.2`,
    ingressIpv4: `10.255.0.${number}`,
    ingressIpv6: `fd99::${number}`,
    vtepPort: 0,
    ingressMac: `02:99:00:00:00:0${number}`,
  },
});

/** The layout of the tests' networks. A file that repeats other files' tests with Swarm's layout changes it before it loads them. */
export const testLayout = { singleInterface: true };

/** It has the subnets `10.NUMBER.0.0/24` and `fd0NUMBER::/64`. */
export const testNetwork = (number: number): Network => ({
  id: `net${number}`,
  version: 1,
  createdAtMs: 0,
  updatedAtMs: 0,
  vni: 4096 + number,
  error: '',
  removing: false,
  ...testLayout,
  subnets: [
    { cidr: `10.${number}.0.0/24`, gateway: `10.${number}.0.1`, range: '' },
    { cidr: `fd0${number}::/64`, gateway: `fd0${number}::1`, range: '' },
  ],
  spec: {
    name: `net${number}`,
    labels: {},
    driver: 'overlay',
    driverOptions: {},
    internal: false,
    attachable: false,
    subnets: [],
    ipv6: true,
  },
});

interface Place {
  readonly host: number;
  /** The last part of the addresses. */
  readonly number: number;
  readonly network?: number;
}

export const testTask = (service: string, { host, number, network = 1 }: Place): NetworkEndpoint => ({
  id: `${service}-${network}-${number}`,
  ipv4: `10.${network}.0.${number}`,
  ipv6: `fd0${network}::${number}`,
  mac: `02:42:00:00:0${network}:${number.toString(16).padStart(2, '0')}`,
  nodeId: `node${host}`,
  serviceId: service,
  names: [`${service}.1.task${number}`],
  ready: true,
  aliases: [],
});

export function testState(networkId: string, endpoints: readonly NetworkEndpoint[]): NetworkState {
  const increment = { incremental: false, baseVersion: 0, removedEndpointIds: [], removedServiceIds: [] };
  return { networkId, version: 1, endpoints: [...endpoints], services: [], ...increment };
}

export function testRequest({ id, ipv4, ipv6, mac, names, policy }: NetworkEndpoint, network = 'net1'): SandboxRequest {
  return {
    containerId: id,
    containerName: names[0] ?? id,
    hostname: id,
    mode: 'networks',
    attachments: [{ network, aliases: [], endpointId: id, ipv4, ipv6, mac, hasPolicy: policy !== undefined }],
    ports: [],
    dns: { servers: [], search: [], options: [] },
    extraHosts: [],
    sysctls: {},
    ownMaster: true,
  };
}

/** Each rule is `PEER [PROTOCOL [FIRST_PORT [LAST_PORT]]]`. */
export function testPolicy(lists: {
  from?: readonly string[];
  to?: readonly string[];
  audit?: boolean;
}): NetworkPolicy {
  const { from, to, audit = false } = lists;
  return {
    audit,
    ...(from && { allowFrom: { rules: from.map(ruleOf) } }),
    ...(to && { allowTo: { rules: to.map(ruleOf) } }),
  };
}

function ruleOf(text: string): PolicyRule {
  const [peer = '', protocol = '', first = '0', last = first] = text.split(' ');
  const ports = { protocol, firstPort: Number(first), lastPort: Number(last) };
  if (peer === 'any' || peer === 'external')
    return { kind: peer === 'any' ? 'PEER_ANY' : 'PEER_EXTERNAL', peer: '', ...ports };
  return { kind: peer.includes('/') ? 'PEER_SUBNET' : 'PEER_SERVICE', peer, ...ports };
}

/** The task as a running container, for the planners. */
export function testGuard(task: NetworkEndpoint): Guard {
  const { id: endpointId, ipv4, ipv6, mac, policy = { audit: false } } = task;
  const network = { networkId: 'net1', networkName: 'net1', gatewayIpv4: '', gatewayIpv6: '' };
  const endpoint = { ...network, endpointId, device: 'eth0', mac, ipv4, ipv6, aliases: [], dnsNames: [] };
  const record = { endpoint, port: `tsv${ipv4}`, attachment: { network: 'net1', aliases: [] } };
  return { sandbox: { request: testRequest(task), path: '', endpoints: [record], ports: [] }, record, task, policy };
}
