/** Keeps copies of volumes and directories for a deploy's checkpoint, while their containers keep running. */
import { dirname } from 'node:path';
import { lackOfSpace, noUsage, type DiskUsage } from '../../proto/base/free-space.ts';
import { untilAborted } from '../../proto/base/index.ts';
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

/** Copies that are made at one instant or not at all, because one container writes to their sources. */
interface Group {
  readonly copies: readonly CheckpointCopy[];
  readonly isRequired: boolean;
  readonly freezeTimeoutMs: number;
}

interface Obstacle {
  readonly reason: string;
  /** Whether the group would be copied if it were required. */
  readonly isTooCostly?: boolean;
}

/** What the copies of a group need outside the pool, or why they cannot be made. */
type Cost = DiskUsage | Obstacle;

const advice = 'set the label tallship.copies on the volume, or tallship.checkpoint=always on the service';

/** The shares of the leader's time limit at which the attempt to copy all groups at one instant ends, and at which the node answers. */
const timeShares = { together: 0.7, all: 0.95 } as const;

function tooCostly(reason: string): Obstacle {
  return { reason: `${reason}; ${requireCheckpointAdvice}`, isTooCostly: true };
}

function replyOf(obstacles: ReadonlyMap<Group, Obstacle>): CheckpointReply {
  const all = [...obstacles].flatMap(([{ copies }, obstacle]) => copies.map(({ name }) => ({ name, ...obstacle })));
  return {
    obstacles: Object.fromEntries(all.map(({ name, reason }) => [name, reason])),
    tooCostly: all.filter(({ isTooCostly }) => isTooCostly).map(({ name }) => name),
  };
}

/** Runs this node's steps of a checkpoint. No step changes a volume or a directory. */
export class CheckpointSteps {
  readonly #parts: CaptureParts;
  /** Serializes the attempts for one checkpoint, because the leader that sent an earlier one may have died without cancelling it. */
  readonly #lock = new KeyedLock();
  #attempts = 0;

  constructor(parts: CaptureParts) {
    this.#parts = parts;
  }

  async run(step: CheckpointStep, signal: AbortSignal): Promise<CheckpointReply> {
    const { checkpoints } = this.#parts.volumes;
    if (step.type === 'discard') {
      for (const name of step.names) await checkpoints.remove(name);
      return {};
    }
    if (step.type === 'check') return replyOf((await this.#admit(step, signal)).obstacles);
    const startedAtMs = this.#parts.clock.now();
    return this.#lock.run(step.copies[0]?.name ?? '', async () => {
      for (const { name } of step.copies) await checkpoints.remove(name);
      const { admitted, obstacles } = await this.#admit(step, signal);
      const { capturedAtMs, failures } = await this.#keepAll(admitted, startedAtMs, signal);
      const reply = replyOf(new Map([...obstacles, ...failures]));
      if (capturedAtMs === undefined) return reply;
      return { ...reply, capturedAfterMs: Math.max(0, Math.floor(capturedAtMs - startedAtMs)) };
    });
  }

  /**
   * Copies all groups at one instant, so that an app's files match its database. If that fails, each group is copied on its own. Returns
   * the earliest instant.
   */
  async #keepAll(
    groups: readonly Group[],
    startedAtMs: number,
    signal: AbortSignal,
  ): Promise<{ capturedAtMs: number | undefined; failures: Map<Group, Obstacle> }> {
    const { clock } = this.#parts;
    const totalMs = groups.some(({ isRequired }) => isRequired) ? Infinity : cheapCheckpoint.totalMs;
    const leftMs = (share: number): number => startedAtMs + share * totalMs - clock.now();
    const failures = new Map<Group, Obstacle>();
    if (groups.length > 1) {
      const outcome = await this.#keep(groups, leftMs(timeShares.together), signal);
      if (typeof outcome === 'number') return { capturedAtMs: outcome, failures };
    }
    let capturedAtMs: number | undefined;
    for (const [at, group] of groups.entries()) {
      // Share the time that is left, so that a group that hangs leaves some to the next.
      const outcome = await this.#keep([group], leftMs(timeShares.all) / (groups.length - at), signal);
      if (typeof outcome === 'number') capturedAtMs ??= outcome;
      else failures.set(group, outcome);
    }
    return { capturedAtMs, failures };
  }

  /** Keeps either all copies of the groups or none. Returns the instant at which they were captured, or why they were not. */
  async #keep(groups: readonly Group[], limitMs: number, cancelled: AbortSignal): Promise<number | Obstacle> {
    const { volumes, clock } = this.#parts;
    const copies = groups.flatMap((group) => group.copies);
    const attempt = (this.#attempts += 1);
    const stagingOf = ({ name }: CheckpointCopy): string => volumes.stagingOf(`checkpoint ${name} ${attempt}`);
    const late = new AbortController();
    const cancel = limitMs === Infinity ? undefined : clock.after(Math.max(0, limitMs), () => late.abort());
    const signal = AbortSignal.any([cancelled, late.signal]);
    const freezeTimeoutMs = Math.min(...groups.map((group) => group.freezeTimeoutMs));
    const options = { sources: copies.map(({ source }) => source), freezeTimeoutMs, advice, mayRepeat: true, signal };
    const staged = capture(this.#parts, options, async (captured) => {
      for (const [at, copy] of copies.entries()) {
        await volumes.discard(stagingOf(copy));
        await stageVolume(this.#parts, originOf(this.#parts, captured, at), stagingOf(copy), signal);
      }
      return captured.capturedAtMs;
    });
    try {
      const capturedAtMs = await untilAborted(staged, signal);
      for (const copy of copies) await volumes.checkpoints.add(copy.name, stagingOf(copy));
      return capturedAtMs;
    } catch (error) {
      // Ignore a failure to delete, which would cost the other groups their copies. The leader deletes a copy that it has not recorded,
      // and the agent's next start deletes what is staged.
      const cleared = Promise.allSettled([staged]).then(() =>
        Promise.allSettled(copies.map((copy) => volumes.discard(stagingOf(copy)))),
      );
      await Promise.allSettled(copies.map(({ name }) => volumes.checkpoints.remove(name)));
      // The next attempt may need the space, but a capture that hangs must not delay the answer.
      await untilAborted(cleared, late.signal).catch(() => undefined);
      cancelled.throwIfAborted();
      return late.signal.aborted ? tooCostly('it takes too long to copy') : { reason: toAppError(error).message };
    } finally {
      cancel?.();
    }
  }

  #groupsOf(step: CopyStep): Group[] {
    return groupByWriters(this.#parts, step.copies, (copy) => copy).map((copies) => {
      const required = copies.filter((copy) => copy.isRequired ?? step.isRequired);
      const limitOf = (copy: CheckpointCopy): number => copy.freezeTimeoutMs ?? step.freezeTimeoutMs;
      const isRequired = required.length > 0;
      const freezeTimeoutMs = isRequired ? Math.max(...required.map(limitOf)) : Math.min(...copies.map(limitOf));
      return { copies, isRequired, freezeTimeoutMs };
    });
  }

  /**
   * Decides which groups are copied, and in which order. The required ones come first and then the smallest, so that a large media
   * directory does not cost a database its checkpoint.
   */
  async #admit(step: CopyStep, signal: AbortSignal): Promise<{ admitted: Group[]; obstacles: Map<Group, Obstacle> }> {
    const measured = await Promise.all(
      this.#groupsOf(step).map(async (group) => ({ group, cost: await this.#costOf(group, signal) })),
    );
    const bytesOf = (cost: Cost): number => ('bytes' in cost ? cost.bytes : 0);
    measured.sort(
      (a, b) => Number(b.group.isRequired) - Number(a.group.isRequired) || bytesOf(a.cost) - bytesOf(b.cost),
    );
    const admitted: Group[] = [];
    const obstacles = new Map<Group, Obstacle>();
    let [total, optional] = [noUsage, noUsage];
    for (const { group, cost } of measured) {
      const add = (sum: DiskUsage): DiskUsage =>
        'bytes' in cost ? { bytes: sum.bytes + cost.bytes, inodes: sum.inodes + cost.inodes } : sum;
      const obstacle =
        'reason' in cost ? cost : this.#lack(cost, add(total), group.isRequired ? undefined : add(optional));
      if (obstacle !== undefined) obstacles.set(group, obstacle);
      else {
        admitted.push(group);
        total = add(total);
        if (!group.isRequired) optional = add(optional);
      }
    }
    return { admitted, obstacles };
  }

  async #costOf({ copies, isRequired }: Group, cancelled: AbortSignal): Promise<Cost> {
    const { volumes, clock } = this.#parts;
    const late = new AbortController();
    const cancel = isRequired ? undefined : clock.after(cheapCheckpoint.measureMs, () => late.abort());
    const signal = AbortSignal.any([cancelled, late.signal]);
    const cost = { ...noUsage };
    try {
      for (const { source } of copies) {
        if (!isBindSource(source) && volumes.isPooled(source)) {
          if (volumes.pool?.isFull === true) return { reason: 'the pool of replicated volumes is almost full' };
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
      return late.signal.aborted
        ? tooCostly('it has too many files to count quickly')
        : { reason: toAppError(error).message };
    } finally {
      cancel?.();
    }
  }

  /** Why a group that costs `own` is left out, if all the copies of the step would then need `total`, and those that are not required `optional`. */
  #lack(own: DiskUsage, total: DiskUsage, optional: DiskUsage | undefined): Obstacle | undefined {
    const { volumes, disk } = this.#parts;
    if (own.bytes + own.inodes === 0) return undefined;
    const space = volumes.driver.spaceOf(dirname(volumes.stagingOf('')));
    const { bytes, inodes } = space === undefined ? noUsage : minimumOf(space, disk?.minFree);
    // Leave the space below which the node deletes its checkpoints again.
    const floor = { bytes: bytes * margins.collection, inodes: inodes * margins.collection };
    const lack = space && lackOfSpace(space, total, floor);
    if (lack !== undefined) return { reason: `the disk has too little space: ${lack}` };
    if (optional === undefined) return undefined;
    if (optional.bytes > cheapCheckpoint.bytes)
      return tooCostly(`it would copy more than ${cheapCheckpoint.bytes / 1e9}GB`);
    if (optional.inodes > cheapCheckpoint.files)
      return tooCostly(`it would copy more than ${cheapCheckpoint.files} files`);
    const isFilled =
      space !== undefined &&
      space.bavail * space.bsize - total.bytes < space.blocks * space.bsize * (1 - cheapCheckpoint.usedShare);
    return isFilled ? tooCostly(`the disk would be more than ${cheapCheckpoint.usedShare * 100}% full`) : undefined;
  }
}
