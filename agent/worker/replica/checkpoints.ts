/** Sends and receives the checkpoints of replicated volumes, as their difference from a snapshot that both nodes have. */
import { dirname, join } from 'node:path';
import type { Clock } from '../../../proto/base/index.ts';
import { noUsage } from '../../../proto/base/free-space.ts';
import type { CheckpointTransferStep } from '../../../proto/model/data/replication-steps.ts';
import type { ByteStreams } from '../../host/index.ts';
import { SpaceGuard } from '../../volume/index.ts';
import { reserveOf } from '../../volume/pool/plan.ts';
import type { Replica } from './replica.ts';
import { receiveStream, scratchOf } from './snapshots.ts';

interface Transfer {
  readonly volume: string;
  /** The parent, and the temporary entries in which the checkpoint travels. */
  readonly paths: readonly string[];
  readonly cancelled: AbortController;
  readonly ended: Promise<void>;
}

/**
 * Runs the transfers without the volume's lock, so that rounds and changes of role never wait for one. A checkpoint is writable, and btrfs
 * sends only read-only subvolumes, so it travels as a temporary snapshot. No record lists that, so a sweep deletes it after a crash.
 */
export class CheckpointTransfers {
  readonly #clock: Clock;
  readonly #running = new Set<Transfer>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  uses(path: string): boolean {
    return [...this.#running].some(({ paths }) => paths.includes(path));
  }

  /** Cancels the transfers of a volume, or of all volumes, and waits until they use no snapshot. */
  async cancel(reason: Error, name?: string): Promise<void> {
    const transfers = [...this.#running].filter(({ volume }) => name === undefined || volume === name);
    for (const { cancelled } of transfers) cancelled.abort(reason);
    for (const { ended } of transfers) await ended;
  }

  async run(replica: Replica, step: CheckpointTransferStep, outer: ByteStreams): Promise<void> {
    const [parent, path] = [replica.requireSnapshot(step.parent ?? ''), replica.pathOf(step.snapshot)];
    if (replica.volumes.driver.exists(path)) throw replica.refusal(`already has a snapshot ${step.snapshot}`);
    const [cancelled, end] = [new AbortController(), Promise.withResolvers<void>()];
    const transfer = {
      volume: replica.name,
      paths: [parent, path, scratchOf(replica, step.snapshot)],
      cancelled,
      ended: end.promise,
    };
    const streams = { ...outer, signal: AbortSignal.any([outer.signal, cancelled.signal]) };
    this.#running.add(transfer);
    try {
      await (step.type === 'serve' ? serve(replica, step, parent, streams) : load(replica, step, streams, this.#clock));
    } finally {
      // Ignore a failure, which would hide the transfer's outcome, because the next sweep deletes the snapshot too.
      await replica.pool.remove(path).catch(() => undefined);
      this.#running.delete(transfer);
      end.resolve();
      await replica.pool.reclaim(outer.signal).catch(() => undefined);
    }
  }
}

async function serve(
  replica: Replica,
  { id, snapshot }: CheckpointTransferStep,
  parent: string,
  streams: ByteStreams,
): Promise<void> {
  const { pool, volumes } = replica;
  const path = replica.pathOf(snapshot);
  await volumes.checkpoints.read(id, async (data) => {
    if (pool.inspect(dirname(data)) === undefined) throw replica.refusal(`has its checkpoint ${id} outside the pool`);
    await pool.snapshot(dirname(data), path);
  });
  await pool.send(path, parent, streams);
}

async function load(
  replica: Replica,
  { id, snapshot, parent }: CheckpointTransferStep,
  streams: ByteStreams,
  clock: Clock,
): Promise<void> {
  const { pool, volumes, snapshotDirectory } = replica;
  const [path, staging] = [replica.pathOf(snapshot), volumes.stagingOf(`load ${snapshot}`)];
  const guard = guardOf(replica);
  guard.require(noUsage);
  await guard.watch(streams, clock, (guarded) => receiveStream(replica, { snapshot, parent }, guarded));
  try {
    await pool.create(staging, { from: path, isReadOnly: false });
    await pool.sync();
    // A round or a container may have created files at the same moment. Any of those subvolumes may become the parent for sending this one.
    const others = volumes.driver
      .list(snapshotDirectory)
      .flatMap((one) => (one === snapshot ? [] : join(snapshotDirectory, one)));
    if (await pool.inspect(path)?.clashesWith?.([replica.directory, ...others]))
      throw replica.refusal(
        `changed in a way that btrfs would confuse with checkpoint ${id}, which must be sent again`,
      );
    streams.signal.throwIfAborted();
    // Several standbys may send the same checkpoint to an owner that lacks it.
    if (!volumes.checkpoints.list().includes(id)) await volumes.checkpoints.add(id, staging);
  } finally {
    await volumes.discard(staging);
  }
}

/** A checkpoint must leave twice the pool's reserve, so that it makes no round fail and has no other checkpoint evicted. */
function guardOf({ volumes: { driver }, snapshotDirectory }: Replica): SpaceGuard {
  const { blocks = 0, bsize = 0 } = { ...driver.spaceOf(snapshotDirectory) };
  const bytes = 2 * reserveOf({ total: blocks * bsize, free: 0 });
  return new SpaceGuard(driver, snapshotDirectory, { bytes, inodes: 0 });
}
