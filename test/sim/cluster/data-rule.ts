import type { Task } from '../../../proto/model/index.ts';
import type { SimulatedDisk } from '../control-plane/disk.ts';
import { Violation } from '../violation.ts';

/** Services with this prefix never have more than one replica. */
export const singlePrefix = 'single';

/** Checks that no task starts on the wrong copy of its data. It watches the hosts, and ignores the managers' records. */
export class DataRule {
  /** The row that each owner last wrote to each source. */
  readonly #lastRows = new Map<string, string>();
  #rowCount = 0;

  /** A task appends a row to each of its mounts, where it must find its owner's previous row. */
  write({ serviceName, slot, nodeId, spec, id }: Task, { rows }: SimulatedDisk): Violation | undefined {
    if (slot === 0) return undefined;
    const owner = serviceName.startsWith(singlePrefix) ? 'single-replica services' : `${serviceName}.${slot}`;
    for (const { source } of spec.container.mounts) {
      const key = `${source} of ${owner}`;
      const [last, found = []] = [this.#lastRows.get(key), rows.get(source)];
      if (last !== undefined && !found.includes(last)) {
        return new Violation('no task starts on the wrong copy', `${id} runs on ${nodeId}, where ${key} lacks ${last}`);
      }
      const row = `row ${(this.#rowCount += 1)} from ${nodeId}`;
      this.#lastRows.set(key, row);
      rows.set(source, [...found, row]);
    }
    return undefined;
  }
}
