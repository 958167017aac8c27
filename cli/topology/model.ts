import { defaultDataPathPort } from '../../proto/model/address-plan.ts';
import type { Observation, ObservedNetwork } from '../../proto/model/index.ts';

/** What the agents see in their kernels, put together for the whole cluster. */

export interface Host {
  readonly name: string;
  readonly address: string;
  /** `error` says why the agent did not answer. */
  readonly seen: Observation | { readonly error: string };
}

export interface Topology {
  readonly hosts: readonly Host[];
  /** Names of services by their virtual addresses. */
  readonly services: Readonly<Record<string, string>>;
}

interface SourcePosition {
  readonly host: string;
  readonly container: string;
  readonly addresses: readonly string[];
  readonly up: boolean;
}

export interface ClusterNetwork {
  readonly id: string;
  readonly name: string;
  readonly driver: string;
  readonly vni: number;
  readonly subnets: readonly string[];
  readonly places: readonly SourcePosition[];
  readonly virtualAddresses: readonly { readonly address: string; readonly backends: readonly string[] }[];
}

export function observationOf({ seen }: Host): Observation | undefined {
  return 'error' in seen ? undefined : seen;
}

export function dataPathPortOf(hosts: readonly Host[]): number {
  return hosts.flatMap((host) => observationOf(host)?.vtepPort ?? [])[0] ?? defaultDataPathPort;
}

/** Networks over all hosts. Those of one host alone (bridge …) have ids of their own and stay apart. */
export function networksOf({ hosts }: Topology): ClusterNetwork[] {
  const found = new Map<string, ObservedNetwork>();
  for (const host of hosts) for (const network of observationOf(host)?.networks ?? []) found.set(network.id, network);
  return [...found.values()]
    .map((network) => ({
      ...network,
      places: placesIn(network, hosts),
      virtualAddresses: virtualAddressesOf(network.id, hosts),
    }))
    .filter(({ places, vni }) => places.length > 0 || vni > 0)
    .toSorted((a, b) => a.name.localeCompare(b.name));
}

/** The bridge by which containers of overlay networks leave their host. It tells something only of those that have no other network. */
const gatewayNetworkName = 'ts_gwbridge';

function placesIn({ id, name: networkName }: ObservedNetwork, hosts: readonly Host[]): SourcePosition[] {
  return hosts.flatMap((host) =>
    (observationOf(host)?.containers ?? []).flatMap(({ name, devices }) =>
      devices
        .filter(({ networkId }) => networkId === id && (networkName !== gatewayNetworkName || devices.length === 1))
        .map(({ addresses, up }) => ({
          host: host.name,
          container: name,
          addresses: addresses.map(withoutPrefix),
          up,
        })),
    ),
  );
}

/** Every host balances for itself; they agree unless one is behind, and then its difference says so. */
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

/** What is wrong, host by host, in words. A host that does not answer at all is named once, not by all the others, too. */
export function problemsOf({ hosts }: Topology): { readonly host: string; readonly problem: string }[] {
  const others = new Map(hosts.map((host) => [observationOf(host)?.vtep ?? '', host.name]));
  return hosts.flatMap((host) => {
    if ('error' in host.seen) return [{ host: host.name, problem: host.seen.error }];
    const paths = (host.seen.poorPaths ?? []).flatMap(({ vtep, mtu }) => {
      const other = others.get(vtep);
      return mtu > 0 || other === undefined
        ? []
        : [
            `no reply from ${other} over VXLAN; is the data path port (${dataPathPortOf(hosts)}/udp) open between them?`,
          ];
    });
    return [...paths, ...host.seen.differences].map((problem) => ({ host: host.name, problem }));
  });
}

/** Paths that work, but carry less than the hosts' own devices. */
export function reducedMtuPathsOf({ hosts }: Topology): string[] {
  const names = new Map(hosts.map((host) => [observationOf(host)?.vtep ?? '', host.name]));
  return hosts.flatMap((host) =>
    (observationOf(host)?.poorPaths ?? [])
      .filter(({ mtu }) => mtu > 0)
      .map(({ vtep, mtu }) => `${host.name} to ${names.get(vtep) ?? vtep}: ${mtu} bytes`),
  );
}

export function withoutPrefix(address: string): string {
  return address.replace(/\/\d+$/, '');
}

const taskId = /\.[0-9a-z]{25}$/;

/** `shop_web.1.<25 characters>` without the id of its task. */
export function shortName(container: string): string {
  return container.replace(taskId, '');
}
