import { randomBytes } from 'node:crypto';
import type { Cidr } from '../../../proto/model/network/cidr.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { uplinkMacOf } from '../gateway/addresses.ts';
import { ipv6MtuMin } from '../gateway/gateway-plan.ts';
import { overlayMtu } from '../namespaces/host-plan.ts';
import { familyOf, isAddress, parseSubnet, parseSubnets, subnetHas, type Family } from '../ip.ts';
import { memoize } from '../../../proto/base/memoize.ts';
import type { NetworkModel } from '../model.ts';
import { nextAddress } from '../address-pool.ts';
import {
  addressesOf,
  endpointsOf,
  gatewayOf,
  isGatewayName,
  isOverlay,
  isRouted,
  withoutPrefixLength,
  type EndpointRecord,
  type NetworkRecord,
  type SubnetRecord,
} from '../records.ts';
import { proxySandboxId, type AttachmentRequest, type Endpoint, type SandboxRequest } from '../types.ts';

type EndpointOwner = Pick<SandboxRequest, 'containerId' | 'containerName' | 'hostname' | 'previous' | 'sysctls'>;

const cachedAddressesOf = memoize(addressesOf);

/**
 * Chooses the addresses and the bridge port name of an endpoint. The choice is synchronous, so that two containers never get the same
 * address.
 */
export class EndpointAllocator {
  readonly #model: NetworkModel;
  /** The address that was allocated last, by subnet. */
  readonly #lastAllocated = new Map<string, string>();

  constructor(model: NetworkModel) {
    this.#model = model;
  }

  /** Allocates a container's endpoint on one network. `others` are the container's endpoints that are not yet in the model. */
  choose(
    request: EndpointOwner,
    attachment: AttachmentRequest,
    device: string,
    others: readonly EndpointRecord[] = [],
  ): EndpointRecord {
    const network = this.#model.network(attachment.network);
    if (network.driver === 'host' || network.driver === 'none')
      throw new AppError(
        'invalid',
        `network ${network.name} is a network mode and cannot be combined with other networks`,
      );
    const taken = this.#takenOn(network, others);
    const previous = request.previous?.[network.id];
    const address = (family: Family): string => this.#address(network, attachment, family, taken, previous?.[family]);
    // A gateway bridge always has IPv6, but the kernel refuses the address if the container has turned IPv6 off.
    const skipsIpv6 = isGatewayName(network.name) && turnsOffIpv6(request.sysctls);
    const [ipv4, ipv6] = [address('ipv4'), skipsIpv6 ? '' : address('ipv6')];
    // On a bridge, keep the previous MAC address with the previous IP address, because peers have cached it.
    const keptMac = network.driver === 'bridge' && ipv4 === previous?.ipv4 ? previous.mac : undefined;
    const names = [request.containerName, ...attachment.aliases, request.containerId.slice(0, 12), request.hostname];
    const isProxy = request.containerId === proxySandboxId;
    const hasGateway = isOverlay(network) ? isRouted(network) && !isProxy : !network.internal;
    const endpoint: Endpoint = {
      networkId: network.id,
      networkName: network.name,
      endpointId: attachment.endpointId ?? randomBytes(32).toString('hex'),
      device,
      mac: attachment.mac ?? keptMac ?? newMac(network, ipv4),
      ipv4,
      ipv6,
      gatewayIpv4: hasGateway ? gatewayOf(network, 'ipv4') : '',
      gatewayIpv6: hasGateway && !skipsIpv6 ? gatewayOf(network, 'ipv6') : '',
      aliases: attachment.aliases,
      dnsNames: isProxy ? [] : [...new Set(names.filter((name) => name !== ''))],
    };
    const port = network.driver === 'macvlan' ? '' : `tsv${randomBytes(6).toString('hex').slice(0, 11)}`;
    return { endpoint, port, attachment };
  }

  /** Adds an outer endpoint on a gateway bridge to an endpoint of a routed overlay network. */
  withOuter(
    request: EndpointOwner,
    record: EndpointRecord,
    bridge: string,
    others: readonly EndpointRecord[],
  ): EndpointRecord {
    const { endpoint: chosen, attachment } = this.choose(request, { network: bridge, aliases: [] }, '', others);
    const network = this.#model.network(record.endpoint.networkId);
    // An outer IPv6 address needs an inner one: the endpoint's own, or on a network without IPv6 a substitute.
    const hasInner = record.endpoint.ipv6 !== '' || record.endpoint.gatewayIpv6 === '';
    const hasIpv6 = hasInner && overlayMtu(network, this.#model.cluster()) >= ipv6MtuMin;
    const endpoint = { ...chosen, mac: uplinkMacOf(network), ...(!hasIpv6 && { ipv6: '', gatewayIpv6: '' }) };
    return { ...record, outer: { endpoint, port: '', attachment } };
  }

  #takenOn(network: NetworkRecord, others: readonly EndpointRecord[]): Set<string> {
    const reservedAddresses = network.subnets.flatMap(({ gateway, reserved = {} }) => [
      gateway,
      ...Object.values(reserved),
    ]);
    const taken = new Set(reservedAddresses);
    for (const { endpoint } of endpointsOf(network.id, [...this.#model.sandboxes.values(), { endpoints: others }]))
      for (const address of cachedAddressesOf(endpoint)) taken.add(address);
    return taken;
  }

  /**
   * Chooses the endpoint's address in one family, with its prefix length. The result is empty if the network has no subnet of that family.
   */
  #address(
    network: NetworkRecord,
    requested: AttachmentRequest,
    family: Family,
    taken: ReadonlySet<string>,
    previous = '',
  ): string {
    const subnets = network.subnets.filter(({ cidr }) => familyOf(cidr) === family);
    const wanted = requested[family] ?? '';
    if (wanted !== '') return fixedAddress(network, subnets, wanted, taken);
    if (subnets.length === 0) return '';
    if (network.driver === 'overlay') {
      if (requested.endpointId !== undefined) return '';
      throw new AppError(
        'failedPrecondition',
        `network ${network.name} is cluster-scoped: its addresses must be allocated by a manager`,
      );
    }
    const last = withoutPrefixLength(previous);
    const home = last === '' ? undefined : subnetOf(subnets, last);
    if (home !== undefined && !taken.has(last)) return `${last}/${home.prefix}`;
    for (const record of subnets) {
      const address = this.#next(record, taken);
      if (address !== undefined) return address;
    }
    const all = subnets.map(({ cidr, range }) => (range === '' ? cidr : `the IP range ${range}`)).join(', ');
    const limit = subnets.some(({ range }) => range !== '') ? 'range' : 'subnet';
    throw new AppError(
      'exhausted',
      `network ${network.name} has no free address left in ${all}: remove containers or use a larger ${limit}`,
    );
  }

  #next({ cidr, range }: SubnetRecord, taken: ReadonlySet<string>): string | undefined {
    const subnet = parseSubnet(cidr);
    if (subnet === undefined) return undefined;
    const address = nextAddress(subnet, parseSubnet(range), taken, this.#lastAllocated.get(cidr));
    if (address === undefined) return undefined;
    this.#lastAllocated.set(cidr, address);
    return `${address}/${subnet.prefix}`;
  }
}

const turnsOffIpv6 = (sysctls: SandboxRequest['sysctls']): boolean =>
  ['all', 'default'].some((scope) => Number(sysctls[`net.ipv6.conf.${scope}.disable_ipv6`] ?? 0) !== 0);

function subnetOf(subnets: readonly SubnetRecord[], address: string): Cidr | undefined {
  return parseSubnets(subnets.map(({ cidr }) => cidr)).find((each) => subnetHas(each, address));
}

function fixedAddress(
  network: NetworkRecord,
  subnets: readonly SubnetRecord[],
  wanted: string,
  taken: ReadonlySet<string>,
): string {
  if (!isAddress(wanted)) throw new AppError('invalid', `invalid IP address "${wanted}"`);
  const subnet = subnetOf(subnets, wanted);
  if (subnet === undefined) {
    const all = network.subnets.map(({ cidr }) => cidr).join(', ');
    throw new AppError('invalid', `address ${wanted} is outside the subnets of network ${network.name} (${all})`);
  }
  if (taken.has(wanted))
    throw new AppError('addressUnavailable', `address ${wanted} is already in use on network ${network.name}`);
  return `${wanted}/${subnet.prefix}`;
}

/**
 * Generates a locally administered MAC address. On a bridge it is derived from the IPv4 address, so that the peers' ARP caches stay correct
 * when an address is reused.
 */
function newMac({ driver }: NetworkRecord, ipv4: string): string {
  const bytes = driver === 'bridge' && ipv4 !== '' ? withoutPrefixLength(ipv4).split('.').map(Number) : randomBytes(4);
  return [0x02, 0x42, ...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join(':');
}
