/** Finds the rollbacks that the cluster starts by itself. They are not API calls, so the interceptor does not see them. */
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { isAutomaticRollback } from '../../../proto/model/stacks/deployment.ts';
import type { ChangeEvent } from '../../store/index.ts';
import type { AuditRecord } from './audit-log.ts';

const outcome = { outcome: 'ok', reason: '' } as const;

/** Reads the store's changes during one term of the leader. */
export class AutomaticRollbacks {
  /** Who last changed each service's spec in this term, by service ID. The store does not keep that. */
  readonly #actors = new Map<string, string>();

  /** Returns the audit record of the rollback that the change begins, if any. It names the user whose change is undone. */
  observe(event: ChangeEvent): AuditRecord | undefined {
    if (event.kind === 'DEPLOYMENT') {
      const { actor, stack, rollback } = event.object.status;
      if (
        !isAutomaticRollback(event.object) ||
        !rollback?.restored ||
        event.previous?.status.rollback?.restored !== false
      )
        return undefined;
      return {
        actor,
        action: 'rollback stack automatically',
        stack,
        object: `revision ${rollback.revision}`,
        ...outcome,
      };
    }
    if (event.kind !== 'SERVICE') return undefined;
    const { id, spec, specVersion, update } = event.object;
    if (event.action === 'removed') this.#actors.delete(id);
    if (event.action !== 'updated' || specVersion === event.previous?.specVersion) return undefined;
    // A rollback that a user requests has no failure.
    if (update.state !== 'ROLLING_BACK' || !update.failure) {
      if (event.actor === undefined) this.#actors.delete(id);
      else this.#actors.set(id, event.actor);
      return undefined;
    }
    const actor = event.actor ?? this.#actors.get(id) ?? 'automatic rollback';
    return {
      actor,
      action: 'rollback service automatically',
      stack: stackOf(spec) ?? '',
      object: spec.name,
      ...outcome,
    };
  }
}
