import { activeRoutes } from '../../../proto/model/routes/routes.ts';
import { restoredSpec } from '../../../proto/model/stacks/kept-scale.ts';
import { routesOf } from '../../../proto/model/stacks/stack-changes.ts';
import { changesOfStep, remainderOf, type StackWriter } from '../../deployments/index.ts';
import type { RaftNode } from '../../raft/index.ts';
import { lostDomainWarnings, type PastRequests } from '../../routes/index.ts';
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

/** With `requests`, a rollback warns of the visited domains that it takes away. */
export function stackWriter(raft: Pick<RaftNode, 'status'>, requests?: PastRequests): StackWriter {
  const change: StackWriter['change'] = (tx, changes, remainder) =>
    planChanges(tx, changes.map(parseDeployedChange), raft.status(), remainder).flatMap(({ kind, object }) =>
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
    checkRollback(view, target, steps) {
      const { stack, summary, services } = target;
      const specs = services.map((spec) => restoredSpec(spec, target, view.byName('SERVICE', spec.name)));
      const builds = steps
        .filter(({ action }) => action === 'STEP_RELEASE' || action === 'STEP_RESTORE')
        .map((step, at, writes) => (tx: Transaction): void => {
          const remainder = remainderOf(tx.view, stack, writes.slice(at + 1), specs);
          if (step.action === 'STEP_RESTORE') restore(tx, stack, summary.revision, step.ids, { remainder });
          else change(tx, changesOfStep(tx.view, stack, step), remainder);
        });
      admitStackRollback(view, rehearse(view, builds));
      return lostDomainWarnings(requests, activeRoutes(servicesOfStack(view, stack)), routesOf(specs));
    },
  };
}
