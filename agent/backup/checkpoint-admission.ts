/** Decides which copies of a checkpoint a node makes. It changes nothing, so a deploy's plan gets the same answer as the deploy. */
import { dirname } from 'node:path';
import {
  lackOfSpace,
  noUsage,
  sumOfUsage,
  withFreed,
  type DiskUsage,
  type Space,
} from '../../proto/base/free-space.ts';
import {
  cheapCheckpoint,
  requireCheckpointAdvice,
  type CheckpointCopy,
  type CheckpointStep,
} from '../../proto/model/data/checkpoint-steps.ts';
import { isBindSource } from '../../proto/model/index.ts';
import { toAppError } from '../../proto/rpc/error.ts';
import { isSameFileSystem, withData, type FileSystem } from '../volume/index.ts';
import { margins, minimumOf } from '../worker/disk/space.ts';
import { groupByWriters, type CaptureParts } from './capture.ts';
import { isStagedAsSnapshot, spaceToCopy } from './restore/local-copy.ts';

export type CopyStep = Exclude<CheckpointStep, { type: 'discard' | 'unguard' }>;

/** Copies that are made at one instant or not at all, because one container writes to their sources. */
export interface Group {
  readonly copies: readonly CheckpointCopy[];
  readonly isRequired: boolean;
  readonly freezeTimeoutMs: number;
}

export interface Obstacle {
  readonly reason: string;
  /** Whether the group would be copied if it were required. */
  readonly isTooCostly?: boolean;
}

/** What the copy of a source takes in the volume store. A restore stages as much again on the file system of the source. */
interface Cost extends DiskUsage {
  readonly path: string;
  readonly fileSystem: FileSystem | undefined;
}

/** The file system of the volume store, and the space on it that counts as free. */
interface Disk {
  readonly store: FileSystem | undefined;
  readonly space: Space | undefined;
  readonly minFree: string | undefined;
  /** What the deploy needs there after the checkpoint. */
  readonly staged: DiskUsage;
}

export function tooCostly(reason: string): Obstacle {
  return { reason: `${reason}; ${requireCheckpointAdvice}`, isTooCostly: true };
}

/**
 * Returns the groups to copy, in order, and why the others are left out. The required ones come first and then the smallest, so that a
 * large media directory does not cost a database its checkpoint.
 */
export async function admit(
  parts: CaptureParts,
  step: CopyStep,
  signal: AbortSignal,
): Promise<{ admitted: Group[]; obstacles: Map<Group, Obstacle> }> {
  const obstacles = new Map<Group, Obstacle>();
  const measured: { group: Group; costs: Cost[] }[] = [];
  const [staged, outcomes] = await Promise.all([
    spaceToStage(parts, step, signal),
    Promise.all(groupsOf(parts, step).map(async (group) => ({ group, costs: await costsOf(parts, group, signal) }))),
  ]);
  for (const { group, costs } of outcomes)
    if ('reason' in costs) obstacles.set(group, costs);
    else measured.push({ group, costs });
  measured.sort(
    (a, b) =>
      Number(b.group.isRequired) - Number(a.group.isRequired) || sumOfUsage(a.costs).bytes - sumOfUsage(b.costs).bytes,
  );
  let taken: typeof measured = [];
  for (const next of measured) {
    const all = [...taken, next];
    const obstacle =
      (await lackOfRoom(
        parts,
        next.costs,
        all.flatMap(({ costs }) => costs),
        staged,
      )) ?? excessOf(sumOfUsage(all.flatMap(({ group, costs }) => (group.isRequired ? [] : costs))));
    if (obstacle === undefined) taken = all;
    else obstacles.set(next.group, obstacle);
  }
  return { admitted: taken.map(({ group }) => group), obstacles };
}

function groupsOf(parts: CaptureParts, step: CopyStep): Group[] {
  const written = step.copies.filter(({ isUnchanged }) => !isUnchanged);
  const unchanged = step.copies.filter(({ isUnchanged }) => isUnchanged);
  return [...groupByWriters(parts, written, (copy) => copy), ...unchanged.map((copy) => [copy])].map((copies) => {
    const required = copies.filter((copy) => copy.isRequired ?? step.isRequired);
    const limitOf = (copy: CheckpointCopy): number => copy.freezeTimeoutMs ?? step.freezeTimeoutMs;
    const isRequired = required.length > 0;
    const freezeTimeoutMs = isRequired ? Math.max(...required.map(limitOf)) : Math.min(...copies.map(limitOf));
    return { copies, isRequired, freezeTimeoutMs };
  });
}

/** What the deploy's upgrades and copies take on the file system of the volume store. */
async function spaceToStage(parts: CaptureParts, { staged = [] }: CopyStep, signal: AbortSignal): Promise<DiskUsage> {
  const { volumes } = parts;
  const store = volumes.driver.spaceOf(storeOf(parts));
  const own = staged.filter((item) =>
    isBindSource(item.data.source)
      ? isSameFileSystem(volumes.driver.spaceOf(item.data.source), store)
      : !isStagedAsSnapshot(parts, item),
  );
  // Ignore data that cannot be measured, because the restore reports that before any service stops.
  const sizes = own.map((item) => spaceToCopy(parts, { item }, signal).catch(() => noUsage));
  return sumOfUsage(await Promise.all(sizes));
}

function storeOf({ volumes }: CaptureParts): string {
  return dirname(volumes.stagingOf(''));
}

/** The space below which a node evicts its checkpoints. */
function floorOf(space: Space, minFree: string | undefined): DiskUsage {
  const { bytes, inodes } = minimumOf(space, minFree);
  return { bytes: bytes * margins.collection, inodes: inodes * margins.collection };
}

/** Evicts what the new copies have taken the place of, before the disk monitor would choose the oldest checkpoint instead. */
export async function evictForAdmitted(parts: CaptureParts): Promise<void> {
  const { volumes, disk } = parts;
  const root = storeOf(parts);
  const space = volumes.driver.spaceOf(root);
  if (space === undefined) return;
  const fits = ([freed = noUsage]: readonly DiskUsage[]): boolean => {
    const now = volumes.driver.spaceOf(root) ?? space;
    return lackOfSpace(withFreed(now, freed), noUsage, floorOf(space, disk?.minFree)) === undefined;
  };
  await volumes.room.make({ paths: [root], fits, sparesGuarded: true });
}

async function costsOf(
  { volumes, clock }: CaptureParts,
  { copies, isRequired }: Group,
  cancelled: AbortSignal,
): Promise<Cost[] | Obstacle> {
  const { driver, pool } = volumes;
  const late = new AbortController();
  const cancel = isRequired ? undefined : clock.after(cheapCheckpoint.measureMs, () => late.abort());
  const signal = AbortSignal.any([cancelled, late.signal]);
  const costs: Cost[] = [];
  try {
    for (const { source } of copies) {
      if (!isBindSource(source) && pool !== undefined && volumes.isPooled(source)) {
        if (pool.isFull) return { reason: 'the pool of replicated volumes is almost full' };
        costs.push({ bytes: 0, inodes: 0, path: pool.snapshotRoot, fileSystem: driver.spaceOf(pool.snapshotRoot) });
        continue;
      }
      if (!isBindSource(source)) volumes.inspect(source);
      await withData(volumes, source, 'content', async ({ path, hostPath }) => {
        const { bytes, inodes } = await driver.measure(path, { signal });
        costs.push({ bytes, inodes, path: hostPath, fileSystem: driver.spaceOf(path) });
      });
    }
    return costs;
  } catch (error) {
    cancelled.throwIfAborted();
    if (late.signal.aborted) return tooCostly('it has too many files to count quickly');
    return { reason: toAppError(error).message };
  } finally {
    cancel?.();
  }
}

/**
 * Why the node could not keep the copies of `own` among `all`, or could not restore `all` afterwards. The space of other checkpoints counts
 * as free, because the copy and the restore evict them.
 */
async function lackOfRoom(
  parts: CaptureParts,
  own: readonly Cost[],
  all: readonly Cost[],
  staged: DiskUsage,
): Promise<Obstacle | undefined> {
  const { volumes, disk } = parts;
  const root = storeOf(parts);
  const store = volumes.driver.spaceOf(root);
  const lackIn = (space: Space | undefined): Obstacle | undefined =>
    lackOf({ store, space, minFree: disk?.minFree, staged }, own, all);
  // Measure the other checkpoints only if their space is needed.
  return lackIn(store) && lackIn(await volumes.room.spaceOf(root));
}

function lackOf(
  { store, space, minFree, staged }: Disk,
  own: readonly Cost[],
  all: readonly Cost[],
): Obstacle | undefined {
  const copied = own.filter(({ bytes, inodes }) => bytes + inodes > 0);
  if (space !== undefined && (copied.length > 0 || own.some((one) => isSameFileSystem(one.fileSystem, store)))) {
    const lack = lackOfSpace(space, sumOfUsage([...all, staged]), floorOf(space, minFree));
    if (lack !== undefined) return { reason: `the disk has too little space: ${lack}` };
  }
  // A copy takes space from the restore of every source that is on the store's file system, whichever disk its own source is on.
  for (const { path, fileSystem } of copied.length === 0 ? [] : all.filter(({ bytes, inodes }) => bytes + inodes > 0)) {
    const isStore = isSameFileSystem(fileSystem, store);
    const restored = all.filter((one) => isSameFileSystem(one.fileSystem, fileSystem));
    const free = isStore ? space : fileSystem;
    const lack =
      free && lackOfSpace(free, sumOfUsage([...restored, ...(isStore ? all : [])]), minimumOf(free, minFree));
    if (lack !== undefined)
      return { reason: `the disk${isStore ? '' : ` of ${path}`} would have too little space to restore it: ${lack}` };
  }
  return undefined;
}

/** Why the copies that no label requires cost too much. */
function excessOf({ bytes, inodes }: DiskUsage): Obstacle | undefined {
  if (bytes > cheapCheckpoint.bytes) return tooCostly(`it would copy more than ${cheapCheckpoint.bytes / 1e9}GB`);
  if (inodes > cheapCheckpoint.files) return tooCostly(`it would copy more than ${cheapCheckpoint.files} files`);
  return undefined;
}
