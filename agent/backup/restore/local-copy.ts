/** Stages the data of a restore that reads no backup: from a checkpoint, or from a volume or directory of this node. */
import { dirname, join } from 'node:path';
import type { DiskUsage } from '../../../proto/base/free-space.ts';
import { defaultFreezeTimeoutMs } from '../../../proto/model/backups/backup-labels.ts';
import { isCloned, type ItemReference } from '../../../proto/model/backups/restore.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { describeSource, isBindSource } from '../../../proto/model/index.ts';
import { LeadsOutError, withData, type OpenData, type StorageDriver } from '../../volume/index.ts';
import { capture, type CaptureParts } from '../capture.ts';
import { originOf, stageCopy, stageVolume, type Origin } from '../stage-copy.ts';
import { keyOf, refusal, type Place } from './place.ts';

const restoreEntry = /^\.(tallship|before)-restore-/;

/**
 * Where an upgrade keeps the copy of the old data that the old version dumps, so that the original is never opened. A mount point has its
 * staging directory inside it, so its copy goes to the agent's state.
 */
export function oldDataOf(stateDirectory: string, reference: ItemReference, { staging, path }: Place): string {
  return isWithin(staging, path) ? join(stateDirectory, 'restores', `${keyOf(reference)}.old`) : join(staging, 'old');
}

/** Copies the item's origin into its cleared place, and returns the path of the copy. */
export async function copyOrigin(
  parts: CaptureParts,
  reference: ItemReference,
  place: Place,
  signal: AbortSignal,
): Promise<string> {
  const { driver, checkpoints, pool } = parts.volumes;
  const { origin, from, fromSubpath = '', data } = reference.item;
  const to = origin === 'ORIGIN_UPGRADE' ? oldDataOf(parts.stateDirectory, reference, place) : place.incoming;
  const stage = async (copy: Origin): Promise<string> => {
    if (driver.contentOf(copy.path) === 'file' && !isBindSource(data.source))
      throw refusal(reference, `cannot get the data of ${from}, which is a single file`);
    driver.create(dirname(to), 0o700);
    await (place.entry === undefined ? driver.remove(to) : parts.volumes.discard(place.entry));
    await (place.entry === undefined
      ? stageCopy(parts, copy, to, signal)
      : stageVolume(parts, copy, place.entry, signal));
    await dropRestoreEntries(driver, to);
    return to;
  };
  if (origin === 'ORIGIN_CHECKPOINT')
    return checkpoints.read(from, (path) =>
      stage({ path, isSnapshot: pool?.inspect(dirname(path)) !== undefined, isSpare: false }),
    );
  const advice = 'stop the containers that write to it';
  const options = { sources: [from], freezeTimeoutMs: defaultFreezeTimeoutMs, advice, mayRepeat: true, signal };
  // A mount point has its staging directory inside it.
  const writesToSource = from === data.source && isWithin(to, place.path);
  return capture(parts, { ...options, writesToSource }, async (captured) => {
    const whole = originOf(parts, captured, 0);
    if (fromSubpath === '') return stage(whole);
    using part = openSubpath(parts, reference, whole.path);
    return await stage({ ...whole, path: part.path, isSnapshot: false, isSpare: whole.isSpare && !part.isHeld });
  });
}

/** Drops from staged data what restores keep inside a mount point, because that is not part of the data. */
export async function dropRestoreEntries(driver: StorageDriver, path: string): Promise<void> {
  const names = driver.contentOf(path) === 'filled' ? driver.list(path).filter((name) => restoreEntry.test(name)) : [];
  if (names.length > 0) await driver.remove(...names.map((name) => join(path, name)));
}

/** Whether a volume is made from a snapshot in the pool. An upgrade's dump is loaded outside the pool, even if its volume is replicated. */
export function isStagedAsSnapshot({ volumes }: CaptureParts, item: ItemReference['item']): boolean {
  const { from, fromSubpath = '' } = item;
  return isCloned(item) && fromSubpath === '' && !isBindSource(from) && volumes.isPooled(from);
}

/** What an item that is made from live data needs in its place. */
export async function spaceToCopy(
  parts: CaptureParts,
  reference: Pick<ItemReference, 'item'>,
  signal: AbortSignal,
): Promise<DiskUsage> {
  const { origin, from, fromSubpath = '' } = reference.item;
  const { bytes, inodes } = await withData(parts.volumes, from, 'content', async ({ path }) => {
    using part = fromSubpath === '' ? undefined : openSubpath(parts, reference, path);
    return await parts.volumes.driver.measure(part?.path ?? path, { signal });
  });
  // An upgrade has a copy of the old files beside the new database, which is taken to be as large.
  const copies = origin === 'ORIGIN_UPGRADE' ? 2 : 1;
  return { bytes: copies * bytes, inodes: copies * inodes };
}

/** Opens the item's subpath in the captured data. A container may have replaced it with a link. */
function openSubpath({ volumes }: CaptureParts, reference: Pick<ItemReference, 'item'>, root: string): OpenData {
  const { from, fromSubpath = '' } = reference.item;
  try {
    return volumes.data.open(join(root, fromSubpath), 'content', root);
  } catch (error) {
    if (!(error instanceof LeadsOutError)) throw error;
    throw refusal(reference, `cannot get the data of ${fromSubpath}, which leads out of ${describeSource(from)}`);
  }
}
