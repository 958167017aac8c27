/** Deletes checkpoints for a user. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { Checkpoint } from '../../../proto/gen/tallship/v1/Checkpoint.ts';
import type { DeleteCheckpointsRequest } from '../../../proto/gen/tallship/v1/DeleteCheckpointsRequest.ts';
import type { DeletedCheckpoints } from '../../../proto/gen/tallship/v1/DeletedCheckpoints.ts';
import { leftoverIdOf } from '../../../proto/model/data/set-aside.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { copyEndings, hasCopies, updateCheckpoints, withoutCopies } from '../../deployments/data/checkpoints.ts';
import { dataOfRevision, withWhatIsLeft, type RevisionData } from '../../deployments/data/revision-data.ts';
import { previewTransaction, type Transaction, type View } from '../../store/index.ts';
import { checkpointsOf, copiesOfCheckpoint, describeCopy } from '../../volumes/kept/index.ts';

export function deleteCheckpoints(tx: Transaction, request: DeleteCheckpointsRequest): DeletedCheckpoints {
  const { view } = tx;
  const { stack, revisions, dryRun } = request;
  const ids = new Set(revisions.flatMap((revision) => recordsFor(view, stack, revision)).map(({ id }) => id));
  const isMeant = (one: Checkpoint): boolean => (revisions.length === 0 ? hasCopies(one) : ids.has(one.id));
  const records = checkpointsOf(view, stack).filter(isMeant);
  const copies = records.flatMap((record) => copiesOfCheckpoint(view, stack, record));
  const read = view
    .lookup('DEPLOYMENT', 'running')
    .flatMap(({ steps }) => steps.flatMap(({ dataChange }) => dataChange?.items ?? []));
  if (copies.some(({ location }) => read.some(({ from }) => from === location)))
    throw new AppError('conflict', `a rollback is restoring the checkpoint; see ${command('operation', 'ls')}`);
  const remove = (own: Transaction): void =>
    updateCheckpoints(own, stack, (all) =>
      all.map((one) => (isMeant(one) ? withoutCopies(one, copyEndings.deleted) : one)),
    );
  if (!dryRun) remove(tx);
  const after = previewTransaction(view, remove);
  const countOf = (state: View, revision: number): number => dataFor(state, stack, revision)?.saved.length ?? 0;
  return {
    revisions: [...new Set(records.map(({ revision }) => revision))],
    subjects: [...new Set(copies.map(({ of: data }) => describeCopy({ data })))],
    affectedRevisions: view
      .lookup('REVISION', 'stack', stack)
      .flatMap(({ summary: { revision } }) => (countOf(after, revision) < countOf(view, revision) ? revision : [])),
  };
}

function dataFor(view: View, stack: string, number: number): RevisionData | undefined {
  const revision = view.get('REVISION', `${stack}/${number}`);
  const data = revision && dataOfRevision(view, withWhatIsLeft(view, revision));
  return data !== undefined && 'saved' in data ? data : undefined;
}

/** The records with a revision's copies. A revision after which the data stayed as it was has those of a later one. */
function recordsFor(view: View, stack: string, revision: number): Checkpoint[] {
  const data = dataFor(view, stack, revision);
  const first = data?.saved.find(({ record }) => record.revision === data.revision);
  const own = checkpointsOf(view, stack).filter(
    (one) => [revision, first?.record.revision].includes(one.revision) && hasCopies(one),
  );
  if (own.length > 0) return own;
  const subject = `revision ${revision} of stack ${stack}`;
  if (first === undefined)
    throw new AppError('notFound', `${subject} has no checkpoint; see ${command('stack', 'history', stack)}`);
  const removal = command('volume', 'rm', '--leftover', leftoverIdOf(first.copy.operation.id));
  throw new AppError(
    'failedPrecondition',
    `the checkpoint of ${subject} is a leftover, which may have the only copy of some writes; delete it with ${removal}`,
  );
}
