import { isSpecChanged } from '../../../proto/model/services/up-to-date.ts';
import { follow, type Log, type Running } from '../../../proto/base/index.ts';
import { dataMountsOf, isEqual, isFinal, type Node, type Replication } from '../../../proto/model/index.ts';
import type { Batch, ChangeEvent, View } from '../../store/index.ts';
import { JobSet } from '../../store/jobs.ts';
import type { ReplicationPorts } from './context.ts';
import { eventsOf } from './events.ts';
import { groupOf, wantsCopies, type Group } from './group.ts';
import { cleanupJobsOf, groupJobsOf } from './jobs.ts';
import { reviewGroup, reviewVolume } from './review.ts';
import { Transfers } from './sync.ts';

export interface ReplicatorOptions extends ReplicationPorts {
  readonly log: Log;
}

/**
 * How often each volume is reviewed even without a change. This catches what no watched change shows, such as a standby node that other
 * tasks have filled.
 */
const reviewPeriodMs = 60_000;
const backoff = { firstMs: 1000, maxMs: 30_000 };

/**
 * Starts the replicator, which keeps the standby copies of volumes up to date and fails over to them. Each of its jobs runs for as long as
 * the stored state requires it.
 */
export function startReplicator(options: ReplicatorOptions): Running {
  const { store, clock, log } = options;
  const replicator = new Replicator(options);
  const onError = (error: unknown): void => log.warn({ err: error }, 'cannot review replicated volumes; retrying');
  const following = follow({ source: store.watch(), clock, onError, follower: replicator });
  return { stop: () => following.stop().then(() => replicator.stop()) };
}

interface Tracked {
  /** The volumes in this volume's group, including itself. */
  readonly peers: readonly string[];
  readonly dueAtMs: number;
  /** The running jobs of this volume. The jobs of a whole group are kept under its first volume. */
  readonly jobs: JobSet;
}

class Replicator {
  readonly #options: ReplicatorOptions;
  readonly #transfers = new Transfers();
  readonly #tracked = new Map<string, Tracked>();
  readonly #dirty = new Set<string>();

  constructor(options: ReplicatorOptions) {
    this.#options = options;
    this.#markAll(options.store.view());
  }

  observe(batch: Batch): void {
    const view = this.#options.store.view();
    if (batch.overflow) return this.#markAll(view);
    for (const event of batch.events) {
      const isAboutOne = event.kind === 'VOLUME' || event.kind === 'VOLUME_SETTINGS' || event.kind === 'REPLICATION';
      if (event.kind === 'CLUSTER') this.#markAll(view);
      if (event.kind === 'REPLICATION') this.#logEvents(event.previous, event.object);
      if (isAboutOne) this.#dirty.add(event.object.id);
      else if (this.#tracked.size > 0) for (const source of this.#affectedBy(event, view)) this.#dirty.add(source);
    }
  }

  async work(): Promise<number | undefined> {
    const { store, clock } = this.#options;
    for (const [source, { dueAtMs }] of this.#tracked) if (dueAtMs <= clock.now()) this.#dirty.add(source);
    const errors: unknown[] = [];
    for (const source of this.#dirty) {
      const view = store.view();
      try {
        if (this.#tracked.has(source) || view.get('REPLICATION', source) || wantsCopies(source, view))
          await this.#review(source);
        this.#dirty.delete(source);
      } catch (error) {
        // Continue with the other volumes, so that one error does not keep them from failing over. This volume stays dirty and is retried.
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
    return this.#tracked.size === 0
      ? undefined
      : Math.min(...[...this.#tracked.values()].map(({ dueAtMs }) => dueAtMs));
  }

  stop(): void {
    for (const { jobs } of this.#tracked.values()) jobs.runOnly([]);
  }

  #markAll(view: View): void {
    for (const { id } of [...view.list('VOLUME_SETTINGS'), ...view.list('REPLICATION')]) this.#dirty.add(id);
  }

  #affectedBy({ kind, action, object, previous }: ChangeEvent, view: View): Iterable<string> {
    const heldBy = (nodeId: string): string[] => view.lookup('VOLUME', 'node', nodeId).map(({ id }) => id);
    if (kind === 'NODE_STORAGE') return heldBy(object.id);
    if (kind === 'TASK') {
      const isEnd = action === 'removed' || isFinal(object.status.state);
      if (!isEnd && object.nodeId === previous?.nodeId) return [];
      // When a task without data mounts ends, review the node's waiting volumes, because it may be a sidecar whose stop they wait for.
      const sources = dataMountsOf(object).map(({ source }) => source);
      return sources.length > 0 || !isEnd
        ? sources
        : heldBy(object.nodeId).filter((id) => this.#isWaiting(view.get('REPLICATION', id)));
    }
    if (kind === 'KEPT_COPY') return object.form === 'KEPT_CHECKPOINT' ? [object.of.source] : [];
    if (kind === 'NODE')
      return action === 'updated' && isEqual(traitsOf(object), previous && traitsOf(previous))
        ? withChangedCheckpoints(object, previous, view)
        : this.#tracked.keys();
    if (kind === 'SERVICE') {
      const isSame =
        !isSpecChanged(object, previous) &&
        object.stopped === previous?.stopped &&
        object.importing?.id === previous?.importing?.id &&
        object.update.state === previous?.update.state &&
        action !== 'removed';
      return isSame ||
        object.spec.task.container.mounts.length + (previous?.spec.task.container.mounts.length ?? 0) === 0
        ? []
        : this.#tracked.keys();
    }
    // The end of a deployment may accept a release that lowered a volume's number of copies.
    if (kind === 'DEPLOYMENT') return object.status.state === previous?.status.state ? [] : this.#tracked.keys();
    return kind === 'VOLUME_MOVE' || kind === 'RESTORE' ? this.#tracked.keys() : [];
  }

  #isWaiting(record: Replication | undefined): boolean {
    return record !== undefined && (record.convertingNodeId !== '' || record.ownerLostAtMs !== undefined);
  }

  /** Reviews the volume together with those that are, or were, in its group. */
  async #review(source: string): Promise<void> {
    const { store, clock, tryPlacement } = this.#options;
    const sources = new Set([source]);
    for (const one of sources)
      for (const peer of [...(this.#tracked.get(one)?.peers ?? []), ...peersOf(one, store.view())]) sources.add(peer);
    for (const one of sources) await store.update((tx) => reviewVolume(tx, one));
    let dueAtMs = clock.now() + reviewPeriodMs;
    for (const [first = ''] of [...groupsOf(sources, store.view()).values()].map((group) => group.sources)) {
      await store.update((tx) => {
        const group = groupOf(first, tx.view);
        if (group !== undefined) dueAtMs = Math.min(dueAtMs, reviewGroup(tx, group, tryPlacement));
      });
    }
    const view = store.view();
    const groups = groupsOf(sources, view);
    for (const one of sources) {
      const own = groups.get(one);
      const peers = [...groups.values()].find((group) => group.sources.includes(one))?.sources ?? [];
      const jobs = this.#tracked.get(one)?.jobs ?? this.#newJobs();
      this.#tracked.set(one, { peers, dueAtMs, jobs });
      const due = [...cleanupJobsOf(one, view), ...(own ? groupJobsOf(own, clock.now(), this.#transfers) : [])];
      jobs.runOnly(due.map((job) => ({ ...job, run: (signal) => job.run({ ...this.#options, signal }) })));
      if (view.get('REPLICATION', one) === undefined) this.#tracked.delete(one);
      this.#dirty.delete(one);
    }
  }

  #newJobs(): JobSet {
    const { clock, log } = this.#options;
    const onError = (error: unknown, job: string): void =>
      log.warn({ err: error, job }, 'a step of volume replication failed; retrying');
    return new JobSet({ clock, backoff, onError });
  }

  #logEvents(previous: Replication | undefined, record: Replication): void {
    for (const { action, message } of eventsOf(previous, record))
      this.#options.log.info({ volume: record.id, action }, message);
  }
}

/** The volumes in a volume's group, including the anonymous volumes that are about to join it. */
function peersOf(source: string, view: View): string[] {
  const { sources = [], unreplicated = [] } = { ...groupOf(source, view) };
  return [...sources, ...unreplicated.filter((one) => wantsCopies(one, view))];
}

/** The groups of these volumes, keyed by each group's first volume. */
function groupsOf(sources: ReadonlySet<string>, view: View): Map<string, Group> {
  const groups = [...sources].flatMap((source) => groupOf(source, view) ?? []);
  return new Map(groups.map((group) => [group.sources[0] ?? '', group]));
}

/** The volumes of the checkpoints that a node has received or deleted. */
function withChangedCheckpoints(node: Node, previous: Node | undefined, view: View): string[] {
  const [names, before] = [node.description.storage?.checkpoints, previous?.description.storage?.checkpoints];
  return [...new Set(names).symmetricDifference(new Set(before))]
    .flatMap((name) => view.lookup('KEPT_COPY', 'location', name))
    .map(({ of }) => of.source);
}

function traitsOf({ status, spec, manager, description: { storage, ...description } }: Node): unknown[] {
  return [status.state, status.shutdown, spec, manager?.voter, description, storage?.formerNodeIds];
}
