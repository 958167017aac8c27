/** Keeps copies of volumes and directories for a deploy's checkpoint, while their containers keep running. */
import { dirname } from 'node:path';
import { lackOfSpace, noUsage, type DiskUsage } from '../../proto/base/free-space.ts';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import {
  cheapCheckpoint,
  requireCheckpointAdvice,
  type CheckpointCopy,
  type CheckpointReply,
  type CheckpointStep,
} from '../../proto/model/data/checkpoint-steps.ts';
import { isBindSource } from '../../proto/model/index.ts';
import { toAppError } from '../../proto/rpc/error.ts';
import { withData } from '../volume/index.ts';
import { margins, minimumOf } from '../worker/disk/space.ts';
import { capture, groupByWriters, type CaptureParts } from './capture.ts';
import { originOf, stageVolume } from './stage-copy.ts';

type CopyStep = Exclude<CheckpointStep, { type: 'discard' }>;

/** What the copies of a group need outside the pool, or why they cannot be made. */
type Cost = DiskUsage | { readonly obstacle: string };

const advice = 'set the label tallship.copies on the volume, or tallship.checkpoint=always on the service';

/** Runs this node's steps of a checkpoint. No step changes a volume or a directory. */
export class CheckpointSteps {
  readonly #parts: CaptureParts;
  /** Serializes the attempts for one checkpoint, because the leader that sent an earlier one may have died without cancelling it. */
  readonly #lock = new KeyedLock();

  constructor(parts: CaptureParts) {
    this.#parts = parts;
  }

  async run(step: CheckpointStep, signal: AbortSignal): Promise<CheckpointReply> {
    const { checkpoints } = this.#parts.volumes;
    if (step.type === 'discard') {
      for (const name of step.names) await checkpoints.remove(name);
      return {};
    }
    if (step.type === 'check') return { obstacles: await this.#obstacles(step, signal) };
    const startedAtMs = this.#parts.clock.now();
    return this.#lock.run(step.copies[0]?.name ?? '', async () => {
      for (const { name } of step.copies) await checkpoints.remove(name);
      const obstacles = await this.#obstacles(step, signal);
      const copies = step.copies.filter(({ name }) => obstacles[name] === undefined);
      if (copies.length === 0) return { obstacles };
      const capturedAtMs = await this.#keep({ ...step, copies }, signal);
      return { obstacles, capturedAfterMs: Math.max(0, Math.floor(capturedAtMs - startedAtMs)) };
    });
  }

  /** Captures all the sources at one instant, which it returns, and keeps either all of the copies or none. */
  async #keep({ copies, freezeTimeoutMs }: CopyStep, signal: AbortSignal): Promise<number> {
    const { volumes } = this.#parts;
    const stagingOf = ({ name }: CheckpointCopy): string => volumes.stagingOf(`checkpoint ${name}`);
    const options = { sources: copies.map(({ source }) => source), freezeTimeoutMs, advice, mayRepeat: true, signal };
    try {
      const capturedAtMs = await capture(this.#parts, options, async (captured) => {
        for (const [at, copy] of copies.entries()) {
          await volumes.discard(stagingOf(copy));
          await stageVolume(this.#parts, originOf(this.#parts, captured, at), stagingOf(copy), signal);
        }
        return captured.capturedAtMs;
      });
      signal.throwIfAborted();
      for (const copy of copies) await volumes.checkpoints.add(copy.name, stagingOf(copy));
      return capturedAtMs;
    } finally {
      for (const copy of copies) await volumes.discard(stagingOf(copy));
    }
  }

  /**
   * Decides which copies are left out. The data that one container writes to is copied or left out together, and the smallest groups come
   * first, so that a large media directory does not cost a database its checkpoint.
   */
  async #obstacles({ copies, isRequired }: CopyStep, signal: AbortSignal): Promise<Record<string, string>> {
    const groups = await Promise.all(
      groupByWriters(this.#parts, copies, (copy) => copy).map(async (group) => ({
        group,
        cost: await this.#costOf(group, isRequired, signal),
      })),
    );
    const bytesOf = ({ cost }: (typeof groups)[number]): number => ('bytes' in cost ? cost.bytes : 0);
    const obstacles: Record<string, string> = {};
    let total = noUsage;
    for (const { group, cost } of groups.toSorted((a, b) => bytesOf(a) - bytesOf(b))) {
      const sum = 'bytes' in cost ? { bytes: total.bytes + cost.bytes, inodes: total.inodes + cost.inodes } : total;
      const obstacle = 'obstacle' in cost ? cost.obstacle : this.#lack(cost, sum, isRequired);
      if (obstacle === undefined) total = sum;
      else for (const { name } of group) obstacles[name] = obstacle;
    }
    return obstacles;
  }

  async #costOf(group: readonly CheckpointCopy[], isRequired: boolean, cancelled: AbortSignal): Promise<Cost> {
    const { volumes, clock } = this.#parts;
    const late = new AbortController();
    const cancel = isRequired ? undefined : clock.after(cheapCheckpoint.measureMs, () => late.abort());
    const signal = AbortSignal.any([cancelled, late.signal]);
    const cost = { ...noUsage };
    try {
      for (const { source } of group) {
        if (!isBindSource(source) && volumes.isPooled(source)) {
          if (volumes.pool?.isFull === true) return { obstacle: 'the pool of replicated volumes is almost full' };
          continue;
        }
        if (!isBindSource(source)) volumes.inspect(source);
        const { bytes, inodes } = await withData(volumes, source, 'content', ({ path }) =>
          volumes.driver.measure(path, { signal }),
        );
        cost.bytes += bytes;
        cost.inodes += inodes;
      }
      return cost;
    } catch (error) {
      cancelled.throwIfAborted();
      const slow = `it has too many files to count quickly; ${requireCheckpointAdvice}`;
      return { obstacle: late.signal.aborted ? slow : toAppError(error).message };
    } finally {
      cancel?.();
    }
  }

  /** Why a group that costs `own` is left out, if all the copies of the step would then need `total`. */
  #lack(own: DiskUsage, total: DiskUsage, isRequired: boolean): string | undefined {
    const { volumes, disk } = this.#parts;
    if (own.bytes + own.inodes === 0) return undefined;
    const space = volumes.driver.spaceOf(dirname(volumes.stagingOf('')));
    const { bytes, inodes } = space === undefined ? noUsage : minimumOf(space, disk?.minFree);
    // Leave the space below which the node deletes its checkpoints again.
    const floor = { bytes: bytes * margins.collection, inodes: inodes * margins.collection };
    const lack = space && lackOfSpace(space, total, floor);
    if (lack !== undefined) return `the disk has too little space: ${lack}`;
    if (isRequired) return undefined;
    if (total.bytes > cheapCheckpoint.bytes)
      return `it would copy more than ${cheapCheckpoint.bytes / 1e9}GB; ${requireCheckpointAdvice}`;
    if (total.inodes > cheapCheckpoint.files)
      return `it would copy more than ${cheapCheckpoint.files} files; ${requireCheckpointAdvice}`;
    const isFilled =
      space !== undefined &&
      space.bavail * space.bsize - total.bytes < space.blocks * space.bsize * (1 - cheapCheckpoint.usedShare);
    return isFilled
      ? `the disk would be more than ${cheapCheckpoint.usedShare * 100}% full; ${requireCheckpointAdvice}`
      : undefined;
  }
}
