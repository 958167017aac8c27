import { join } from 'node:path';
import { createNamespace, deleteNamespace, isNamespace } from '../host/index.ts';
import type { Netlink } from '../host/index.ts';
import { NamespaceReconciler } from './namespace-reconciler.ts';
import type { NetworkModel } from './model.ts';
import { overlayState } from './overlay-plan.ts';
import type { NetworkRecord } from './records.ts';
import { skipBridgeFirewall } from './sysctl.ts';

export interface OverlaysOptions {
  readonly model: NetworkModel;
  readonly home: Netlink;
  readonly wireguardNamespace: () => string;
  /** Directory of namespace files. */
  readonly namespaces: string;
  readonly restorePort: (device: string) => void;
  readonly report: (message: string, details: object) => void;
}

/** The namespaces of overlay networks on this host, one each, and who keeps them. */
export class Overlays {
  readonly #options: OverlaysOptions;
  readonly #reconcilers = new Map<string, NamespaceReconciler>();

  constructor(options: OverlaysOptions) {
    this.#options = options;
  }

  /** Brings the namespace of a network to the model's state; makes it first if need be. */
  async ensure(network: NetworkRecord): Promise<NamespaceReconciler> {
    const reconciler = this.#reconcilers.get(network.id) ?? this.#open(network);
    await reconciler.ensure();
    return reconciler;
  }

  reconciler(networkId: string): NamespaceReconciler | undefined {
    return this.#reconcilers.get(networkId);
  }

  remove(networkId: string): void {
    this.#reconcilers.get(networkId)?.[Symbol.dispose]();
    this.#reconcilers.delete(networkId);
    deleteNamespace(this.#pathOf(networkId));
  }

  /** Leaves the namespaces as they are. */
  close(): void {
    for (const reconciler of this.#reconcilers.values()) reconciler[Symbol.dispose]();
    this.#reconcilers.clear();
  }

  #pathOf(networkId: string): string {
    return join(this.#options.namespaces, `overlay-${networkId}`);
  }

  #open({ id, name }: NetworkRecord): NamespaceReconciler {
    const { model, home, wireguardNamespace, restorePort, report } = this.#options;
    const path = this.#pathOf(id);
    if (!isNamespace(path)) {
      deleteNamespace(path);
      createNamespace(path);
    }
    const reconciler = new NamespaceReconciler({
      name: `overlay ${name}`,
      path,
      home,
      wireguardNamespace,
      scope: { ownsLink: (link) => link !== 'lo' },
      desired: () => {
        const network = model.networks.get(id);
        if (network === undefined) throw new Error(`overlay ${name} was reconciled after its removal`);
        return overlayState(network, model.states.get(id), model.cluster(), [...model.sandboxes.values()]);
      },
      restorePort,
      settings: () => skipBridgeFirewall(path),
      report,
    });
    this.#reconcilers.set(id, reconciler);
    return reconciler;
  }
}
