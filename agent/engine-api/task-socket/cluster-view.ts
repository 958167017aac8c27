import { setTimeout as sleep } from 'node:timers/promises';
import { AppError } from '../../../proto/rpc/error.ts';
import { openTunnelStream } from '../../../proto/rpc/tunnel.ts';
import type { ServerLog } from '../server.ts';
import type { Cluster } from '../swarm/cluster.ts';
import { NodeClient } from './node-client.ts';
import { RemoteContainers, type RemoteContainersOptions } from './remote-containers.ts';

/** How long requests wait for other nodes after the view starts. Containers that arrive later are announced by events. */
const warmUpMs = 15_000;
const warmUpPollMs = 50;
const rewatchMs = 500;

/** Keeps `containers` current while this node is a manager. It does nothing until a task first uses the socket. */
export class ClusterView {
  readonly nodes: NodeClient;
  readonly containers: RemoteContainers;
  readonly #cluster: Cluster;
  readonly #signal: AbortSignal;
  readonly #log: ServerLog;
  #warmUp: Promise<void> | undefined;

  constructor(cluster: Cluster, emit: RemoteContainersOptions['emit'], signal: AbortSignal, log: ServerLog) {
    this.#cluster = cluster;
    this.#signal = signal;
    this.#log = log;
    this.nodes = new NodeClient((node) => openTunnelStream(cluster.control, { node }));
    this.containers = new RemoteContainers({ fetch: (...args) => this.nodes.fetchContainer(...args), emit });
  }

  start(): Promise<void> {
    this.#warmUp ??= this.#start();
    return this.#warmUp;
  }

  /** Fails rather than let a manager list only local containers: a proxy keeps its routes on an error, but not on a short list. */
  async requireSnapshot(): Promise<void> {
    await this.start();
    if (this.#cluster.member?.role === 'manager' && !this.containers.hasSnapshot) {
      throw new AppError('unavailable', "cannot list the cluster's containers: this node's manager is not ready");
    }
  }

  async #start(): Promise<void> {
    void this.#watch();
    const deadline = performance.now() + warmUpMs;
    while (!this.containers.isComplete && performance.now() < deadline) {
      if (this.#cluster.member?.role === 'worker') {
        this.#log.warn({}, "a task uses the Docker socket on a worker, where it sees only this node's containers");
        return;
      }
      await sleep(warmUpPollMs);
    }
  }

  /** Starting a call can throw as well, which must not reject `#watch`: nothing waits for it. */
  async #follow(nodeId: string): Promise<void> {
    const watch = this.#cluster.control.watch({ kinds: ['SERVICE', 'TASK'] }, { signal: this.#signal });
    await this.containers.follow(watch, nodeId);
  }

  async #watch(): Promise<void> {
    const signal = this.#signal;
    while (!signal.aborted) {
      const { member } = this.#cluster;
      if (member?.role === 'manager') {
        // Whatever ends a watch, the next one catches up.
        await this.#follow(member.nodeId).catch(() => undefined);
      } else this.containers.clear();
      await sleep(rewatchMs, undefined, { signal }).catch(() => undefined);
    }
    this.#cluster.close();
  }
}
