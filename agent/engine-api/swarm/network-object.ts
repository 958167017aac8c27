import type { Network } from '../../../proto/model/index.ts';
import { ingressNetwork } from './ingress.ts';
import { omitEmpty, showMeta, showTime } from './shape.ts';

/** PURE: a cluster network, in the two forms that Docker has for it. */

function showIpam({ subnets, spec }: Network): { Subnet: string; Gateway?: string; IPRange?: string }[] {
  return (subnets.length > 0 ? subnets : spec.subnets).map(({ cidr, gateway, range }) => ({
    Subnet: cidr,
    ...(range === '' ? {} : { IPRange: range }),
    ...(gateway === '' ? {} : { Gateway: gateway }),
  }));
}

function showOptions({ vni, spec }: Network): Record<string, string> {
  const vxlan = vni === 0 ? {} : { 'com.docker.network.driver.overlay.vxlanid_list': String(vni) };
  return { ...vxlan, ...spec.driverOptions };
}

function hasIpv6({ spec, subnets }: Network): boolean {
  return spec.ipv6 || subnets.some(({ cidr }) => cidr.includes(':'));
}

/** As tasks show it, in Swarm's own terms. */
export function showNetworkObject(network: Network): object {
  const { spec } = network;
  return {
    ...showMeta(network),
    Spec: {
      Name: spec.name,
      Labels: spec.labels,
      DriverConfiguration: { Name: spec.driver },
      ...omitEmpty({ IPv6Enabled: hasIpv6(network), Internal: spec.internal, Attachable: spec.attachable }),
      ...omitEmpty({ Ingress: network === ingressNetwork }),
      IPAMOptions: { Driver: { Name: 'default' } },
      Scope: 'swarm',
    },
    DriverState: { Name: spec.driver, ...omitEmpty({ Options: showOptions(network) }) },
    IPAMOptions: { Driver: { Name: 'default' }, ...omitEmpty({ Configs: showIpam(network) }) },
  };
}

/** As `/networks` lists it. `containers` are those of this host. */
export function showNetwork(network: Network, containers: object | null): object {
  const { id, createdAtMs, spec } = network;
  return {
    Name: spec.name,
    Id: id,
    Created: showTime(createdAtMs),
    Scope: 'swarm',
    Driver: spec.driver,
    EnableIPv4: true,
    EnableIPv6: hasIpv6(network),
    IPAM: { Driver: 'default', Options: null, Config: showIpam(network) },
    Internal: spec.internal,
    Attachable: spec.attachable,
    Ingress: network === ingressNetwork,
    ConfigFrom: { Network: '' },
    ConfigOnly: false,
    Containers: containers,
    Options: showOptions(network),
    Labels: spec.labels,
  };
}
