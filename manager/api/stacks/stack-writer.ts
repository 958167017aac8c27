import type { Change } from '../../../proto/gen/tallship/v1/Change.ts';
import type { Service } from '../../../proto/model/index.ts';
import { changesOfStep, type StackWriter } from '../../deployments/index.ts';
import type { RaftNode } from '../../raft/index.ts';
import type { Transaction } from '../../store/index.ts';
import { admitStackRollback } from '../admission/admit.ts';
import { planChanges } from '../objects/change.ts';
import { parseDeployedChange } from '../objects/object-change.ts';
import { rehearse } from '../objects/rehearse.ts';
import {
  concludeRevision,
  disproveRevision,
  isCurrent,
  recordRevision,
  servicesOfStack,
  unverifiedServices,
  verifyRevision,
} from './stack-history.ts';
import { restoreRevision } from './restore-revision.ts';

export function stackWriter(raft: Pick<RaftNode, 'status'>): StackWriter {
  const change = (tx: Transaction, changes: readonly Change[]): Service[] =>
    planChanges(tx, changes.map(parseDeployedChange), raft.status()).flatMap(({ kind, object }) =>
      kind === 'SERVICE' ? (tx.get(kind, object.id) ?? []) : [],
    );
  const restore: StackWriter['restore'] = (tx, stack, revision, sparedIds, options) => {
    const warnings = restoreRevision(tx, { stack, revision }, raft.status(), sparedIds, options);
    const existing = servicesOfStack(tx.view, stack).flatMap(({ id }) => tx.get('SERVICE', id) ?? []);
    return {
      warnings,
      services: [
        ...existing.filter(({ id, removing }) => !removing && !sparedIds.includes(id)),
        ...tx.created('SERVICE'),
      ],
    };
  };
  return {
    change,
    restore,
    record: recordRevision,
    conclude: concludeRevision,
    disprove: disproveRevision,
    isCurrent,
    verify: verifyRevision,
    unverified: unverifiedServices,
    checkRollback(view, { stack, summary }, steps) {
      const builds = steps
        .filter(({ action }) => action === 'STEP_RELEASE' || action === 'STEP_RESTORE')
        .map((step) => (tx: Transaction): void => {
          if (step.action === 'STEP_RESTORE') restore(tx, stack, summary.revision, step.ids);
          else change(tx, changesOfStep(tx.view, stack, step));
        });
      admitStackRollback(view, rehearse(view, builds));
    },
  };
}
