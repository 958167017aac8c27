import { Backoff, type Reconciler } from '../../../proto/base/index.ts';
import { isNamespace } from '../../host/index.ts';
import type { Context } from '../context.ts';
import { startReconciler, whenChanged } from '../start-reconciler.ts';
import { sweepContainer } from './container-sweep.ts';
import { Departures } from './departures.ts';
import { GoneTasks } from './gone-tasks.ts';
import { LostNodes } from './lost-nodes.ts';
import { MeshConnections } from './mesh-connections.ts';

/** The pauses between two looks at connections that still receive data, or whose data is unread. The latter can last for hours. */
const waitBackoff = { firstMs: 500, maxMs: 8000 };

/** Ends the connections of this host's containers with tasks that are gone, as the kernel of a task on the same host would. */
export class DeadConnections {
  readonly #context: Context;
  readonly #balanced: (networkId: string) => Promise<void>;
  readonly #departures: Departures;
  readonly #lostNodes: LostNodes;
  readonly #goneTasks: GoneTasks;
  readonly #mesh: MeshConnections;
  readonly #reconciler: Reconciler;
  readonly #backoff = new Backoff(waitBackoff);
  /** The keys of the losses whose containers have been put in `#dueIds`. */
  #knownKeys: ReadonlySet<string> = new Set();
  /** The IDs of the containers that may have connections to end. */
  readonly #dueIds = new Set<string>();
  #hasWarned = false;

  /** `balanced` resolves once the containers on a network send new connections only to its current backends. */
  constructor(context: Context, balanced: (networkId: string) => Promise<void>) {
    const { model } = context;
    const { state, sandbox, cluster, peers } = model.changes;
    this.#context = context;
    this.#balanced = balanced;
    // The departures must subscribe first, because the reconciler's input reads them.
    this.#departures = new Departures(context);
    this.#lostNodes = new LostNodes(context);
    this.#goneTasks = new GoneTasks(model, this.#departures, this.#lostNodes);
    this.#mesh = new MeshConnections(context, this.#lostNodes);
    const keys = (): string[] => this.#goneTasks.list().map(({ key }) => key);
    this.#reconciler = startReconciler(context, 'failed to end the connections to a task that is gone', {
      inputs: [whenChanged([state, sandbox, cluster, peers, this.#lostNodes.changes], keys)],
      reconcile: (signal) => this.#reconcile(signal),
    });
  }

  stop(): void {
    void this.#reconciler.stop();
    for (const part of [this.#departures, this.#lostNodes, this.#mesh]) part.stop();
  }

  async #reconcile(signal: AbortSignal): Promise<number | undefined> {
    const losses = this.#goneTasks.list();
    const networkIds = new Set(losses.flatMap(({ key, networkId }) => (this.#knownKeys.has(key) ? [] : networkId)));
    this.#knownKeys = new Set(losses.map(({ key }) => key));
    for (const networkId of networkIds) {
      this.#backoff.reset();
      for (const { request } of this.#context.model.sandboxesOn(networkId)) this.#dueIds.add(request.containerId);
    }
    await Promise.all([...networkIds].map(this.#balanced));
    const awaited = new Set<string>();
    const errors: unknown[] = [];
    for (const containerId of this.#dueIds) {
      if (signal.aborted) return undefined;
      try {
        const addresses = await this.#sweep(containerId);
        if (addresses.length === 0) this.#dueIds.delete(containerId);
        for (const address of addresses) awaited.add(address);
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
    this.#departures.settle(
      losses.flatMap(({ departure }) => departure ?? []).filter(({ address }) => !awaited.has(address)),
    );
    return this.#dueIds.size === 0 ? undefined : this.#backoff.next();
  }

  async #sweep(containerId: string): Promise<string[]> {
    const sandbox = this.#context.model.sandboxes.get(containerId);
    if (sandbox === undefined) return [];
    const { path, endpoints } = sandbox;
    try {
      return await sweepContainer({
        namespace: path,
        goneAt: (address) =>
          endpoints.flatMap(({ endpoint }) => this.#goneTasks.at(endpoint.networkId, address) ?? [])[0],
        onUnsupported: () => this.#warn(),
      });
    } catch (error) {
      // The container may have just stopped.
      if (isNamespace(path)) throw error;
      return [];
    }
  }

  #warn(): void {
    if (!this.#hasWarned)
      this.#context.report(
        'the kernel lacks CONFIG_INET_DIAG_DESTROY; connections to a task that is gone may hang',
        {},
      );
    this.#hasWarned = true;
  }
}
