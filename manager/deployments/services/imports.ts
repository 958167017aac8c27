import type { Deployment, Service } from '../../../proto/model/index.ts';
import type { Transaction } from '../../store/index.ts';

/** Keeps visitors from the services of an import, unless the client has already finished the import for the earlier services. */
export function markImporting(
  tx: Transaction,
  { status: { importing, stack } }: Deployment,
  written: readonly Service[],
): void {
  if (importing === undefined) return;
  const earlier = tx.view.lookup('SERVICE', 'stack', stack).filter(({ removing }) => !removing);
  if (earlier.every((one) => one.importing)) for (const { id } of written) tx.patch('SERVICE', id, { importing });
}
