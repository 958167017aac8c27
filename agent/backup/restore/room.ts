/** Secures what a restore will need on this node's disk: the checkpoints that it reads, and the space for a copy of live data. */
import { sumOfUsage, type DiskUsage } from '../../../proto/base/free-space.ts';
import type { ItemReference } from '../../../proto/model/backups/restore.ts';
import { minimumOf } from '../../worker/disk/space.ts';
import type { CaptureParts } from '../capture.ts';
import { isStagedAsSnapshot, spaceToCopy } from './local-copy.ts';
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

  /** Keeps the item's checkpoint from being evicted for the restore's other items, and has `evictedLast` go after all other copies. */
  hold(reference: ItemReference): void {
    const { checkpoints } = this.#parts.volumes;
    const { item, evictedLast = [] } = reference;
    if (item.origin === 'ORIGIN_CHECKPOINT') checkpoints.hold(keyOf(reference), [item.from]);
    if (evictedLast.length > 0) checkpoints.evictLast(keyOf(reference), evictedLast);
  }

  /** Makes room for the item in its cleared place, or throws. */
  async claim(reference: ItemReference, place: Place, signal: AbortSignal): Promise<void> {
    const { volumes, disk } = this.#parts;
    this.endClaim(reference);
    if (place.entry !== undefined && isStagedAsSnapshot(this.#parts, reference.item)) return volumes.pool?.reserve(0);
    const space = volumes.driver.spaceOf(place.staging);
    if (space === undefined) return;
    const own = {
      ...(await spaceToCopy(this.#parts, reference, signal)),
      restoreId: reference.id,
      device: space.device,
    };
    const all = [...this.#claims.values(), own].filter(
      ({ restoreId, device }) => restoreId === own.restoreId && device === own.device,
    );
    await volumes.room.guard(place.staging, minimumOf(space, disk?.minFree)).secure(sumOfUsage(all));
    this.#claims.set(keyOf(reference), own);
  }

  endClaim(reference: ItemReference): void {
    this.#claims.delete(keyOf(reference));
  }

  release(reference: ItemReference): void {
    this.endClaim(reference);
    this.#parts.volumes.checkpoints.release(keyOf(reference));
  }
}
