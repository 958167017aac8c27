/** Admits a request that is a single transaction: a `Change` call, or a step of the autoscaler. */
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { checkNetworkOptions } from '../../../proto/model/network/network-options.ts';
import { strandingConstraint } from '../../../proto/model/services/constraint.ts';
import { isGlobal } from '../../../proto/model/services/service-mode.ts';
import { isActive } from '../../../proto/model/services/task-status.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { find } from '../../../proto/rpc/objects/find.ts';
import type { ScaleService } from '../../autoscaler/index.ts';
import { dataLeftWarningsOfServices } from '../../deployments/index.ts';
import type { RaftNode, RaftStatus } from '../../raft/index.ts';
import { describeJobWait, jobBlockingStop, viewAfter, type Transaction, type View } from '../../store/index.ts';
import { followProjectData } from '../../volumes/index.ts';
import { planChanges, type Changed } from '../objects/change.ts';
import { invalid, refuseAll, type AnyObjectChange } from '../objects/object-change.ts';
import { settle } from '../objects/rehearse.ts';
import { rollbackWarnings } from '../services/change-service.ts';
import { refuseLockedUpdate } from '../stacks/variable-locks.ts';
import { admit } from './admit.ts';
import type { Origin } from './capacity.ts';
import { mayClaim } from './claims.ts';

export interface Admitted {
  /** The objects, in request order. */
  readonly changed: readonly Changed[];
  readonly warnings: readonly string[];
}

/** Plans all changes in `tx`, or throws if the request is refused. */
export function admitChanges(tx: Transaction, changes: readonly AnyObjectChange[], raft: RaftStatus): Admitted {
  const before = tx.view;
  const origin = originOf(changes);
  const specs = changes.flatMap((change) => specAfter(before, change) ?? []);
  // Count removed services only if the request also writes a service. A plain removal is not a rename, so it needs no check for data left
  // behind.
  const removal = { pruned: specs.length === 0 ? [] : removedServices(before, changes) };
  const networks = checkNewNetworks(changes);
  refuseAll(networks.errors.map(invalid));
  const { outcome, errors, warnings } = admit({ origin, before, changes, specs, removal }, () => {
    const changed = planChanges(tx, changes, raft);
    const written = changed.flatMap(({ kind, object }) => (kind === 'SERVICE' && tx.get(kind, object.id)) || []);
    if (origin !== 'rollback') for (const service of written) refuseLockedUpdate(tx, service);
    // Settling reads every service, and matters only to the check of new subnets, ports and fixed addresses.
    const after = changes.some((change) => mayClaim(before, change)) ? settle(viewAfter(tx)) : viewAfter(tx);
    return { after, written, errors: [], changed };
  });
  refuseAll(errors);
  return {
    changed: outcome.changed,
    warnings: [
      ...networks.warnings,
      ...warnings,
      ...changes.flatMap((change) => drainWarning(before, change) ?? []),
      ...changes.flatMap((change) => strandingWarnings(before, outcome.after, change)),
      ...(origin === 'rollback' ? rollbackWarnings(before, outcome.written) : []),
      ...(origin === 'rollback' ? dataLeftWarningsOfServices(before, outcome.written) : []),
    ],
  };
}

/** The autoscaler's way to set a replica count. */
export function serviceScaler(raft: Pick<RaftNode, 'status'>): ScaleService {
  return (tx, service, replicas) => {
    const object = { ...service, spec: { ...service.spec, replicas } };
    admitChanges(tx, [{ kind: 'SERVICE', action: 'UPDATE', object, force: false, isAutoscaled: true }], raft.status());
  };
}

function originOf(changes: readonly AnyObjectChange[]): Origin {
  if (changes.some(({ isAutoscaled }) => isAutoscaled)) return 'autoscaler';
  return changes.every(({ action }) => action === 'ROLLBACK') ? 'rollback' : 'command';
}

/** The names of the services that the changes remove, and of those that are being removed already. */
export function removedServices(view: View, changes: readonly AnyObjectChange[]): string[] {
  const removed = changes.filter(({ kind, action }) => kind === 'SERVICE' && action === 'DELETE');
  return [...removed.map(({ object }) => find(view, 'SERVICE', object.id)), ...view.lookup('SERVICE', 'removing')].map(
    ({ spec }) => spec.name,
  );
}

function specAfter(view: View, change: AnyObjectChange): ServiceSpec | undefined {
  if (change.kind !== 'SERVICE' || change.action === 'DELETE') return undefined;
  if (change.action === 'CREATE')
    return view.byName('SERVICE', change.object.spec.name) ? undefined : change.object.spec;
  if (change.action !== 'ROLLBACK') return change.object.spec;
  const { spec, previousSpec } = find(view, 'SERVICE', change.object.id);
  return previousSpec && followProjectData(view, previousSpec, spec);
}

/**
 * Validates the driver options of new networks. A stack's networks get only warnings, because older clients create them through `Change`,
 * and their Compose files must still deploy.
 */
function checkNewNetworks(changes: readonly AnyObjectChange[]): { errors: string[]; warnings: string[] } {
  const result: Record<'errors' | 'warnings', string[]> = { errors: [], warnings: [] };
  for (const { kind, action, object } of changes) {
    if (kind !== 'NETWORK' || action !== 'CREATE') continue;
    const { name, driver, driverOptions, labels } = object.spec;
    for (const { message, isWarning } of checkNetworkOptions({ driver: driver || 'overlay', driverOptions }))
      result[isWarning || stackLabel in labels ? 'warnings' : 'errors'].push(`network ${name}: ${message}`);
  }
  return result;
}

/** Names the services on a node whose new labels or role leave them without any node. */
function strandingWarnings(before: View, after: View, change: AnyObjectChange): string[] {
  if (change.kind !== 'NODE' || change.action !== 'UPDATE') return [];
  const tasks = before.tasksOfNode(change.object.id).filter(isActive);
  const [oldNodes, newNodes] = [before.list('NODE'), after.list('NODE')];
  return [...new Set(tasks.map(({ serviceId }) => serviceId))].flatMap((id) => {
    const spec = before.get('SERVICE', id)?.spec;
    if (spec === undefined || strandingConstraint(oldNodes, spec) !== undefined) return [];
    const unmet = strandingConstraint(newNodes, spec);
    const effect = isGlobal(spec.mode) ? 'it will run nowhere' : 'no new task can start';
    return unmet === undefined ? [] : `service ${spec.name}: no node meets ${unmet}, so ${effect}`;
  });
}

function drainWarning(view: View, change: AnyObjectChange): string | undefined {
  if (change.kind !== 'NODE' || change.action !== 'UPDATE' || change.object.spec.availability !== 'DRAIN')
    return undefined;
  const job = jobBlockingStop(view, view.tasksOfNode(change.object.id));
  return job && `the drain is ${describeJobWait(job)}`;
}
