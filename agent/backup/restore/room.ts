/** Checks that live data will fit into its staging area, before its writers are stopped for the copy. */
import { noUsage, type DiskUsage } from '../../../proto/base/free-space.ts';
import type { ItemReference } from '../../../proto/model/backups/restore.ts';
import { isBindSource } from '../../../proto/model/index.ts';
import { SpaceGuard, withData } from '../../volume/index.ts';
import { minimumOf } from '../../worker/disk/space.ts';
import type { CaptureParts } from '../capture.ts';
import { openSubpath } from './local-copy.ts';
import { keyOf, type Place } from './place.ts';

interface Claim extends DiskUsage {
  readonly restoreId: string;
  readonly device: number | undefined;
}

export class StagingRoom {
  readonly #parts: CaptureParts;
  /** What the items that are not copied yet will need, because the items of one restore must fit together. */
  readonly #claims = new Map<string, Claim>();

  constructor(parts: CaptureParts) {
    this.#parts = parts;
  }

  /** Throws unless the item fits into its cleared place. */
  async claim(reference: ItemReference, place: Place, signal: AbortSignal): Promise<void> {
    const { volumes, disk } = this.#parts;
    const { from, fromSubpath = '' } = reference.item;
    this.release(reference);
    const isSnapshot = place.entry !== undefined && fromSubpath === '' && !isBindSource(from) && volumes.isPooled(from);
    if (isSnapshot) return volumes.pool?.reserve(0);
    const space = volumes.driver.spaceOf(place.staging);
    if (space === undefined) return;
    const own = { ...(await this.#needOf(reference, signal)), restoreId: reference.id, device: space.device };
    const total = [...this.#claims.values(), own]
      .filter(({ restoreId, device }) => restoreId === own.restoreId && device === own.device)
      .reduce((sum, { bytes, inodes }) => ({ bytes: sum.bytes + bytes, inodes: sum.inodes + inodes }), noUsage);
    new SpaceGuard(volumes.driver, place.staging, minimumOf(space, disk?.minFree)).require(total);
    this.#claims.set(keyOf(reference), own);
  }

  release(reference: ItemReference): void {
    this.#claims.delete(keyOf(reference));
  }

  async #needOf(reference: ItemReference, signal: AbortSignal): Promise<DiskUsage> {
    const { volumes } = this.#parts;
    const { origin, from, fromSubpath = '' } = reference.item;
    const { bytes, inodes } = await withData(volumes, from, 'content', async ({ path }) => {
      using part = fromSubpath === '' ? undefined : openSubpath(this.#parts, reference, path);
      return await volumes.driver.measure(part?.path ?? path, { signal });
    });
    // An upgrade has a copy of the old files beside the new database, which is taken to be as large.
    const copies = origin === 'ORIGIN_UPGRADE' ? 2 : 1;
    return { bytes: copies * bytes, inodes: copies * inodes };
  }
}
