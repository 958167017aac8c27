import assert from 'node:assert/strict';
import type { NetworkEndpoint } from '../../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { TestLab, type TestHost } from '../../testing/lab.ts';
import type { AttachmentRequest, SandboxRequest } from '../../types.ts';

const numbers = [1, 2];
const subnets = [
  { cidr: '10.1.0.0/24', gateway: '10.1.0.1', range: '' },
  { cidr: 'fd01::/64', gateway: 'fd01::1', range: '' },
];

const endpointOf = (number: number): NetworkEndpoint => ({
  id: `endpoint${number}`,
  ipv4: `10.1.0.1${number}`,
  ipv6: `fd01::1${number}`,
  mac: `02:42:00:00:00:0${number}`,
  nodeId: `node${number}`,
  serviceId: '',
  names: [],
  ready: true,
  aliases: [],
});

function onOverlay(number: number): AttachmentRequest {
  const { id, ipv4, ipv6, mac } = endpointOf(number);
  return { network: 'net1', aliases: [], endpointId: id, ipv4, ipv6, mac };
}

export function sandboxRequest(id: string, more: Partial<SandboxRequest>): SandboxRequest {
  const dns = { servers: [], search: [], options: [] };
  const empty = { attachments: [], ports: [], dns, extraHosts: [], sysctls: {} };
  return { containerId: id, containerName: id, hostname: id, mode: 'networks', ...empty, ...more };
}

/** Two hosts with an overlay network. The second runs an unlimited container; the first has room for the one to be limited. */
export class ShapedLab extends TestLab {
  /** The overlay addresses of the limited container. */
  readonly limited = endpointOf(1);
  /** The namespace of the unlimited container. */
  peer = '';

  get host(): TestHost {
    const [first] = this.hosts;
    assert.ok(first);
    return first;
  }

  async open(): Promise<void> {
    await this.start(numbers.length);
    const nodes = numbers.map((number) => ({
      nodeId: `node${number}`,
      hostname: `host${number}`,
      addresses: [`10.77.${number}.2`],
      network: {
        number,
        vtepAddress: `10.77.${number}.2`,
        vtepPort: 0,
        ingressIpv4: `10.255.0.${number}`,
        ingressIpv6: `fd99::${number}`,
        ingressMac: `02:99:00:00:00:0${number}`,
      },
    }));
    const options = { labels: {}, driverOptions: {}, internal: false, attachable: false, subnets: [], ipv6: true };
    const stored = { id: 'net1', version: 1, createdAtMs: 0, updatedAtMs: 0, error: '', removing: false };
    const network = { ...stored, vni: 4097, subnets, spec: { name: 'overlay', driver: 'overlay', ...options } };
    const whole = { incremental: false, baseVersion: 0, removedEndpointIds: [], removedServiceIds: [] };
    const state = { networkId: 'net1', version: 1, endpoints: numbers.map(endpointOf), services: [], ...whole };
    for (const host of this.hosts) {
      await host.call('applyNodes', nodes);
      await host.call('applyNetwork', network, state);
    }
    const peer = await this.hosts[1]?.call('setUp', sandboxRequest('peer', { attachments: [onOverlay(2)] }));
    this.peer = peer?.namespacePath ?? '';
  }

  /** Sets up the container `limited` on the overlay, with `port` published on its host, and returns its namespace. */
  async run(port: number, more: Partial<SandboxRequest> = {}): Promise<string> {
    const ports = (['tcp', 'udp'] as const).map((protocol) => ({
      protocol,
      containerPort: port,
      hostPort: port,
      hostIp: '',
    }));
    await this.host.call('tearDown', 'limited');
    const request = sandboxRequest('limited', { attachments: [onOverlay(1)], ports, ...more });
    return (await this.host.call('setUp', request)).namespacePath;
  }
}
