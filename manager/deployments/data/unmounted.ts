/** Records the data that a change of services leaves unmounted, and forgets the records of data that it mounts again. */
import type { KeptCopy } from '../../../proto/gen/tallship/v1/KeptCopy.ts';
import type { KeptOperation } from '../../../proto/gen/tallship/v1/KeptOperation.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { ancestorsOf, isEqual, mountsOf, type Deployment, type Service } from '../../../proto/model/index.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { Transaction, View } from '../../store/index.ts';
import { hasMountAt } from '../../volumes/inventory/anonymous.ts';
import { entryOn } from '../../volumes/inventory/node-inventory.ts';
import { mounts } from '../../volumes/inventory/spec-mounts.ts';
import { Users } from '../../volumes/inventory/users.ts';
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

/** `changed` are the transaction's services, as it leaves them. `isDeployed` is false if a user changes them directly. */
export function recordMounts(tx: Transaction, changed: readonly Service[], { isDeployed = true } = {}): void {
  const { view } = tx;
  const remounted = changed.filter(({ id, removing, spec }) => {
    const stored = view.get('SERVICE', id);
    if (stored === undefined || removing) return stored?.removing !== true;
    const [before, after] = [stored.spec.task.container, spec.task.container];
    // Another image may declare other anonymous volumes.
    return before.image !== after.image || !isEqual(before.mounts, after.mounts);
  });
  const direct = (removing: boolean): KeptOperation =>
    operationOf(tx, removing ? 'CAUSE_REMOVAL' : 'CAUSE_UPDATE', changed.map(({ id }) => id).join());
  for (const service of remounted) {
    const deployment = isDeployed ? runningDeploymentOf(tx, service) : undefined;
    const operation = deployment ? operationOfDeployment(view, deployment) : direct(service.removing);
    forgetUsed(tx, service, operation);
    recordLeft(tx, service, operation, changed);
  }
}

/** Updates the volumes of a service that has rolled itself back, and returns one line for each effect on a volume. */
export function restoreVolumes(tx: Transaction, restored: Service): string[] {
  recordMounts(tx, [restored]);
  return restoreMountLabels(tx, restored);
}

/**
 * Removes the records of data that the service mounts, or has kept mounting since another operation recorded it. Only a service of its own
 * stack takes the data from a revision: another may just be looking at it.
 */
function forgetUsed(tx: Transaction, { id, spec, removing }: Service, operation: KeptOperation): void {
  const { view } = tx;
  const before = view.get('SERVICE', id)?.spec;
  for (const record of unmountedNear(view, id, before === undefined ? [spec] : [before, spec])) {
    if (record.revision !== undefined && record.operation.stack !== stackOf(spec)) continue;
    if (!removing && dependsOnImage(view, record, spec)) continue;
    const wasMounted = before !== undefined && record.operation.id !== operation.id && mounts(view, before, record.of);
    if (wasMounted || (!removing && mounts(view, spec, record.of))) tx.remove('KEPT_COPY', record.id);
  }
}

/** The records of unmounted data that a service's specs may mount. A template can stand for any name. */
function unmountedNear(view: View, id: string, specs: readonly ServiceSpec[]): KeptCopy[] {
  if (specs.some(({ task }) => task.container.mounts.some(({ source }) => source.includes('{{'))))
    return view.lookup('KEPT_COPY', 'unmounted');
  const sources = specs.flatMap((spec) => mountsOf({ id, spec }, 1).map(({ source }) => source));
  const keys = new Set([...specs.map(({ name }) => name), ...sources, ...sources.flatMap(ancestorsOf)]);
  return [...keys].flatMap((key) => view.lookup('KEPT_COPY', 'unmounted', key));
}

/** Whether only the node can tell if the spec mounts an anonymous volume again. Its report then removes the record. */
function dependsOnImage(view: View, { nodeId, location, revision }: KeptCopy, spec: ServiceSpec): boolean {
  const node = view.get('NODE', nodeId);
  const mount = node && entryOn(view, node, location)?.slotMount;
  return revision === undefined && mount?.unmountedByImage !== undefined && !hasMountAt(spec, mount.target);
}

function recordLeft(tx: Transaction, service: Service, operation: KeptOperation, changed: readonly Service[]): void {
  const { view } = tx;
  const stored = view.get('SERVICE', service.id);
  if (stored === undefined) return;
  // The anonymous volumes of a removed service go to the trash, unless the cluster has a record of them.
  const left = service.removing
    ? localCopiesOf(view, [stored]).filter(({ data }) => view.get('VOLUME', data.source) !== undefined)
    : leftBy(view, [stored], [service.spec]);
  for (const { data, nodeId, hostname } of left) {
    const others = Users.of(view)
      .sharing(data.source)
      .flatMap(({ id }) => tx.get('SERVICE', id) ?? []);
    if ([...others, ...changed].some(({ removing, spec }) => !removing && mounts(view, spec, data))) continue;
    // A step that replaces data has recorded it already, with its revision.
    if (recordsAt(tx, data.source).some((one) => one.nodeId === nodeId && one.operation.id === operation.id)) continue;
    const place = { nodeId, hostname, form: 'KEPT_UNMOUNTED', location: data.source } as const;
    keep(tx, { ...place, of: data, operation, keptAtMs: tx.nowMs, writesPassedOn: false });
  }
}

function runningDeploymentOf(tx: Transaction, { spec }: Service): Deployment | undefined {
  return [...tx.view.lookup('DEPLOYMENT', 'running'), ...tx.created('DEPLOYMENT')].findLast(
    ({ status }) => status.stack === stackOf(spec),
  );
}
