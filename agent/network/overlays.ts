import { join } from 'node:path';
import { createNamespace, deleteNamespace, isNamespace } from '../host/index.ts';
import type { Netlink } from '../host/index.ts';
import { NamespaceKeeper } from './keeper.ts';
import type { NetworkModel } from './model.ts';
import { overlayState } from './overlay-plan.ts';
import type { NetworkRecord } from './records.ts';
import { skipBridgeFirewall } from './sysctl.ts';

export interface OverlaysOptions {
  readonly model: NetworkModel;
  readonly home: Netlink;
  /** Folder of namespace files. */
  readonly namespaces: string;
  readonly restorePort: (device: string) => void;
  readonly report: (message: string, details: object) => void;
}

/** The namespaces of overlay networks on this host, one each, and who keeps them. */
export class Overlays {
  readonly #options: OverlaysOptions;
  readonly #keepers = new Map<string, NamespaceKeeper>();

  constructor(options: OverlaysOptions) {
    this.#options = options;
  }

  /** Brings the namespace of a network to the model's state; makes it first if need be. */
  async ensure(network: NetworkRecord): Promise<NamespaceKeeper> {
    const keeper = this.#keepers.get(network.id) ?? this.#open(network);
    await keeper.ensure();
    return keeper;
  }

  keeper(networkId: string): NamespaceKeeper | undefined {
    return this.#keepers.get(networkId);
  }

  remove(networkId: string): void {
    this.#keepers.get(networkId)?.[Symbol.dispose]();
    this.#keepers.delete(networkId);
    deleteNamespace(this.#pathOf(networkId));
  }

  /** Leaves the namespaces as they are. */
  close(): void {
    for (const keeper of this.#keepers.values()) keeper[Symbol.dispose]();
    this.#keepers.clear();
  }

  #pathOf(networkId: string): string {
    return join(this.#options.namespaces, `overlay-${networkId}`);
  }

  #open({ id, name }: NetworkRecord): NamespaceKeeper {
    const { model, home, restorePort, report } = this.#options;
    const path = this.#pathOf(id);
    if (!isNamespace(path)) {
      deleteNamespace(path);
      createNamespace(path);
    }
    const keeper = new NamespaceKeeper({
      name: `overlay ${name}`,
      path,
      home,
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
    this.#keepers.set(id, keeper);
    return keeper;
  }
}
