import type { ObservedContainer, ObservedDevice } from '../../../proto/model/index.ts';
import { isNamespace, type ObservedBalance } from '../../host/index.ts';
import { asInRules, translations, type VirtualService } from '../balancer/balancer-plan.ts';
import { readBalancer, readTranslations } from '../balancer/balancer-rules.ts';
import { containerNetworkDrift, defaultRoutes, readInside } from '../containers/container-state.ts';
import { innerOf, translationsOf } from '../gateway/addresses.ts';
import { familyOf } from '../ip.ts';
import type { EndpointRecord, SandboxRecord } from '../records.ts';

export interface ContainerView {
  readonly container: ObservedContainer;
  /** The virtual IPs and backends in the container's table. */
  readonly balances: readonly ObservedBalance[];
  readonly differences: readonly string[];
}

/** Reads one container's namespace. `desired` are the virtual addresses of its networks, and `sidecars` the containers that have joined it. */
export async function observeContainer(
  { request, path, endpoints }: SandboxRecord,
  desired: readonly VirtualService[],
  sidecars?: readonly SandboxRecord[],
): Promise<ContainerView> {
  const name = request.containerName;
  const identify = ({ containerId, containerName }: SandboxRecord['request']) => ({
    id: containerId,
    name: containerName,
  });
  const common = { ...identify(request), ...(sidecars && { sidecars: sidecars.map((one) => identify(one.request)) }) };
  const state = await Promise.all([readInside(path, endpoints), readBalancer(path), readTranslations(path)]).catch(
    (error: unknown) => {
      // Ignore the error if the namespace is gone, because the container may stop while it is being read.
      if (isNamespace(path)) throw error;
    },
  );
  if (state === undefined) {
    const differences = [`container ${name}: network namespace is missing`];
    return { container: { ...common, devices: [] }, balances: [], differences };
  }
  const [inside, balances, translated] = state;
  const untranslated = [...translations(desired)].flatMap(([task, virtual]) =>
    translated.get(task) === virtual
      ? []
      : [`connections from ${task} should appear to come from virtual IP ${virtual}`],
  );
  const assigned = new Set(endpoints.flatMap(({ endpoint }) => [endpoint.ipv4, endpoint.ipv6]));
  // Leave out the substitute IPv6 addresses, at which no other container can be reached.
  const substitutes = new Set(endpoints.map((record) => innerOf(record).ipv6)).difference(assigned);
  const devices = inside.devices.map((one) => ({
    ...one,
    addresses: one.addresses.filter((each) => !substitutes.has(each)),
    ...translationsAt(one.name, endpoints),
  }));
  const unassigned = devices.flatMap(({ addresses }) => addresses).filter((address) => !assigned.has(address));
  return {
    container: {
      ...common,
      devices,
      ...(unassigned.length === 0 ? {} : { unassignedAddresses: unassigned }),
    },
    balances,
    differences: [
      ...containerNetworkDrift(endpoints, inside),
      ...balanceDifferences(asInRules(desired), balances),
      ...untranslated,
    ].map((difference) => `container ${name}: ${difference}`),
  };
}

function translationsAt(device: string, endpoints: readonly EndpointRecord[]): Pick<ObservedDevice, 'translations'> {
  const routes = defaultRoutes(endpoints).filter((route) => route.device === device);
  const own = [...translationsOf(endpoints.filter(({ endpoint }) => endpoint.device === device)).values()]
    .filter(({ isHost }) => !isHost)
    .map(({ family, inner, outer }) => ({
      inner,
      outer,
      isDefault: routes.some(({ gateway }) => familyOf(gateway) === family),
    }));
  return own.length === 0 ? {} : { translations: own };
}

function balanceDifferences(desired: readonly VirtualService[], seen: readonly ObservedBalance[]): string[] {
  return desired.flatMap(({ address, backends }) => {
    const found = seen.find((each) => each.address === address);
    if (found === undefined) return [`virtual IP ${address} has no load-balancing rule`];
    return found.targets.toSorted().join() === backends.toSorted().join()
      ? []
      : [`virtual IP ${address} should have backends: ${backends.join(', ') || 'none'}`];
  });
}
