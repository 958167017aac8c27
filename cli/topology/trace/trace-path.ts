import type { ObservedTranslation } from '../../../proto/model/index.ts';
import { containsAddress, parseAddress, parseCidr } from '../../../proto/model/network/cidr.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import {
  attachedNetworks,
  dataPathPortOf,
  hostNamed,
  isEncrypted,
  observationOf,
  shortName,
  supportsDiagnosis,
  withoutPrefix,
  type Topology,
} from '../model.ts';

/**
 * A container or a host at one end of a trace. The pure functions in this file resolve container names and addresses to the path that a
 * connection takes.
 */

export interface TraceEndpoint {
  readonly host: string;
  /** The container's ID, or empty if the endpoint is the host itself. */
  readonly containerId: string;
  readonly container: string;
  /** The container that the user named, if that one only uses the network of `container`. */
  readonly sidecar?: string;
}

export const hostEndpoint = (host: string): TraceEndpoint => ({ host, containerId: '', container: host });

/** The gateway of an overlay network on a container's host, with the translation of one of the container's addresses. */
export interface TraceGateway extends ObservedTranslation {
  /** The network's ID. */
  readonly id: string;
  /** The network's name. */
  readonly name: string;
}

/** The DNAT targets of a connection to a published port. */
export interface PublishedRoute {
  /** The routing mesh address of the task's node. Absent if the task runs on the entry node. */
  readonly meshAddress?: string;
  /** The address at which the task's host reaches the task. */
  readonly taskAddress: string;
  readonly targetPort: number;
  /** The gateway between the task's host and the task. Absent if the task has an interface on a bridge of the host. */
  readonly gateway?: TraceGateway;
}

/** The path from a container or host to one address. */
export interface TracePath {
  readonly from: TraceEndpoint;
  /** The destination container. Absent if no container has the address. */
  readonly to?: TraceEndpoint;
  /** The packets' source address; empty if the host masquerades them. */
  readonly sender: string;
  readonly address: string;
  readonly network: { readonly id: string; readonly name: string; readonly driver: string };
  readonly dataPathPort: number;
  /** Whether the path crosses hosts inside WireGuard. */
  readonly encrypted?: boolean;
  /** The entry node: the node whose own address the connection goes to, as for a published port. */
  readonly entry?: string;
  /** The gateway through which the packets leave the sender's overlay network. */
  readonly gateway?: TraceGateway;
  readonly published?: PublishedRoute;
}

/**
 * Containers by name, ID or ID prefix. `shop_web.1` is the task in that slot, and `shop_web` any task of the service. A sidecar's name
 * leads to the container whose network it uses.
 */
export function findContainers({ hosts }: Topology, reference: string): TraceEndpoint[] {
  const all = hosts.flatMap((host) =>
    (observationOf(host)?.containers ?? []).flatMap((owner) => {
      const endpoint = { host: host.name, containerId: owner.id, container: owner.name };
      return [
        { id: owner.id, name: owner.name, endpoint },
        ...(owner.sidecars ?? []).map((one) => ({ ...one, endpoint: { ...endpoint, sidecar: one.name } })),
      ];
    }),
  );
  const rules: ((container: { id: string; name: string }) => boolean)[] = [
    ({ name, id }) => name === reference || id === reference,
    ({ name }) => shortName(name) === reference,
    ({ name }) => shortName(name).replace(/\.[^.]+$/, '') === reference,
    ({ id }) => reference.length >= 4 && id.startsWith(reference),
  ];
  const found = rules.map((rule) => all.filter(rule)).find(({ length }) => length > 0) ?? [];
  return [...new Map(found.map(({ endpoint }) => [`${endpoint.host} ${endpoint.containerId}`, endpoint])).values()];
}

/** Parses a destination such as `api`, `api:8080`, `10.0.1.7:80`, `fd00::7` or `[fd00::7]:80`. The port is 0 if none is given. */
export function parseTarget(text: string): { readonly name: string; readonly port: number } {
  if (/:\d+\/(?!tcp$)/i.test(text)) throw new AppError('invalid', `cannot test ${text}: only TCP ports can be tested`);
  const [, inBrackets, plain, digits] = /^(?:\[([^\]]+)\]|([^:]+))(?::(\d+)(?:\/tcp)?)?$/i.exec(text) ?? [];
  const name = inBrackets ?? plain;
  if (name === undefined) return { name: text, port: 0 };
  const port = Number(digits ?? 0);
  if (port > 65535 || digits === '0') throw new AppError('invalid', `invalid port ${digits}: must be from 1 to 65535`);
  return { name, port };
}

/** The backends that the sender's host has for a virtual IP. For any other address, the result is that address itself. */
export function backendsOf(topology: Topology, from: TraceEndpoint, address: string): readonly string[] {
  const networks = attachedNetworks(topology, from);
  const found = networks.flatMap((network) => network.virtualAddresses).find((each) => each.address === address);
  return found?.backends ?? [address];
}

interface ContainerAddress extends TraceEndpoint {
  readonly networkId: string;
  readonly address: string;
}

function containerAddressesOf({ hosts }: Topology): ContainerAddress[] {
  return hosts.flatMap((host) =>
    (observationOf(host)?.containers ?? []).flatMap(({ id, name, devices }) =>
      devices.flatMap(({ networkId, addresses }) =>
        addresses.map((address) => {
          return { host: host.name, containerId: id, container: name, networkId, address: withoutPrefix(address) };
        }),
      ),
    ),
  );
}

/** The addresses of the container `to` on the networks that it shares with `from`. */
export function sharedAddresses(topology: Topology, from: TraceEndpoint, to: TraceEndpoint): string[] {
  const containerAddresses = containerAddressesOf(topology);
  const own = new Set(attachedNetworks(topology, from).map(({ id }) => id));
  return containerAddresses
    .filter(({ containerId, networkId }) => containerId === to.containerId && own.has(networkId))
    .map(({ address }) => address);
}

/** The gateways that a container has, once for each address family. */
export function gatewaysOf(topology: Topology, { host, containerId }: TraceEndpoint): TraceGateway[] {
  const { containers = [], networks = [] } = hostNamed(topology, host) ?? {};
  const devices = containers.find(({ id }) => id === containerId)?.devices ?? [];
  return devices.flatMap(({ networkId: id, translations = [] }) =>
    translations.map((one) => ({ id, name: networks.find((network) => network.id === id)?.name ?? id, ...one })),
  );
}

export const isLoopback = (address: string): boolean => address === '::1' || address.startsWith('127.');

const noNetwork = { id: '', name: '', driver: '' };

export function pathTo(topology: Topology, from: TraceEndpoint, address: string): TracePath {
  const dataPathPort = dataPathPortOf(topology.hosts);
  if (from.containerId !== '' && isLoopback(address))
    return { from, to: from, sender: address, address, dataPathPort, network: noNetwork };
  const containerAddresses = containerAddressesOf(topology);
  const own = containerAddresses.filter(({ containerId }) => containerId === from.containerId);
  const networks = hostNamed(topology, from.host)?.networks ?? [];
  const network = networks.find(
    ({ id, subnets }) =>
      own.some(({ networkId }) => networkId === id) && subnets.some((cidr) => contains(cidr, address)),
  );
  const sender = own.find((each) => each.networkId === network?.id && isIpv6(each.address) === isIpv6(address));
  const target = containerAddresses.find(
    (each) =>
      each.address === address &&
      each.networkId === network?.id &&
      (network.driver !== 'bridge' || each.host === from.host),
  );
  if (network === undefined || network.gateways?.includes(address)) {
    // A gateway's own address stands for the host, and is reached through that gateway instead of the default route.
    const entry = network === undefined ? nodeAt(topology, from, address) : from.host;
    const gateway = gatewaysOf(topology, from).find(
      ({ id, inner, isDefault }) => isIpv6(inner) === isIpv6(address) && (network ? id === network.id : isDefault),
    );
    return {
      from,
      sender: '',
      address,
      dataPathPort,
      network: noNetwork,
      ...(entry && { entry }),
      ...(gateway && { gateway }),
    };
  }
  if (sender === undefined || target === undefined) return { from, sender: '', address, dataPathPort, network };
  const { host, containerId, container } = target;
  const encrypted = host !== from.host && isEncrypted(topology, network.id);
  return {
    from,
    to: { host, containerId, container },
    sender: sender.address,
    address,
    dataPathPort,
    network,
    encrypted,
  };
}

/** The node with this address, provided that both agents can follow a probe through NAT. */
function nodeAt(topology: Topology, from: TraceEndpoint, address: string): string | undefined {
  if (from.containerId === '' && address.startsWith('127.')) return from.host;
  const owners = topology.hosts.filter(
    (host) => host.address === address || observationOf(host)?.addresses?.includes(address),
  );
  const name = (owners.find((host) => host.name === from.host) ?? owners[0])?.name ?? '';
  return [from.host, name].every((host) => supportsDiagnosis(topology, host)) ? name : undefined;
}

const isIpv6 = (address: string): boolean => address.includes(':');

export function contains(cidr: string, text: string): boolean {
  const [subnet, address] = [parseCidr(cidr), parseAddress(text)];
  return subnet !== undefined && address !== undefined && containsAddress(subnet, address);
}
