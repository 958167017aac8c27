/** Takes, sends and receives the btrfs snapshots of replicated volumes. */
import { finished } from 'node:stream/promises';
import type { Clock } from '../../../proto/base/index.ts';
import type { TransferStep } from '../../../proto/model/data/replication-steps.ts';
import type { ByteStreams } from '../../host/index.ts';
import type { Pool } from '../../volume/index.ts';
import { connect } from './convert.ts';
import type { Replica } from './replica.ts';

export type Freeze = (containerIds: readonly string[], work: () => Promise<void>) => Promise<void>;

/**
 * Takes a consistent snapshot of the volumes. Returns each volume's snapshot ID by name; for an unchanged volume, that is the ID of an
 * existing snapshot. Without `freeze`, returns undefined if more than one volume has changed.
 */
export async function takeSnapshots(
  replicas: readonly Replica[],
  id: string,
  freeze: Freeze | undefined,
): Promise<Record<string, string> | undefined> {
  const [first] = replicas;
  if (first === undefined) return {};
  for (const replica of replicas) requirePooled(replica);
  if (replicas.every((replica) => replica.has(id))) return Object.fromEntries(replicas.map(({ name }) => [name, id]));
  const used = replicas.find((replica) => replica.has(id));
  if (used !== undefined) throw used.refusal(`already has a snapshot ${id}`);
  // Sync the pool first, so that `twins`, which finds snapshots with the volume's content, sees all changes, and so that little is left to
  // write while the containers are frozen.
  await first.pool.sync();
  const unchanged = twinsOf(replicas);
  const [changed, ...alsoChanged] = replicas.filter(({ name }) => !unchanged.has(name));
  if (changed === undefined) return Object.fromEntries(unchanged);
  if (freeze === undefined) return alsoChanged.length > 0 ? undefined : takeOne(changed, replicas, id);
  for (const replica of replicas) await replica.prepare(id);
  const origins = replicas.map((replica) => requirePooled(replica));
  const take = async (): Promise<void> => {
    for (const replica of replicas) await replica.pool.snapshot(replica.directory, replica.pathOf(id));
  };
  try {
    // Freeze the writers if there are several volumes, because a btrfs snapshot is atomic for only one subvolume.
    const writers = writersOf(replicas);
    if (replicas.length === 1) await take();
    else await freeze(writers, take);
    // Start again if a container has started meanwhile, because it was not frozen.
    if (replicas.length > 1 && writersOf(replicas).some((writer) => !writers.includes(writer)))
      return await takeSnapshots(replicas, id, freeze);
    const taken = new Map<string, string>();
    for (const [index, replica] of replicas.entries())
      taken.set(replica.name, await accept(replica, id, origins[index]));
    return Object.fromEntries(taken);
  } finally {
    for (const replica of replicas) await replica.sweep();
  }
}

/**
 * Takes a snapshot of the only volume that has changed. If the others are still unchanged afterwards, their snapshots show the same
 * instant, so no container has to be frozen. Otherwise returns undefined.
 */
async function takeOne(
  changed: Replica,
  replicas: readonly Replica[],
  id: string,
): Promise<Record<string, string> | undefined> {
  const others = replicas.filter((replica) => replica !== changed);
  await changed.prepare(id);
  const origin = requirePooled(changed);
  try {
    await changed.pool.snapshot(changed.directory, changed.pathOf(id));
    // Sync again, because a snapshot flushes only its own subvolume, and `twins` does not see writes that are still in memory.
    await changed.pool.sync();
    const unchanged = twinsOf(others);
    if (unchanged.size < others.length) return undefined;
    return Object.fromEntries([...unchanged, [changed.name, await accept(changed, id, origin)]]);
  } finally {
    await changed.sweep();
  }
}

/** The newest snapshot with the content of each volume that has one, by the volume's name. */
function twinsOf(replicas: readonly Replica[]): Map<string, string> {
  return new Map(
    replicas.flatMap((replica) =>
      replica
        .twins()
        .slice(-1)
        .map((twin) => [replica.name, twin] as const),
    ),
  );
}

function writersOf(replicas: readonly Replica[]): string[] {
  return [...new Set(replicas.flatMap((replica) => replica.runningContainers()))];
}

async function accept(replica: Replica, id: string, uuid: string | undefined): Promise<string> {
  const changeId = replica.pool.inspect(replica.pathOf(id))?.changeId;
  if (changeId === undefined || uuid !== requirePooled(replica))
    throw replica.refusal('was replaced during its snapshot');
  const twin = replica.twins(changeId).at(-1);
  if (twin === undefined) await replica.add({ id, twin: { uuid, changeId } });
  return twin ?? id;
}

/** Returns the UUID of the volume's writable subvolume, and throws if the volume is not in the pool. */
function requirePooled(replica: Replica): string {
  const { subvolume, volumes, name } = replica;
  if (subvolume !== undefined) return subvolume.uuid;
  if (volumes.find(name) === undefined) throw replica.refusal('does not exist on this node');
  throw replica.refusal(volumes.isUnmounted(name) ? 'is in a pool that is not mounted' : 'is not in the pool');
}

export async function seal(replica: Replica, id: string): Promise<void> {
  requirePooled(replica);
  replica.requireUnused();
  if (replica.subvolume?.hasChildren) throw replica.refusal('contains a btrfs subvolume, whose files no snapshot has');
  await replica.pool.sync();
  if (!replica.twins().includes(id)) throw replica.refusal(`has changed since snapshot ${id}`);
}

/** Sends a snapshot, incrementally if the step has a parent. Returns the number of bytes sent. */
export async function send(replica: Replica, step: TransferStep, { write, signal }: ByteStreams): Promise<number> {
  const parent = step.parent === undefined ? undefined : replica.requireSnapshot(step.parent);
  let bytes = 0;
  const count = async (data: Buffer): Promise<void> => {
    bytes += data.length;
    await write?.(data);
  };
  await replica.pool.send(replica.requireSnapshot(step.snapshot), parent, { write: count, signal });
  return bytes;
}

export async function receive(replica: Replica, step: TransferStep, streams: ByteStreams, clock: Clock): Promise<void> {
  const { pool, volumes, snapshotDirectory } = replica;
  const { snapshot: id, parent } = step;
  if (replica.has(id))
    return streams.input && finished(streams.input.resume(), { signal: streams.signal, writable: false });
  await replica.sweep();
  await pool.reserve(0);
  if (parent !== undefined) replica.requireSnapshot(parent);
  await replica.prepare(id);
  try {
    const guard = volumes.room.guard(snapshotDirectory);
    await guard.watch(streams, clock, (guarded) => receiveStream(replica, step, guarded));
    // Sync before recording the snapshot, because btrfs marks it as received before its data is on disk.
    await pool.sync();
    await replica.add({ id });
  } finally {
    await replica.sweep();
    // A refused snapshot may have filled the pool. Ignore a failure, which would hide the refusal and only delays the free space.
    await pool.reclaim(streams.signal).catch(() => undefined);
  }
}

/** Receives a whole snapshot into the replica's directory, or throws. It is neither synced nor recorded. */
export async function receiveStream(
  replica: Replica,
  { snapshot: id, parent }: Pick<TransferStep, 'snapshot' | 'parent'>,
  streams: ByteStreams,
): Promise<void> {
  const { pool, snapshotDirectory } = replica;
  const isOwn = parent !== undefined && pool.inspect(replica.pathOf(parent))?.isReceived === false;
  try {
    if (isOwn) await receiveLocally(pool, replica.pathOf(parent), scratchOf(replica, id), streams.signal);
    await pool.receive(snapshotDirectory, streams);
  } finally {
    if (isOwn) await pool.remove(scratchOf(replica, id));
  }
  // Check the received flag, because a truncated stream leaves a writable subvolume that looks complete.
  if (pool.inspect(replica.pathOf(id))?.isReceived !== true)
    throw replica.refusal(`did not receive all of snapshot ${id}`);
}

/** The directory that `receiveStream` may need beside a snapshot. */
export function scratchOf(replica: Replica, id: string): string {
  return `${replica.pathOf(id)}.parent`;
}

/**
 * Makes a received copy of one of this node's own snapshots, from an empty difference. A stream that goes back to earlier data clones blocks
 * from its parent, and btrfs-progs 6.2 looks for the source of a clone only among received subvolumes.
 */
async function receiveLocally(pool: Pool, path: string, directory: string, signal: AbortSignal): Promise<void> {
  await pool.makeDirectory(directory, 0o700);
  await connect(
    (streams) => pool.send(path, path, streams),
    (streams) => pool.receive(directory, streams),
    signal,
  );
}
