import { isGatewayName } from '../../proto/model/network/gateway-bridge.ts';
import { defaultDataPathPort } from '../../proto/model/network/address-plan.ts';
import { labelsOfPorts } from './port-labels.ts';
import type { Observation, ObservedContainer, ObservedNetwork } from '../../proto/model/index.ts';

/** One host of the topology, with its agent's observation of the kernel's network state. */

export interface Host {
  readonly name: string;
  /** The host's node ID. Absent outside of a cluster. */
  readonly nodeId?: string;
  readonly address: string;
  /** Set for a version 1 agent, which cannot measure paths or take part in a diagnosis. */
  readonly isVersion1?: true;
  /** The agent's observation, or an `error` that says why the agent did not answer. */
  readonly seen: Observation | { readonly error: string };
}

export interface Topology {
  /** The time of a past topology, which comes from the managers' history instead of kernel state. Absent for the present. */
  readonly atMs?: number;
  readonly hosts: readonly Host[];
  /** Names of services by their virtual addresses. */
  readonly services: Readonly<Record<string, string>>;
}

interface Attachment {
  readonly host: string;
  readonly container: string;
  readonly addresses: readonly string[];
  readonly up: boolean;
  /** The names of the containers that use this one's network namespace. Absent if there are none. */
  readonly sidecars?: readonly string[];
}

export interface ClusterNetwork extends Pick<ObservedNetwork, 'singleInterface' | 'gateways'> {
  readonly id: string;
  readonly name: string;
  readonly driver: string;
  readonly vni: number;
  readonly subnets: readonly string[];
  readonly attachments: readonly Attachment[];
  readonly virtualAddresses: readonly { readonly address: string; readonly backends: readonly string[] }[];
}

export interface NetworkFacts extends Omit<ClusterNetwork, 'virtualAddresses'> {
  readonly encrypted: boolean;
}

export function observationOf({ seen }: Host): Observation | undefined {
  return 'error' in seen ? undefined : seen;
}

/** A host's node ID, which a past topology has only in the observation. */
export function nodeIdOf(host: Host): string | undefined {
  return host.nodeId ?? observationOf(host)?.nodeId;
}

export function tunnelAddressOf(host: Host): string {
  return observationOf(host)?.vtep || host.address;
}

export function hostNamed({ hosts }: Topology, name: string): Observation | undefined {
  const host = hosts.find((each) => each.name === name);
  return host && observationOf(host);
}

/** Whether a host's agent can take part in a diagnosis. False if it did not answer or is too old. */
export function supportsDiagnosis({ hosts }: Topology, name: string): boolean {
  const host = hosts.find((each) => each.name === name);
  return host !== undefined && observationOf(host) !== undefined && !host.isVersion1;
}

/**
 * An address at which a host can reach itself: `address` if the host has it, and otherwise one of its own. A node behind 1:1 NAT does not
 * have its advertised address, and may be unable to reach it.
 */
export function localAddress(topology: Topology, host: string, address: string): string {
  const addresses = hostNamed(topology, host)?.addresses ?? [];
  return addresses.includes(address) ? address : (addresses[0] ?? '127.0.0.1');
}

export function isEncrypted({ hosts }: Topology, networkId: string): boolean {
  return hosts.some((host) => observationOf(host)?.encryption?.networkIds.includes(networkId));
}

/** Whether the whole data path is encrypted, including the routing mesh. */
export function encryptsAll({ hosts }: Topology): boolean {
  return hosts.some((host) => observationOf(host)?.encryption?.all);
}

/** A container's networks, except the gateway bridge, on which containers cannot reach each other. */
export function attachedNetworks(
  topology: Topology,
  { host, containerId }: { readonly host: string; readonly containerId: string },
): ObservedNetwork[] {
  const { containers = [], networks = [] } = hostNamed(topology, host) ?? {};
  const devices = containers.find(({ id }) => id === containerId)?.devices ?? [];
  return networks.filter(({ id, name }) => !isGatewayName(name) && devices.some(({ networkId }) => networkId === id));
}

/**
 * The addresses from which a host sees a container's outside traffic: its own on the bridges that are not internal, and those that gateways
 * translate it to. They are empty if the container has no gateway. Those of a gateway with a default route come first.
 */
export function outerAddresses({ networks }: Observation, { devices }: ObservedContainer): string[] {
  const bridges = networks.filter(({ driver, internal }) => driver === 'bridge' && !internal);
  const translations = devices.flatMap((device) => device.translations ?? []);
  const translated = (isDefault: boolean): string[] =>
    translations.flatMap((one) => (one.isDefault === isDefault ? one.outer : []));
  const bridged = devices.filter(({ networkId }) => bridges.some(({ id }) => id === networkId));
  return [
    ...translated(true),
    ...bridged.flatMap(({ addresses }) => addresses.map(withoutPrefix)),
    ...translated(false),
  ];
}

/** A host's published ports as text, such as `8080/tcp` and `127.0.0.1:53/udp`. */
export function portLabelsOf(host: Host): string[] {
  return labelsOfPorts(observationOf(host)?.publishedPorts ?? []);
}

export function dataPathPortOf(hosts: readonly Host[]): number {
  return hosts.flatMap((host) => observationOf(host)?.vtepPort ?? [])[0] ?? defaultDataPathPort;
}

/** The networks of all hosts. Host-local ones, such as bridges, have their own IDs and stay separate. */
export function networksOf({ hosts }: Topology): ClusterNetwork[] {
  const found = new Map<string, ObservedNetwork>();
  for (const host of hosts) for (const network of observationOf(host)?.networks ?? []) found.set(network.id, network);
  return [...found.values()]
    .map((network) => ({
      ...network,
      attachments: attachmentsIn(network, hosts),
      virtualAddresses: virtualAddressesOf(network.id, hosts),
    }))
    .filter(({ attachments, vni }) => attachments.length > 0 || vni > 0)
    .toSorted((a, b) => a.name.localeCompare(b.name));
}

/** The containers attached to a network. On a gateway bridge, only containers that have no other network are listed. */
function attachmentsIn({ id, name: networkName }: ObservedNetwork, hosts: readonly Host[]): Attachment[] {
  return hosts.flatMap((host) =>
    (observationOf(host)?.containers ?? []).flatMap(({ name, devices, sidecars }) =>
      devices
        .filter(({ networkId }) => networkId === id && (!isGatewayName(networkName) || devices.length === 1))
        .map(({ addresses, up }) => ({
          host: host.name,
          container: name,
          addresses: addresses.map(withoutPrefix),
          up,
          ...(sidecars && { sidecars: sidecars.map((one) => one.name) }),
        })),
    ),
  );
}

/**
 * A network's virtual IPs, each with the union of the backends that the hosts have for it. The hosts agree unless one avoids a dead link,
 * or is behind, which it reports as drift.
 */
function virtualAddressesOf(networkId: string, hosts: readonly Host[]): ClusterNetwork['virtualAddresses'] {
  const byAddress = new Map<string, Set<string>>();
  for (const host of hosts) {
    const network = observationOf(host)?.networks.find(({ id }) => id === networkId);
    for (const { address, backends } of network?.virtualAddresses ?? []) {
      const known = byAddress.get(address) ?? new Set<string>();
      for (const backend of backends) known.add(backend);
      byAddress.set(address, known);
    }
  }
  return [...byAddress].map(([address, backends]) => ({ address, backends: [...backends].toSorted() }));
}

export function withoutPrefix(address: string): string {
  return address.replace(/\/\d+$/, '');
}

const taskId = /\.[0-9a-z]{25}$/;

/** A container's name without its task ID, such as `shop_web.1`. */
export function shortName(container: string): string {
  return container.replace(taskId, '');
}

/** The service in the name of a task's container. Undefined for any other container. */
export function serviceNameOf(container: string): string | undefined {
  return /^(.+)\.\w+\.[0-9a-z]{25}$/.exec(container)?.[1];
}

let collator: Intl.Collator | undefined;

/** Compares names with their numbers in numeric order, so that `web.2` comes before `web.10`. */
export function byNumber(one: string, other: string): number {
  collator ??= new Intl.Collator('en', { numeric: true });
  return collator.compare(one, other);
}
