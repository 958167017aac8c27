import type { Task } from '../../../proto/model/index.ts';
import { Violation } from '../violation.ts';

/** Services with this prefix never have more than one replica. */
export const singlePrefix = 'single';

/** Checks that no task starts on the wrong copy of its data. It watches the hosts, and ignores the managers' records. */
export class DataRule {
  /** The host on which each owner first wrote to each source. */
  readonly #homes = new Map<string, string>();

  observeStart({ serviceName, slot, nodeId, spec, id }: Task): Violation | undefined {
    if (slot === 0) return undefined;
    const owner = serviceName.startsWith(singlePrefix) ? 'single-replica services' : `${serviceName}.${slot}`;
    for (const { source } of spec.container.mounts) {
      const key = `${source} of ${owner}`;
      const home = this.#homes.get(key) ?? nodeId;
      this.#homes.set(key, home);
      if (home === nodeId) continue;
      return new Violation('no task starts on the wrong copy', `${key} is on ${home}, but ${id} started on ${nodeId}`);
    }
    return undefined;
  }
}
