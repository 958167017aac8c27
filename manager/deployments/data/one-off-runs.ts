/** Remembers the one-off commands that ran another image than their stack's, as a migration before its deploy does. No checkpoint precedes them. */
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import { optionsOf, type Service } from '../../../proto/model/index.ts';
import { oneOffLabel } from '../../../proto/model/services/service-options.ts';
import type { Transaction, View } from '../../store/index.ts';
import { updateStack } from '../stored/stack.ts';
import { hasOtherImage } from './affected.ts';
import type { Saved } from './revision-data.ts';

/** `changed` are the transaction's services, as it leaves them. */
export function recordOneOffRuns(tx: Transaction, changed: readonly Service[]): void {
  for (const { id, spec } of changed) {
    const [stack, service] = [spec.labels[oneOffLabel], optionsOf(spec).oneOffService];
    if (stack === undefined || service === undefined || tx.view.get('SERVICE', id) !== undefined) continue;
    const numbers = tx.view.lookup('REVISION', 'stack', stack).map(({ summary }) => summary.revision);
    const revision = numbers.at(-1);
    const isOther = tx.view.lookup('SERVICE', 'stack', stack).every((one) => hasOtherImage(one.spec, spec));
    if (revision === undefined || !isOther) continue;
    updateStack(tx, stack, ({ oneOffRuns }) => {
      const kept = oneOffRuns.filter((one) => one.revision >= (numbers[0] ?? 0));
      const isFirst = kept.every((one) => one.revision !== revision || one.service !== service);
      return { oneOffRuns: isFirst ? [...kept, { revision, service, atMs: Math.floor(tx.nowMs) }] : kept };
    });
  }
}

export function hasOneOffRunSince(view: View, stack: string, since: number): boolean {
  return view.get('STACK', stack)?.oneOffRuns.some(({ revision }) => revision >= since) === true;
}

/** Says so if such a command has run between the start of a revision and the copies of its data. */
export function oneOffWarningsOf(view: View, { stack, summary }: Revision, saved: readonly Saved[]): string[] {
  const runs = (view.get('STACK', stack)?.oneOffRuns ?? []).filter(
    ({ revision, atMs }) => revision >= summary.revision && saved.some(({ copy }) => atMs < copy.keptAtMs),
  );
  return [...new Set(runs.map(({ service }) => service))].map(
    (service) =>
      `a one-off command of service ${service} ran another image than that of revision ${summary.revision} before the checkpoint was taken, so the rollback does not undo its changes, such as a migration`,
  );
}
