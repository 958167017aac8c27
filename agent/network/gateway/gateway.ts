import type { Reconciler } from '../../../proto/base/index.ts';
import { Netlink, createLink, removeLink } from '../../host/index.ts';
import type { BaseContext } from '../base-context.ts';
import { overlayMtu } from '../namespaces/host-plan.ts';
import { readLinkIndex, withNamespace } from '../namespaces/kernel.ts';
import type { NamespaceReconciler } from '../namespaces/namespace-reconciler.ts';
import { planNamespace, type Step } from '../namespaces/plan.ts';
import { repairCounts } from '../namespaces/repair-counts.ts';
import { OwnTable } from '../own-table.ts';
import { endpointsOf, type NetworkRecord } from '../records.ts';
import { startReconciler } from '../start-reconciler.ts';
import { tuneGatewayBridge, tuneRouter } from '../underlay/sysctl.ts';
import { translationsOf, uplinkDevice, uplinkMacOf, uplinkPortOf, type Translation } from './addresses.ts';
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
 * Connects this host's containers on one overlay network to the host. It creates the uplink, and applies each container's translation and route.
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
    const { networkId, overlay, host } = this.#options;
    const network = model.networks.get(networkId);
    if (network === undefined) return;
    const sandboxes = model.sandboxesOn(networkId);
    this.#containerIds = new Set(sandboxes.map(({ request }) => request.containerId));
    this.#port = uplinkPortOf(network);
    if (this.#table.takeDrift()) {
      this.#applied = undefined;
      repairCounts.overlay++;
    }
    const [before, after] = [this.#applied, translationsOf(endpointsOf(networkId, sandboxes))];
    if (after.size === 0 && before === undefined) return;
    const [removed, added] = [missingFrom(after, before), missingFrom(before, after)];
    this.#applied = undefined;
    // Write the table before the uplink exists, so that no packet leaves untranslated.
    if (removed.length + added.length > 0) {
      using netfilter = Netlink.open(overlay.path, 'netfilter');
      await netfilter.transact([...(before ? [] : tableRequests(network)), ...mapRequests(removed, added)]);
      this.#table.wrote();
    }
    const isNew = after.size > 0 && (await this.#createUplink(network));
    const cluster = model.cluster();
    const from = uplinkState(network, cluster, isNew ? [] : removed);
    const to = uplinkState(network, cluster, isNew ? [...after.values()] : added);
    const stepsOf = (end: keyof typeof to): Step[] =>
      planNamespace({ ...to[end], links: [] }, { ...from[end], links: [] });
    const up: Step[] =
      to.overlay.routes.length === 0 ? [] : [{ do: 'change link', name: uplinkDevice, change: { up: true } }];
    await overlay.change([...up, ...stepsOf('overlay')]);
    await host.change(stepsOf('host'));
    this.#applied = after;
  }

  /** Creates the uplink unless it exists, and returns whether it did. */
  #createUplink(network: NetworkRecord): Promise<boolean> {
    const { overlay, host } = this.#options;
    const link = { mac: uplinkMacOf(network), mtu: overlayMtu(network, this.#context.model.cluster()) };
    const name = uplinkPortOf(network);
    // Hold off both reconcilers, because either may still be removing the uplink of the previous containers.
    return overlay.exclusive((inside) =>
      host.exclusive(async (netlink) => {
        if (await readLinkIndex(inside, uplinkDevice).catch(() => 0)) return false;
        await withNamespace(overlay.path, (namespace) => {
          const kind = { kind: 'veth', peer: { ...link, name: uplinkDevice, namespace } } as const;
          // An earlier network with the same VNI may have left its end.
          return netlink.applyAll(
            [removeLink(name), createLink({ ...link, name, kind, up: true, noArp: true })],
            ['ENODEV'],
          );
        });
        tuneGatewayBridge(name);
        return true;
      }),
    );
  }
}
