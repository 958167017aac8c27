import type { Input } from '../../proto/base/index.ts';
import type { NetworkEndpoint } from '../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { proxyEndpointId } from '../../proto/model/routes/ingress-nodes.ts';
import type { Network } from '../../proto/model/index.ts';
import { toAppError } from '../../proto/rpc/index.ts';
import { proxySandboxId, type Endpoint, type HostNetwork, type SandboxRequest } from '../network/index.ts';

/**
 * The IPv4 sysctls of the proxy's namespace. They are set for both `all` and `default`, because a new namespace inherits the host's values
 * and the stricter of the two does not always win.
 */
const interfaceSysctls = { forwarding: '0', route_localnet: '0', proxy_arp: '0', rp_filter: '1', arp_ignore: '1' };

const request: SandboxRequest = {
  containerId: proxySandboxId,
  containerName: proxySandboxId,
  hostname: '',
  mode: 'networks',
  attachments: [],
  ports: [],
  dns: { servers: [], search: [], options: [] },
  extraHosts: [],
  sysctls: Object.fromEntries(
    ['all', 'default'].flatMap((device) =>
      Object.entries(interfaceSysctls).map(([name, value]) => [`net.ipv4.conf.${device}.${name}`, value]),
    ),
  ),
};

/** The proxy's namespace, with an interface in each overlay where the leader has given it an endpoint. It routes nothing between them. */
export class ProxyNetwork {
  /** Notifies when the leader adds, changes or removes one of the proxy's endpoints. */
  readonly changes: Input;
  readonly #network: HostNetwork;

  constructor(network: HostNetwork) {
    this.#network = network;
    this.changes = network.model.changes.state.filter(
      ({ networkId }) => this.#allocated(networkId)?.mac !== this.#attached(networkId)?.mac,
    );
  }

  get path(): string {
    return this.#network.namespacePath(proxySandboxId);
  }

  /** Attaches the namespace to the given networks and detaches it from the rest. Returns the errors by network ID. */
  async attach(networks: readonly Network[]): Promise<Map<string, string>> {
    const network = this.#network;
    // Keep an existing namespace. `setUp` would replace a namespace that an earlier version created with other settings, and the running
    // proxy would have to be replaced with it.
    if (!network.isAlive(proxySandboxId)) await network.setUp(request);
    const assigned = new Set(networks.map(({ id }) => id));
    for (const { networkId, mac } of network.sandbox(proxySandboxId)?.endpoints ?? []) {
      if (!assigned.has(networkId) || this.#allocated(networkId)?.mac !== mac)
        await network.disconnect(proxySandboxId, networkId);
    }
    const errors = new Map<string, string>();
    for (const each of networks)
      await this.#connect(each).catch((error: unknown) => errors.set(each.id, toAppError(error).message));
    return errors;
  }

  remove(): Promise<void> {
    return this.#network.tearDown(proxySandboxId);
  }

  async #connect({ id, spec }: Network): Promise<void> {
    if (this.#attached(id) !== undefined) return;
    const endpoint = this.#allocated(id);
    if (endpoint === undefined) throw new Error(`this node has no address on network ${spec.name}; ${advice}`);
    const { ipv4, mac, id: endpointId } = endpoint;
    await this.#network.connect(proxySandboxId, { network: id, aliases: [], ipv4, mac, endpointId });
  }

  #allocated(networkId: string): NetworkEndpoint | undefined {
    const { states, nodeId } = this.#network.model;
    return states.get(networkId)?.endpoints.get(proxyEndpointId(nodeId, networkId));
  }

  #attached(networkId: string): Endpoint | undefined {
    const records = this.#network.model.sandboxes.get(proxySandboxId)?.endpoints;
    return records?.find(({ endpoint }) => endpoint.networkId === networkId)?.endpoint;
  }
}

const advice = 'if the network is full, replace it with a larger one of another name, or choose fewer ingress nodes';
