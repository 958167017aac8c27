/** Completes STEP_PREPARE_DATA and STEP_REPLACE_DATA in the transaction of the restore that has carried them out. */
import type { RestoreItem } from '../../../proto/gen/tallship/v1/RestoreItem.ts';
import { decode } from '../../../proto/rpc/index.ts';
import { forgetEarlierSpecs, recordReplaced } from '../data/replaced.ts';
import { remainderAfterStep } from '../remainder.ts';
import { changesOfStep, completeStep } from '../steps.ts';
import type { DeploymentDraft } from '../draft.ts';
import { performRestore } from '../rollbacks/restore.ts';
import { retain, awaitRoutes } from '../services/write.ts';

/** Completes STEP_PREPARE_DATA, and drops the line that said what it waited for. */
export function endPreparation(draft: DeploymentDraft): void {
  draft.setStatus({ progress: [] });
  draft.next();
}

/** Completes STEP_REPLACE_DATA, and writes the specs that belong to the new data. Their services stay stopped until their turn. */
export function replaceData(draft: DeploymentDraft, items: readonly RestoreItem[]): void {
  const { steps, status, pausedIds } = draft.deployment;
  const [step, next] = steps;
  const remainder = remainderAfterStep(draft.tx.view, draft.deployment);
  draft.report(recordReplaced(draft.tx, draft.deployment, items));
  draft.set({ hasReplacedData: true });
  draft.next();
  if (next?.action === 'STEP_RESTORE') {
    performRestore(draft, next);
    draft.next();
    return forgetEarlierSpecs(draft.tx, pausedIds);
  }
  const services = steps
    .flatMap((one) => (one.action === 'STEP_APPLY' ? one.services : []))
    .filter(({ name }) => step?.dataChange?.services.includes(name));
  const changes = changesOfStep(draft.tx.view, status.stack, completeStep({ action: 'STEP_APPLY', services }));
  const written = draft.writer.change(draft.tx, changes, remainder);
  retain(draft, written);
  awaitRoutes(draft, written);
  const ids = services.flatMap(({ name }) => draft.tx.view.byName('SERVICE', name)?.id ?? []);
  forgetEarlierSpecs(draft.tx, ids);
  // End a failed update of the same spec, which would otherwise start the earlier version's tasks again.
  for (const id of ids)
    draft.tx.patch('SERVICE', id, { specVersion: 0, update: decode('UpdateStatus', Buffer.alloc(0)) });
  draft.expect(ids.flatMap((id) => draft.tx.get('SERVICE', id) ?? []));
}
