import type { ChangeEvent } from '../../../manager/store/index.ts';
import { Violation } from '../violation.ts';
import { broken } from './users.ts';

/** Checks that no rollback restores the broken image. Every service is created with one that works. */
export class RollbackRule {
  /** Services that had the broken image while scaled to zero, where no task could show that it fails. */
  readonly #untested = new Set<string>();

  observe(event: ChangeEvent): Violation | undefined {
    if (event.kind !== 'SERVICE') return undefined;
    const { id, spec, previousSpec, update } = event.object;
    if (previousSpec?.mode === 'REPLICATED' && previousSpec.replicas === 0) {
      if (previousSpec.task.container.image === broken) this.#untested.add(id);
    }
    if (update.state !== 'ROLLING_BACK' || spec.task.container.image !== broken || this.#untested.has(id))
      return undefined;
    return new Violation('a rollback ends on a version that worked', `${spec.name} was rolled back to ${broken}`);
  }
}
