import { join } from 'node:path';
import type { Reconciler } from '../../../proto/base/index.ts';
import { deleteNamespace, isNamespace } from '../../host/index.ts';
import { planPeerChange } from '../namespaces/increments.ts';
import { ensureNamespace } from '../namespaces/kernel.ts';
import { NamespaceReconciler, type NamespaceContext } from '../namespaces/namespace-reconciler.ts';
import type { Cluster } from '../namespaces/host-plan.ts';
import type { NamespaceState } from '../namespaces/plan.ts';
import { startReconciler, whenChanged } from '../start-reconciler.ts';
import { skipBridgeFirewall } from '../underlay/sysctl.ts';
import { hasDetours, transitState } from './plan.ts';

/** The file name of the network namespace in the namespaces directory. */
export const transitNamespace = 'transit';

/** Keeps the namespace that forwards other nodes' detours, for as long as the cluster takes detours. */
export class Transit {
  readonly #context: NamespaceContext;
  readonly #reconciler: Reconciler;
  #namespace: NamespaceReconciler | undefined;

  constructor(context: NamespaceContext) {
    const { model } = context;
    this.#context = context;
    this.#reconciler = startReconciler(context, 'failed to create or remove the namespace for detours', {
      inputs: [whenChanged([model.changes.cluster, model.changes.peers], () => hasDetours(model.cluster()))],
      reconcile: () => this.#reconcile(),
    });
  }

  async applied(): Promise<void> {
    await this.#reconciler.applied();
    await this.#namespace?.applied();
  }

  /** Stops reconciling, but leaves the namespace in place. */
  stop(): void {
    void this.#reconciler.stop();
    this.#namespace?.stop();
  }

  #reconcile(): void {
    const path = join(this.#context.namespaces, transitNamespace);
    if (hasDetours(this.#context.model.cluster())) return void (this.#namespace ??= this.#open(path));
    this.#namespace?.stop();
    this.#namespace = undefined;
    if (isNamespace(path)) deleteNamespace(path);
  }

  #open(path: string): NamespaceReconciler {
    const { model } = this.#context;
    const { cluster, underlay, network, peers } = model.changes;
    const stateOf = (members: Cluster): NamespaceState => transitState(members, model.networks.values());
    ensureNamespace(path);
    return new NamespaceReconciler(this.#context, {
      name: transitNamespace,
      path,
      scope: { ownsLink: (link) => link !== 'lo' },
      desired: () => stateOf(model.cluster()),
      inputs: [cluster, underlay, whenChanged([network], () => stateOf({ ...model.cluster(), peers: [] }))],
      increments: (enqueue) => [peers.filter((change) => enqueue(planPeerChange(stateOf, change)))],
      onRead: () => skipBridgeFirewall(path),
    });
  }
}
