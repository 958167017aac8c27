import { sleep } from '../../../proto/base/index.ts';
import type { Observation, ObservedNetwork } from '../../../proto/model/index.ts';
import { observedLayout } from '../../../proto/model/network/layout.ts';
import type { Context } from '../context.ts';
import { overlayVtepOf } from '../detours/plan.ts';
import { translationsOf } from '../gateway/addresses.ts';
import { describeStep } from '../namespaces/describe-step.ts';
import { hostStateWithUplinks } from '../gateway/gateway-plan.ts';
import { isEncrypted, vxlanPortOf } from '../namespaces/host-plan.ts';
import { observeContainer, type ContainerView } from './observe-container.ts';
import { observeGateway } from './observe-gateway.ts';
import { overlayBridge, overlayState } from '../namespaces/overlay-plan.ts';
import { planNamespace, type NamespaceState } from '../namespaces/plan.ts';
import { endpointsOf, isRouted, type NetworkRecord } from '../records.ts';
import { proxySandboxId } from '../types.ts';

/**
 * The pauses between rechecks of the kernel. The kernel lags behind the desired state while containers start and stop, so only a difference
 * that outlasts these pauses counts as drift.
 */
const recheckDelaysMs = [250, 750, 2000];
/** How long each recheck waits for the agent's pending changes. The limit keeps a hanging change from hiding the drift that it causes. */
const settleMsMax = 5000;

/** The kernel's state, its drift from the desired state, and freshly measured paths. `settled` awaits the agent's pending changes. */
export async function observeHost(context: Context, settled: () => Promise<unknown>): Promise<Observation> {
  const paths = await context.paths.refresh();
  const kernel = await observeKernel(context, settled);
  return { ...kernel, publishedPorts: await context.firewall.observe(), paths, poorPaths: context.paths.degraded() };
}

/** Like `observeHost`, but sends no probes, and leaves out the paths and the published ports, which are listed one by one. */
export async function observeKernel(context: Context, settled: () => Promise<unknown>): Promise<Observation> {
  // Retry a failed read once, because a read fails if a network is removed in the middle of it.
  const read = (): Promise<Observation> => readKernel(context).catch(() => readKernel(context));
  let observation = await read();
  for (const delayMs of recheckDelaysMs) {
    if (observation.differences.length === 0) break;
    const before = new Set(observation.differences);
    const timeout = new AbortController();
    await Promise.race([settled(), sleep(context.clock, settleMsMax, timeout.signal)]).finally(() => timeout.abort());
    await sleep(context.clock, delayMs);
    const again = await read();
    observation = { ...again, differences: again.differences.filter((difference) => before.has(difference)) };
  }
  const encryption = await context.wireguard.observe();
  return { ...observation, ...(encryption === undefined ? {} : { encryption }) };
}

async function readKernel(context: Context): Promise<Observation> {
  const { model, host } = context;
  const cluster = model.cluster();
  const own = [...model.sandboxes.values()].filter(({ request }) => request.mode === 'networks');
  const sidecars = Map.groupBy(
    model.sandboxes.values().filter(({ request }) => request.mode === 'container'),
    ({ path }) => path,
  );
  const [kernel, containers] = await Promise.all([
    host.observe(),
    Promise.all(
      own.map((sandbox) =>
        observeContainer(
          sandbox,
          sandbox.nameServer ? model.virtualServices(sandbox.endpoints) : [],
          sidecars.get(sandbox.path),
        ),
      ),
    ),
  ]);
  const networks = await Promise.all(
    [...model.networks.values()].map((network) => observeNetwork(context, network, kernel, containers)),
  );
  const steps = planNamespace(hostStateWithUplinks(model.host()), kernel);
  return {
    nodeId: model.nodeId,
    vtep: cluster.self?.network.vtepAddress ?? '',
    vtepPort: vxlanPortOf(cluster.self),
    networks: networks.map(({ network }) => network),
    // Leave out the proxy's namespace, because clients would try to probe from it as if it were a container. Its drift is still reported.
    containers: containers.map(({ container }) => container).filter(({ id }) => id !== proxySandboxId),
    publishedPorts: [],
    addresses: model.uplinks.addresses,
    ingressAddresses: [cluster.self?.network.ingressIpv4, cluster.self?.network.ingressIpv6].flatMap(
      (each) => each || [],
    ),
    differences: [
      ...steps.map((step) => `host: ${describeStep(step)}`),
      ...networks.flatMap((each) => each.differences),
      ...containers.flatMap((each) => each.differences),
    ],
  };
}

interface NetworkView {
  readonly network: ObservedNetwork;
  readonly differences: readonly string[];
}

async function observeNetwork(
  { model, overlays }: Context,
  network: NetworkRecord,
  host: NamespaceState,
  containers: readonly ContainerView[],
): Promise<NetworkView> {
  const { id, name, driver, vni, internal, subnets } = network;
  const reconciler = overlays.reconciler(id);
  const common = {
    id,
    name,
    driver,
    vni,
    internal,
    subnets: subnets.map(({ cidr }) => cidr),
    ...observedLayout(network),
  };
  const virtualAddresses = virtualAddressesOf([...(model.states.get(id)?.services.values() ?? [])], containers);
  if (reconciler === undefined) {
    const observed = { ...common, ports: portsOf(host, network.device), remote: [], virtualAddresses };
    return { network: observed, differences: [] };
  }
  const kernel = await reconciler.observe();
  // Map the FDB's addresses back to the peers' VTEPs, because it holds other addresses for WireGuard and for detours.
  const cluster = model.cluster();
  const vtepOf = overlayVtepOf(cluster, isEncrypted(network, cluster));
  const outer = new Map(cluster.peers.map((peer) => [vtepOf(peer), peer.network.vtepAddress]));
  const vteps = new Map(kernel.tunnels.map(({ mac, vtep }) => [mac, outer.get(vtep) ?? vtep]));
  const remote = kernel.neighbours.map(({ address, mac }) => ({ address, mac, vtep: vteps.get(mac) ?? '' }));
  const desired = overlayState(network, model.host());
  const translations = translationsOf(endpointsOf(id, model.sandboxes.values()));
  const gateway = isRouted(network) ? await observeGateway(reconciler.path, [...translations.values()]) : undefined;
  const { untranslated = [], differences = [] } = gateway ?? {};
  const ports = portsOf(kernel, overlayBridge);
  return {
    network: { ...common, ports, remote, virtualAddresses, ...(untranslated.length > 0 && { untranslated }) },
    differences: [...planNamespace(desired, kernel).map(describeStep), ...differences].map(
      (difference) => `network ${name}: ${difference}`,
    ),
  };
}

const portsOf = ({ links }: NamespaceState, bridge: string): string[] =>
  links.filter((link) => link.kind === 'port' && link.master === bridge).map((link) => link.name);

/**
 * Reports the backends of each virtual IP, as found in the first container that has a rule for it. All containers should have the same
 * rules.
 */
function virtualAddressesOf(
  services: readonly { readonly ipv4: string; readonly ipv6: string }[],
  containers: readonly ContainerView[],
): ObservedNetwork['virtualAddresses'] {
  const seen = containers.flatMap(({ balances }) => balances);
  const addresses = services.flatMap(({ ipv4, ipv6 }) => [ipv4, ipv6]).filter((address) => address !== '');
  return addresses.flatMap((address) => {
    const found = seen.find((each) => each.address === address);
    return found === undefined ? [] : [{ address, backends: found.targets }];
  });
}
