import { Notifier, type Reconciler } from '../../../proto/base/index.ts';
import { isEqual, type PathHealth } from '../../../proto/model/index.ts';
import type { Context } from '../context.ts';
import { peersById } from '../namespaces/host-plan.ts';
import { startReconciler } from '../start-reconciler.ts';

/** How often the paths to nodes that are down are looked up, and how often if that takes a test. */
const periodMs = { watched: 1000, tested: 5000 };

const isAnswering = ({ state }: PathHealth): boolean => state === 'up' || state === 'lossy';

/**
 * Finds the nodes that are lost: the managers count them as down, and they answer none of this host's probes on the data path. A node's
 * kernel answers those probes, so a node without its agent, or one that only the managers cannot reach, is not lost.
 */
export class LostNodes {
  readonly changes = new Notifier();
  readonly #context: Context;
  readonly #reconciler: Reconciler;
  /** The paths to the nodes that are down. */
  #paths: readonly PathHealth[] = [];
  /** The lost nodes' IDs at the last look, on the clear and on the encrypted path. */
  #announced: readonly string[][] = [[], []];

  constructor(context: Context) {
    const { cluster, peers } = context.model.changes;
    this.#context = context;
    this.#reconciler = startReconciler(context, 'failed to probe the nodes that are down', {
      inputs: [cluster, peers],
      reconcile: () => this.#measure(),
    });
  }

  /** The IDs of the nodes that are lost on the encrypted or on the clear path. */
  ids(isEncrypted: boolean): string[] {
    const { model, paths } = this.#context;
    const peers = peersById(model.cluster().peers);
    const ids = this.#paths.flatMap(({ nodeId, encrypted, state }) =>
      state === 'down' && encrypted === isEncrypted && peers.get(nodeId)?.down === true ? nodeId : [],
    );
    if (ids.length === 0) return ids;
    // Leave out a node that has answered since the last look.
    const answering = paths.health().filter((path) => path.encrypted === isEncrypted && isAnswering(path));
    return ids.filter((id) => !answering.some(({ nodeId }) => nodeId === id));
  }

  isEmpty(): boolean {
    return !this.#paths.some(({ state }) => state === 'down');
  }

  stop(): void {
    void this.#reconciler.stop();
  }

  async #measure(): Promise<number | undefined> {
    const { model, paths } = this.#context;
    const downIds = new Set(model.cluster().peers.flatMap(({ nodeId, down }) => (down === true ? nodeId : [])));
    const watched = paths.health().filter(({ nodeId }) => downIds.has(nodeId));
    // In a large cluster, not every path is watched. One that has answered needs no further test, because it is watched once it fails.
    const unwatchedIds = downIds.difference(new Set(watched.map(({ nodeId }) => nodeId)));
    const answering = this.#paths.filter((path) => unwatchedIds.has(path.nodeId) && isAnswering(path));
    const testedIds = unwatchedIds.difference(new Set(answering.map(({ nodeId }) => nodeId)));
    const tested = testedIds.size === 0 ? [] : await paths.test(testedIds);
    this.#paths = [...watched, ...answering, ...tested];
    const before = this.#announced;
    this.#announced = [this.ids(false), this.ids(true)];
    if (!isEqual(before, this.#announced)) this.changes.notify();
    if (downIds.size === 0) return undefined;
    return tested.length === 0 ? periodMs.watched : periodMs.tested;
  }
}
