/** Records the data that a change of services leaves unmounted, and forgets the records of data that it mounts again. */
import type { KeptOperation } from '../../../proto/gen/tallship/v1/KeptOperation.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isEqual, mountsOf, type Service } from '../../../proto/model/index.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { Transaction, View } from '../../store/index.ts';
import { mounts } from '../../volumes/inventory/spec-mounts.ts';
import { keep, operationOf, operationOfDeployment, recordsAt } from '../../volumes/kept/index.ts';
import { restoreMountLabels } from '../../volumes/settings/index.ts';
import { localCopiesOf, type LocalCopy } from './local-copies.ts';

/** The data that services stop mounting when they get `specs`. */
export function leftBy(view: View, services: readonly Service[], specs: readonly ServiceSpec[]): LocalCopy[] {
  const isMounted = ({ data, uses }: LocalCopy): boolean =>
    uses.some(({ service, slot }) => {
      const spec = specs.find(({ name }) => name === service);
      if (spec === undefined) return true;
      const id = view.byName('SERVICE', service)?.id ?? '';
      return data.anonymous === undefined
        ? mountsOf({ id, spec }, slot).some((one) => one.source === data.source)
        : mounts(view, spec, data);
    });
  return localCopiesOf(view, services).filter((copy) => !isMounted(copy));
}

/** `changed` are the transaction's services, as it leaves them. */
export function recordMounts(tx: Transaction, changed: readonly Service[]): void {
  const { view } = tx;
  const remounted = changed.filter(({ id, removing, spec }) => {
    const stored = view.get('SERVICE', id);
    if (stored === undefined || removing) return stored?.removing !== true;
    const [before, after] = [stored.spec.task.container, spec.task.container];
    // Another image may declare other anonymous volumes.
    return before.image !== after.image || !isEqual(before.mounts, after.mounts);
  });
  for (const service of remounted) recordLeft(tx, service, remounted);
  const specs = remounted.flatMap(({ removing, spec }) => (removing ? [] : spec));
  if (specs.length === 0) return;
  for (const record of [...view.lookup('KEPT_COPY', 'unmounted'), ...tx.created('KEPT_COPY')])
    if (record.form === 'KEPT_UNMOUNTED' && specs.some((spec) => mounts(view, spec, record.of)))
      tx.remove('KEPT_COPY', record.id);
}

/** Updates the volumes of a service that has rolled itself back, and returns one line for each effect on a volume. */
export function restoreVolumes(tx: Transaction, restored: Service): string[] {
  recordMounts(tx, [restored]);
  return restoreMountLabels(tx, restored);
}

function recordLeft(tx: Transaction, service: Service, changed: readonly Service[]): void {
  const { view } = tx;
  const stored = view.get('SERVICE', service.id);
  if (stored === undefined) return;
  // The anonymous volumes of a removed service go to the trash, unless the cluster has a record of them.
  const left = service.removing
    ? localCopiesOf(view, [stored]).filter(({ data }) => view.get('VOLUME', data.source) !== undefined)
    : leftBy(view, [stored], [service.spec]);
  for (const { data, nodeId, hostname } of left) {
    const operation = operationOn(tx, service, changed);
    // A step that replaces data has recorded it already, with its revision.
    if (recordsAt(tx, data.source).some((one) => one.nodeId === nodeId && one.operation.id === operation.id)) continue;
    const place = { nodeId, hostname, form: 'KEPT_UNMOUNTED', location: data.source } as const;
    keep(tx, { ...place, of: data, operation, keptAtMs: tx.nowMs, writesPassedOn: false });
  }
}

/** The running deployment of the service's stack, or else the request that changes `changed`. */
function operationOn(tx: Transaction, { spec, removing }: Service, changed: readonly Service[]): KeptOperation {
  const stack = stackOf(spec);
  const deployment = [...tx.view.lookup('DEPLOYMENT', 'running'), ...tx.created('DEPLOYMENT')].findLast(
    ({ status }) => status.stack === stack,
  );
  if (deployment !== undefined) return operationOfDeployment(deployment);
  return operationOf(tx, removing ? 'CAUSE_REMOVAL' : 'CAUSE_UPDATE', changed.map(({ id }) => id).join());
}
