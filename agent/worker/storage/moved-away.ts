import type { Clock } from '../../../proto/base/index.ts';
import { command } from '../../../proto/base/text/command-line.ts';
import { dataMountsOf, describeSource, type Task } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { Marker, type MarkerOptions } from '../move/marker.ts';

const fingerprintMsMax = 10 * 60_000;

/**
 * Throws if the task would use a copy that was moved to another node. A cluster that was restored from a snapshot older than the move
 * mistakes that copy for the current one.
 */
export async function refuseMovedAway(
  task: Task,
  options: MarkerOptions & { readonly clock: Clock; readonly node: { readonly hostname: string } },
): Promise<void> {
  const { required = [], adopted = [] } = { ...task.storage };
  for (const source of new Set([...required, ...dataMountsOf(task).map((mount) => mount.source)])) {
    const marker = new Marker(source, options);
    if (!marker.isRetired) continue;
    const timeout = new AbortController();
    const cancel = options.clock.after(fingerprintMsMax, () => timeout.abort());
    const check = adopted.includes(source)
      ? Promise.resolve(undefined)
      : marker.unchangedSince({ signal: timeout.signal });
    if ((await check.finally(cancel)) !== undefined) {
      throw new AppError(
        'failedPrecondition',
        `${describeSource(source)} was moved to another node, so this copy is stale; scale the service to 0, then adopt the newer copy (see ${command('volume', 'ls', '--cluster')}), or give up the later writes with ${command('volume', 'adopt', source, options.node.hostname)}`,
      );
    }
    await marker.remove();
  }
}
