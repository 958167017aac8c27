import { SilenceTimers, type Clock, type Log } from '../../../proto/base/index.ts';
import type { Node } from '../../../proto/model/index.ts';
import { clusterVersion, type Store } from '../../store/index.ts';
import { EvictionQueue } from './eviction-queue.ts';
import type { Liveness } from './liveness.ts';

/** The most deadline checks that run in one heartbeat period. */
const checksPerPeriod = 4;

export interface HeartbeatMonitorOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  readonly periodMs: () => number;
  readonly liveness: Liveness;
  /** The node that this manager runs on. */
  readonly ownNodeId?: string | undefined;
  /** True if the cluster had no quorum before this term. A host may then have shut down without being able to announce it. */
  readonly followsOutage?: boolean | undefined;
  readonly hasSession: (nodeId: string) => boolean;
  readonly latestClaimOf?: (node: Node) => Node['host'];
  readonly isHostAlive: (address: string) => Promise<boolean>;
}

/** Marks nodes as down when they miss their heartbeat deadline. */
export class HeartbeatMonitor {
  readonly #options: HeartbeatMonitorOptions;
  readonly #evictions = new EvictionQueue();
  readonly #timers: SilenceTimers;
  #cancel: () => void = () => undefined;
  #isStopped = false;

  constructor(options: HeartbeatMonitorOptions) {
    this.#options = options;
    this.#timers = new SilenceTimers(options.clock);
    this.#check(options.clock.now());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  #check(lastMs: number): void {
    const { clock, liveness, periodMs, log } = this.#options;
    const leftMs = Math.max(periodMs() / checksPerPeriod, liveness.nextDeadline(lastMs) - lastMs);
    this.#cancel = this.#timers.step(leftMs, (countedMs) => {
      const nowMs = clock.now();
      liveness.shiftDeadlines(nowMs - lastMs - countedMs, nowMs);
      const silent = liveness.silent(nowMs);
      const next = (): void => {
        if (!this.#isStopped) this.#check(clock.now());
      };
      if (silent.length === 0) {
        next();
        return;
      }
      this.#declareDown(silent)
        .catch((error: unknown) => log.warn({ err: error, nodes: silent }, 'failed to mark nodes as down; retrying'))
        .finally(next);
    });
  }

  /**
   * Whether a silent node's agent is probably restarting, in which case its deadline is extended. If the agent has closed its session and
   * the host still responds, the agent is restarting and its containers keep running. An open but silent session means a dead or frozen
   * host. The leader's own agent always gets the extension, because its host is alive and the agent competes with the manager for CPU.
   */
  async #isRestarting(nodeId: string): Promise<boolean> {
    const { store, clock, liveness, hasSession, isHostAlive, ownNodeId } = this.#options;
    if (nodeId === ownNodeId) return liveness.wait(nodeId, clock.now());
    if (hasSession(nodeId)) return false;
    const address = store.view().get('NODE', nodeId)?.status.address ?? '';
    return (await isHostAlive(address)) && liveness.wait(nodeId, clock.now());
  }

  async #declareDown(silent: readonly string[]): Promise<void> {
    const { store, clock, log, liveness, followsOutage, latestClaimOf } = this.#options;
    const restarting = await Promise.all(silent.map((id) => this.#isRestarting(id)));
    const nodeIds = silent.filter((_, at) => restarting[at] !== true);
    const isSilent = (id: string): boolean => liveness.isSilent(id, clock.now());
    this.#evictions.add(nodeIds, liveness.countSuspects(clock.now()), store.view(), clock.now());
    await store.updateMany(nodeIds, (tx, id) => {
      const node = tx.get('NODE', id);
      // Check again that the node is silent, because it may have reconnected while the write was pending.
      if (node?.status.state !== 'READY' || !isSilent(id)) return;
      const message = node.status.shutdown ? 'it was shut down' : 'its heartbeats stopped';
      const mayBeBooting = followsOutage === true && liveness.isAwaited(id) && clusterVersion(tx.view) >= 4;
      const presumed = mayBeBooting && { shutdown: { startedAtMs: Math.floor(tx.nowMs), isPresumed: true } };
      const evictionPosition = this.#evictions.positionOf(id);
      const host = latestClaimOf?.(node);
      tx.patch('NODE', id, {
        ...(host && { host }),
        status: { ...presumed, ...node.status, state: 'DOWN', message, evictionPosition },
      });
    });
    for (const id of nodeIds.filter(isSilent)) {
      liveness.forget(id);
      log.warn({ node: id }, 'node is down');
    }
  }
}
