import { follow, newId, Notifier, type Clock, type Following, type Log, type Running } from '../../proto/base/index.ts';
import type { Hello } from '../../proto/gen/tallship/v1/Hello.ts';
import type { HistoryPosition } from '../../proto/gen/tallship/v1/HistoryPosition.ts';
import type { HistoryTimeline } from '../../proto/gen/tallship/v1/HistoryTimeline.ts';
import { NotLeaderError } from '../../proto/rpc/index.ts';
import { containsSeen, type Store } from '../store/index.ts';

export interface LeaderHistoryOptions {
  readonly store: Store;
  /** Raft's epoch. After a recovery, the store has it only a moment later. */
  readonly epoch: number;
  readonly confirmTerm: () => Promise<boolean>;
  readonly clock: Clock;
  readonly log: Log;
}

/** A node that has been away for more elections than this is judged by its store version alone. */
export const timelinesMax = 200;
/** How long a node counts as ahead after its last attempt to connect. An agent tries again within seconds. */
export const aheadMsMax = 60_000;

/** Records this leader's timeline, and finds the nodes that have seen changes which its history lacks. Runs for one term. */
export class LeaderHistory implements Running {
  /** Notifies when a node is added to `nodesAhead`, or has been accepted again. */
  readonly changes = new Notifier();
  readonly #options: LeaderHistoryOptions;
  readonly #following: Following;
  readonly #ahead = new Map<string, { readonly name: string; readonly atMs: number }>();
  #own: HistoryTimeline;
  /** The last write of `#own`. The store leaves it out until an upgrade is finished, so it is repeated once for each format version. */
  #written: { readonly timeline: HistoryTimeline; readonly formatVersion: number | undefined } | undefined;

  constructor(options: LeaderHistoryOptions) {
    const { store, epoch, clock, log } = options;
    this.#options = options;
    this.#own = { id: newId(), afterVersion: store.view().version, epoch };
    this.#following = follow({
      source: store.watch({ kinds: ['CLUSTER'] }),
      clock,
      onError: (error) => log.warn({ err: error }, "cannot record this leader's timeline; retrying"),
      follower: { observe: () => undefined, work: () => this.#record() },
    });
  }

  /** The position to send to a node. Every later leader's history contains it. */
  position(): HistoryPosition {
    const { store, epoch } = this.#options;
    const view = store.view();
    const last = view.cluster()?.timelines.at(-1);
    // The next leader would not know a timeline that is not stored yet, so name the end of the previous one until then.
    if (last !== undefined && last.id !== this.#own.id)
      return { epoch, timelineId: last.id, version: this.#own.afterVersion };
    return { epoch, timelineId: this.#own.id, version: view.version };
  }

  /** The names of the nodes that are ahead of this leader, and keep trying to connect. */
  nodesAhead(): string[] {
    return this.idsAhead()
      .flatMap((id) => this.#ahead.get(id)?.name ?? [])
      .toSorted();
  }

  /** The IDs of `nodesAhead`. */
  idsAhead(): string[] {
    const nowMs = this.#options.clock.now();
    for (const [id, { atMs }] of this.#ahead) if (Math.abs(nowMs - atMs) >= aheadMsMax) this.#ahead.delete(id);
    return [...this.#ahead.keys()].toSorted();
  }

  /**
   * Whether a connecting node has seen a change that this history lacks. Throws if this manager has only missed its loss of leadership.
   * The leader goes on leading either way, because the node may be the restored one. Only Raft peers can make a manager give way.
   */
  async isBehind(nodeId: string, hello: Pick<Hello, 'seen' | 'description'>): Promise<boolean> {
    const { store, epoch, confirmTerm, clock, log } = this.#options;
    const { seen } = hello;
    const view = store.view();
    const timelines = this.#withOwn(view.cluster()?.timelines ?? []);
    if (seen === undefined || containsSeen({ epoch, timelines, version: view.version }, seen)) {
      if (this.#ahead.delete(nodeId)) this.changes.notify();
      return false;
    }
    if (seen.position.timelineId === this.#own.id) {
      // This process was restored with its memory. End its timeline, or its next writes would pass for the ones that it has lost.
      this.#own = { id: newId(), afterVersion: view.version, epoch };
      this.#following.wake();
    }
    if (!(await confirmTerm())) throw new NotLeaderError('this manager is no longer the leader');
    const isNew = !this.#ahead.has(nodeId);
    this.#ahead.set(nodeId, { name: hello.description.hostname || nodeId, atMs: clock.now() });
    if (isNew) {
      log.error({ nodeId, seen }, "a node has seen changes that this manager's state lacks, and does not obey it");
      this.changes.notify();
    }
    return true;
  }

  stop(): Promise<void> {
    return this.#following.stop();
  }

  #withOwn(stored: readonly HistoryTimeline[]): HistoryTimeline[] {
    return [...stored.filter(({ id }) => id !== this.#own.id), this.#own];
  }

  async #record(): Promise<undefined> {
    const { store } = this.#options;
    const write = { timeline: this.#own, formatVersion: store.view().cluster()?.formatVersion };
    if (this.#written?.timeline === write.timeline && this.#written.formatVersion === write.formatVersion) return;
    await store.update((tx) => {
      const cluster = tx.view.cluster();
      if (cluster !== undefined)
        tx.patch('CLUSTER', cluster.id, { timelines: this.#withOwn(cluster.timelines).slice(-timelinesMax) });
    });
    this.#written = write;
  }
}
