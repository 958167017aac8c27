/** Keeps copies of volumes and directories for a deploy's checkpoint, while their containers keep running. */
import { untilAborted } from '../../proto/base/index.ts';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import {
  cheapCheckpoint,
  type CheckpointCopy,
  type CheckpointReply,
  type CheckpointStep,
} from '../../proto/model/data/checkpoint-steps.ts';
import { toAppError } from '../../proto/rpc/error.ts';
import { capture, type CaptureParts } from './capture.ts';
import {
  admit,
  evictForAdmitted,
  tooCostly,
  type CopyStep,
  type Group,
  type Obstacle,
} from './checkpoint-admission.ts';
import { originOf, stageVolume } from './stage-copy.ts';

const advice = 'set the label tallship.copies on the volume, or tallship.checkpoint=always on the service';

/** The shares of the leader's time limit at which the attempt to copy all groups at one instant ends, and at which the node answers. */
const timeShares = { together: 0.7, all: 0.95 } as const;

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
    if (step.type === 'unguard') {
      checkpoints.unguard(step.names);
      return {};
    }
    const holder = `checkpoint step ${(this.#attempts += 1)}`;
    checkpoints.hold(holder, step.spared ?? []);
    try {
      if (step.type === 'check') return replyOf((await admit(this.#parts, step, signal)).obstacles);
      return await this.#take(step, holder, signal);
    } finally {
      checkpoints.release(holder);
    }
  }

  #take(step: CopyStep, holder: string, signal: AbortSignal): Promise<CheckpointReply> {
    const { checkpoints } = this.#parts.volumes;
    const startedAtMs = this.#parts.clock.now();
    const names = step.copies.map(({ name }) => name);
    return this.#lock.run(names[0] ?? '', async () => {
      for (const name of names) await checkpoints.remove(name);
      const { admitted, obstacles } = await admit(this.#parts, step, signal);
      // Hold the checkpoint, so that none of its copies evicts another.
      checkpoints.hold(holder, names);
      const { capturedAtMs, failures } = await this.#keepAll(admitted, startedAtMs, signal);
      if (capturedAtMs !== undefined && step.spared?.length) await evictForAdmitted(this.#parts);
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
}
