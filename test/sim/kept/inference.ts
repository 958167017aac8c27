/** Compares the answers that come from the records of kept data with those that `manager/volumes/legacy` infers without them. */
import assert from 'node:assert/strict';
import { listVolumeCopies } from '../../../manager/api/data/leftovers.ts';
import { historyOf } from '../../../manager/api/stacks/stack-history.ts';
import { previewTransaction, type View } from '../../../manager/store/index.ts';
import { checkpointsOf, stacksWithCheckpoints } from '../../../manager/volumes/kept/index.ts';
import type { Checkpoint } from '../../../proto/gen/tallship/v1/Checkpoint.ts';
import type { Leftover } from '../../../proto/gen/tallship/v1/Leftover.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import type { Tally } from '../tally.ts';
import { Violation } from '../violation.ts';

/** The state as a cluster before format version 6 would have stored it. */
export function withoutRecords(view: View): View {
  return previewTransaction(view, (tx) => {
    for (const { id } of view.list('KEPT_COPY')) tx.remove('KEPT_COPY', id);
    for (const { id } of view.list('CHECKPOINT')) tx.remove('CHECKPOINT', id);
    for (const id of stacksWithCheckpoints(view)) {
      const history = view.lookup('REVISION', 'stack', id);
      const isInferred = showsLineage(history);
      for (const { lineage: _, ...revision } of isInferred ? history : []) tx.update('REVISION', revision);
      const checkpoints = checkpointsOf(view, id).map((one) => withoutIds(one, isInferred));
      tx.put('STACK', { ...view.get('STACK', id), id, checkpoints });
    }
  });
}

/** The inference reads today's mounts and the revisions that remain, so it knows less after a mount has changed or a revision is gone. */
function showsLineage(history: readonly Revision[]): boolean {
  const sourcesOf = ({ services }: Revision): string =>
    services.flatMap(({ task }) => task.container.mounts.map(({ source }) => source)).join();
  const first = history[0]?.summary.revision ?? 0;
  return (
    new Set(history.map(sourcesOf)).size === 1 && history.every(({ summary }, at) => summary.revision === first + at)
  );
}

function withoutIds(checkpoint: Checkpoint, dropsLineage: boolean): Checkpoint {
  const { operationId: _, ...record } = checkpoint;
  const items = record.items.map((item) => {
    const { copyId: _id, restoredAtMs: _restored, firstRevision, ...rest } = item;
    return dropsLineage || firstRevision === undefined ? rest : { ...rest, firstRevision };
  });
  return { ...record, items };
}

/** Throws unless both give the same history and the same copies. The inference may only know less about a leftover. */
export function checkInference(view: View, stacks: readonly string[], tally: Tally): void {
  const bare = withoutRecords(view);
  for (const stack of stacks) {
    const history = historyOf(view, stack);
    requireSame(withoutTimes(history), withoutTimes(historyOf(bare, stack)));
    tally.add('checkpoints compared with the inference', history.revisions.filter((one) => one.checkpoint).length);
  }
  const [recorded, inferred] = [listVolumeCopies(view), listVolumeCopies(bare)];
  requireSame(recorded.map(essenceOf), inferred.map(essenceOf));
  for (const [at, { leftover }] of recorded.entries()) {
    const guess = inferred[at]?.leftover;
    if (leftover === undefined || guess === undefined) continue;
    if (guess.operation !== undefined) requireSame(originOf(leftover, guess), originOf(guess, guess));
    tally.add(`leftovers whose operation the inference ${guess.operation ? 'knows too' : 'does not know'}`);
  }
}

/** Only a record knows that data was unmounted before it was set aside. The checkpoints' own rules compare its time with the disks. */
function withoutTimes(history: object): unknown {
  return JSON.parse(JSON.stringify(history, (key, value: unknown) => (key === 'takenAtMs' ? undefined : value)));
}

/** Leaves out what depends on the origin, and the standbys' ages, which come from the real clock. */
function essenceOf(copy: VolumeCopy): object {
  return { ...copy, leftover: copy.leftover?.kind, protection: undefined };
}

/**
 * Leaves out the time, which the inference takes from a name or from another copy, and what `guess` has forgotten: a rollback's target, or
 * the service and path of an anonymous volume.
 */
function originOf({ origin, warnings, operation }: Leftover, guess: Leftover): object {
  const { description = '', subject } = { ...operation };
  const knowsTarget = /\d/.test(guess.operation?.description ?? '');
  const knowsSubject = guess.operation?.subject.startsWith('anonymous') === false;
  return {
    warnings,
    description: knowsTarget ? description : description.replace(/ to revision .*/, ''),
    ...(knowsSubject && { origin, subject }),
  };
}

function requireSame(recorded: unknown, inferred: unknown): void {
  try {
    assert.deepEqual(recorded, inferred);
  } catch (error) {
    throw new Violation('the records and the inference agree', String(error));
  }
}
