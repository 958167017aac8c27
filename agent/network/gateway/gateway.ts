import type { Reconciler } from '../../../proto/base/index.ts';
import { KernelError, Netlink, addAddress, changeLink, removeAddress, replaceRoute } from '../../host/index.ts';
import type { BaseContext } from '../base-context.ts';
import { attachVeth, flushNeighbours, portOptionsOf } from '../containers/attach.ts';
import { mtuOf } from '../namespaces/host-plan.ts';
import { readLinkIndex } from '../namespaces/kernel.ts';
import type { NamespaceReconciler } from '../namespaces/namespace-reconciler.ts';
import { repairCounts } from '../namespaces/repair-counts.ts';
import { OwnTable } from '../own-table.ts';
import { endpointsOf, type EndpointRecord } from '../records.ts';
import { startReconciler } from '../start-reconciler.ts';
import { tuneRouter } from '../underlay/sysctl.ts';
import { translationsOf, uplinkDevice, type Translation } from './addresses.ts';
import { uplinkState } from './gateway-plan.ts';
import { gatewayTable, mapRequests, tableRequests } from './gateway-table.ts';

export interface GatewayOptions {
  readonly networkId: string;
  readonly overlay: NamespaceReconciler;
  readonly host: NamespaceReconciler;
}

type Translations = ReadonlyMap<string, Translation>;

const missingFrom = (other: Translations | undefined, own: Translations | undefined): Translation[] =>
  [...(own?.values() ?? [])].filter(({ inner, outer }) => other?.get(inner)?.outer !== outer);

/**
 * Connects this host's containers on one overlay network to a gateway bridge. It creates the uplink and applies each container's addresses.
 * The reconcilers of the two namespaces repair these, and remove the uplink after the last container.
 */
export class Gateway {
  readonly #context: BaseContext;
  readonly #options: GatewayOptions;
  readonly #table: OwnTable;
  readonly #reconciler: Reconciler;
  /** The translations in the kernel; undefined when they are unknown. */
  #applied: Translations | undefined;
  #containerIds: ReadonlySet<string> = new Set();
  #port = '';

  constructor(context: BaseContext, options: GatewayOptions) {
    const { model, clock, lostPorts } = context;
    this.#context = context;
    this.#options = options;
    this.#table = new OwnTable(clock, options.overlay.path, gatewayTable);
    tuneRouter(options.overlay.path);
    const isMember = (containerId: string): boolean =>
      this.#containerIds.has(containerId) ||
      model.sandboxes.get(containerId)?.endpoints.some(({ endpoint }) => endpoint.networkId === options.networkId) ===
        true;
    this.#reconciler = startReconciler(context, 'failed to update the gateway of an overlay network', {
      inputs: [
        model.changes.sandbox.filter(({ containerId }) => isMember(containerId)),
        lostPorts.filter((name) => name === this.#port),
        this.#table.drift,
      ],
      reconcile: () => this.#reconcile(),
    });
  }

  applied(): Promise<void> {
    return this.#reconciler.applied();
  }

  stop(): void {
    void this.#reconciler.stop();
  }

  async #reconcile(): Promise<void> {
    const { model } = this.#context;
    const { networkId, overlay } = this.#options;
    const sandboxes = model.sandboxesOn(networkId);
    const endpoints = endpointsOf(networkId, sandboxes);
    const outer = endpoints.find((record) => record.outer !== undefined)?.outer;
    this.#containerIds = new Set(sandboxes.map(({ request }) => request.containerId));
    this.#port = outer?.port ?? '';
    if (this.#table.takeDrift()) {
      this.#applied = undefined;
      repairCounts.overlay++;
    }
    const [before, after] = [this.#applied, translationsOf(endpoints)];
    if (outer === undefined && before === undefined) return;
    const [removed, added] = [missingFrom(after, before), missingFrom(before, after)];
    this.#applied = undefined;
    // Write the table before the uplink exists, so that no packet leaves untranslated.
    if (before === undefined || removed.length + added.length > 0) {
      using netfilter = Netlink.open(overlay.path, 'netfilter');
      await netfilter.transact([
        ...(before ? [] : tableRequests(model.network(networkId))),
        ...mapRequests(removed, added),
      ]);
      this.#table.wrote();
    }
    await overlay.exclusive(async (netlink) => {
      const uplink = await (outer === undefined ? findUplink(netlink) : this.#connect(netlink, outer, added));
      if (uplink === undefined) return;
      const { index, isNew } = uplink;
      await netlink.applyAll(
        [
          ...uplinkState(removed).addresses.map(({ address }) => removeAddress({ index, address })),
          ...uplinkState(isNew ? after.values() : added).addresses.map(({ address }) => addAddress({ index, address })),
          changeLink(index, { up: true }, uplinkDevice),
          // Always set the routes, because the kernel deletes an interface's routes with its last address.
          ...uplinkState(after.values()).routes.map((route) => replaceRoute({ ...route, index })),
        ],
        // The uplink may be removed meanwhile if no container is left.
        outer === undefined ? ['EADDRNOTAVAIL', 'ENODEV'] : ['EADDRNOTAVAIL'],
      );
    });
    this.#applied = after;
  }

  /** Creates the uplink if it is missing, and makes the host forget the MAC addresses that the new outer addresses had before. */
  #connect(netlink: Netlink, { endpoint, port }: EndpointRecord, added: readonly Translation[]): Promise<Uplink> {
    const { model } = this.#context;
    const { overlay, host } = this.#options;
    const bridge = model.network(endpoint.networkId);
    const addresses = added.flatMap(({ outer, isHost }) => (isHost ? [] : outer));
    return host.exclusive(async (hostNetlink) => {
      if (addresses.length > 0) await flushNeighbours(hostNetlink, bridge.device, addresses);
      const present = await findUplink(netlink);
      if (present !== undefined) return present;
      await attachVeth(hostNetlink, {
        namespace: overlay.path,
        device: uplinkDevice,
        mac: endpoint.mac,
        mtu: mtuOf(bridge, model.uplinks.mtu),
        port,
        bridge: bridge.device,
        portOptions: portOptionsOf(bridge),
      });
      return { index: await readLinkIndex(netlink, uplinkDevice), isNew: true };
    });
  }
}

interface Uplink {
  readonly index: number;
  readonly isNew: boolean;
}

async function findUplink(netlink: Netlink): Promise<Uplink | undefined> {
  try {
    return { index: await readLinkIndex(netlink, uplinkDevice), isNew: false };
  } catch (error) {
    if (error instanceof KernelError && error.errno === 'ENODEV') return undefined;
    throw error;
  }
}
