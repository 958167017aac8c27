import { join } from 'node:path';
import type { Reconciler } from '../../../proto/base/index.ts';
import { deleteNamespace } from '../../host/index.ts';
import { AddedAddresses } from '../added/added-addresses.ts';
import { NetAdmins } from '../added/net-admins.ts';
import { Gateway } from '../gateway/gateway.ts';
import { ownsTable } from './host-plan.ts';
import { planOverlayPeers } from './increments.ts';
import { ensureNamespace } from './kernel.ts';
import { NamespaceReconciler, type NamespaceContext } from './namespace-reconciler.ts';
import { overlayState } from './overlay-plan.ts';
import { startReconciler } from '../start-reconciler.ts';
import { isOverlay, isRouted, type NetworkRecord } from '../records.ts';
import { skipBridgeFirewall } from '../underlay/sysctl.ts';

export const overlayNamespaceOf = (networkId: string): string => `overlay-${networkId}`;

/** Keeps a namespace, with its reconciler, its gateway and its added addresses, for each overlay network in the model. */
export class Overlays {
  readonly #context: NamespaceContext;
  readonly #host: NamespaceReconciler;
  readonly #namespaces = new Map<string, NamespaceReconciler>();
  readonly #gateways = new Map<string, Gateway>();
  readonly #added = new Map<string, AddedAddresses>();
  readonly #netAdmins: NetAdmins;
  readonly #reconciler: Reconciler;

  constructor(context: NamespaceContext, host: NamespaceReconciler) {
    this.#context = context;
    this.#host = host;
    this.#netAdmins = new NetAdmins(context);
    this.#reconciler = startReconciler(context, 'failed to create or remove the namespace of an overlay network', {
      inputs: [context.model.changes.network],
      reconcile: () => this.#reconcile(),
    });
  }

  /** Resolves when the namespaces of these networks match the model, or are gone. */
  async applied(networkIds: readonly string[]): Promise<void> {
    await this.#reconciler.applied();
    await Promise.all(networkIds.flatMap((id) => this.#namespaces.get(id)?.applied() ?? []));
  }

  /** Resolves when the gateways of these networks route for the containers in the model. */
  async routed(networkIds: readonly string[]): Promise<void> {
    await this.#reconciler.applied();
    await Promise.all(networkIds.flatMap((id) => this.#gateways.get(id)?.applied() ?? []));
  }

  reconciler(networkId: string): NamespaceReconciler | undefined {
    return this.#namespaces.get(networkId);
  }

  /** Stops all reconcilers, but leaves the overlay namespaces in place. */
  stop(): void {
    void this.#reconciler.stop();
    this.#netAdmins.stop();
    for (const each of [...this.#added.values(), ...this.#gateways.values(), ...this.#namespaces.values()]) each.stop();
  }

  #reconcile(): void {
    const { networks } = this.#context.model;
    for (const [id, namespace] of this.#namespaces) {
      if (networks.has(id)) continue;
      this.#gateways.get(id)?.stop();
      this.#gateways.delete(id);
      this.#added.get(id)?.stop();
      this.#added.delete(id);
      namespace.stop();
      deleteNamespace(namespace.path);
      this.#namespaces.delete(id);
    }
    for (const network of networks.values().filter(isOverlay)) {
      const { id: networkId } = network;
      const overlay = this.#namespaces.get(networkId) ?? this.#open(network);
      this.#namespaces.set(networkId, overlay);
      if (isRouted(network) && !this.#gateways.has(networkId))
        this.#gateways.set(networkId, new Gateway(this.#context, { networkId, overlay, host: this.#host }));
      if (!this.#added.has(networkId))
        this.#added.set(networkId, new AddedAddresses(this.#context, network, overlay.path, this.#netAdmins));
    }
  }

  #open(first: NetworkRecord): NamespaceReconciler {
    const { model, namespaces } = this.#context;
    const { cluster, underlay, network, state, peers, detours } = model.changes;
    const { id, name } = first;
    const path = join(namespaces, overlayNamespaceOf(id));
    const current = (): NetworkRecord => model.networks.get(id) ?? first;
    ensureNamespace(path);
    return new NamespaceReconciler(this.#context, {
      name: `overlay ${name}`,
      path,
      scope: { ownsLink: (link) => link !== 'lo', ...(isRouted(first) && { ownsTable }) },
      desired: () => overlayState(current(), model.host()),
      inputs: [
        cluster,
        underlay,
        detours,
        network.filter((networkId) => networkId === id),
        state.filter(({ networkId, steps }) => networkId === id && steps === undefined),
      ],
      increments: (enqueue) => [
        peers.filter((change) => enqueue(planOverlayPeers(current(), change))),
        state.filter(({ networkId, steps = [] }) => networkId === id && enqueue(steps)),
      ],
      onRead: () => {
        skipBridgeFirewall(path);
        this.#added.get(id)?.checkLinks();
      },
    });
  }
}
