import type { KnownKind, ObjectOfKind } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { noRemainder, recordMounts, recordOneOffRuns, type Remainder } from '../../deployments/index.ts';
import type { RaftStatus } from '../../raft/index.ts';
import type { Transaction } from '../../store/index.ts';
import { admitTransaction } from '../admission/transaction-rules.ts';
import { createData, removeData, updateData } from '../secrets/change-secret.ts';
import { createNetwork, removeNetwork, updateNetwork } from '../network/change-network.ts';
import { removeNode, updateCluster, updateNode } from '../cluster/change-node.ts';
import { createService, rollBackService, updateService } from '../services/change-service.ts';
import { find } from '../../../proto/rpc/objects/find.ts';
import { References } from './references.ts';
import { rotateData } from '../secrets/rotate-secret.ts';
import { dropHistoryOfEmptyStacks } from '../stacks/stack-history.ts';
import { refuse, type AnyObjectChange, type ObjectChange } from './object-change.ts';

export interface Changed {
  readonly kind: KnownKind;
  /** The last state of a removed object, or the planned state of any other. */
  readonly object: ObjectOfKind[KnownKind];
}

/**
 * Plans all changes in one transaction. Services are removed first, so that their networks, secrets and configs can be removed too, and
 * are created after those. Returns the objects in request order. `remainder` is for a step of a deploy or a rollback.
 */
export function planChanges(
  tx: Transaction,
  requests: readonly AnyObjectChange[],
  raft: RaftStatus,
  remainder: Remainder = noRemainder,
): Changed[] {
  // A rotation must be the only change in its request. Other changes would resolve names in the state before the transaction, where a name
  // still refers to the old version.
  if (requests.length > 1 && requests.some(isRotation)) refuse(['a rotation cannot be combined with other changes']);
  const references = new References(tx);
  const changed: Changed[] = [];
  for (const phase of [0, 1, 2, 3]) {
    for (const [at, change] of requests.entries()) {
      if (phaseOf(change) === phase) changed[at] = { kind: change.kind, object: plan(tx, change, references, raft) };
    }
  }
  const services = changed.flatMap(({ kind, object }) => (kind === 'SERVICE' ? (tx.get(kind, object.id) ?? []) : []));
  const isRollback = requests.every(({ action, isRestored }) => action === 'ROLLBACK' || isRestored);
  admitTransaction(tx, services, isRollback, remainder);
  recordMounts(tx, services, { isDeployed: requests.some(({ isDeployed }) => isDeployed) });
  recordOneOffRuns(tx, services);
  dropHistoryOfEmptyStacks(tx, services);
  return changed;
}

function isRotation({ kind, action }: Pick<AnyObjectChange, 'kind' | 'action'>): boolean {
  return (kind === 'SECRET' || kind === 'CONFIG') && (action === 'ROTATE' || action === 'ROLLBACK');
}

function phaseOf({ kind, action }: AnyObjectChange): number {
  if (kind === 'SERVICE') return action === 'DELETE' ? 0 : 2;
  return action === 'DELETE' ? 3 : 1;
}

type Planner<K extends KnownKind> = (
  tx: Transaction,
  change: ObjectChange<K>,
  references: References,
  raft: RaftStatus,
) => ObjectOfKind[K];

function plan(
  tx: Transaction,
  change: AnyObjectChange,
  references: References,
  raft: RaftStatus,
): ObjectOfKind[KnownKind] {
  switch (change.kind) {
    case 'SERVICE':
      return planService(tx, change, references, raft);
    case 'NETWORK':
      return planNetwork(tx, change, references, raft);
    case 'SECRET':
    case 'CONFIG':
      return planData(tx, change, references);
    case 'NODE':
      return planNode(tx, change, references, raft);
    case 'CLUSTER':
      return planCluster(tx, change, references, raft);
    case 'TASK':
    case 'ENDPOINT':
      throw unsupportedAction(change);
  }
}

const planService: Planner<'SERVICE'> = (tx, change, references) => {
  if (change.action === 'CREATE') return createService(tx, change, references);
  const service = stored(tx, change);
  if (change.action === 'UPDATE') updateService(tx, service, change, references);
  else if (change.action === 'ROLLBACK') rollBackService(tx, service, references);
  else if (change.action === 'DELETE') tx.patch('SERVICE', service.id, { removing: true });
  else throw unsupportedAction(change);
  return service;
};

const planNetwork: Planner<'NETWORK'> = (tx, change, references) => {
  if (change.action === 'CREATE') {
    const network = createNetwork(tx, change);
    references.add('NETWORK', network.spec.name, network.id);
    return network;
  }
  const network = stored(tx, change);
  if (change.action === 'UPDATE') updateNetwork(tx, network, change);
  else if (change.action === 'DELETE') removeNetwork(tx, network);
  else throw unsupportedAction(change);
  return network;
};

function planData<K extends 'SECRET' | 'CONFIG'>(
  tx: Transaction,
  change: ObjectChange<K>,
  references: References,
): ObjectOfKind[K] {
  const { kind } = change;
  if (change.action === 'CREATE') {
    const object = createData(tx, kind, change);
    references.add(kind, object.spec.name, object.id);
    return object;
  }
  const object = stored(tx, change);
  if (isRotation(change)) return rotateData(tx, object, change);
  if (change.action === 'UPDATE') updateData(tx, kind, object, change);
  else if (change.action === 'DELETE') removeData(tx, kind, object);
  else throw unsupportedAction(change);
  return object;
}

const planNode: Planner<'NODE'> = (tx, change, _references, raft) => {
  if (change.action !== 'UPDATE' && change.action !== 'DELETE') throw unsupportedAction(change);
  const node = stored(tx, change);
  if (change.action === 'UPDATE') updateNode(tx, node, change, raft);
  else removeNode(tx, node, change, raft);
  return node;
};

const planCluster: Planner<'CLUSTER'> = (tx, change) => {
  if (change.action !== 'UPDATE') throw unsupportedAction(change);
  const cluster = stored(tx, change);
  updateCluster(tx, cluster, change);
  return cluster;
};

/**
 * Finds the stored object that a change names by ID or name, and throws `conflict` if an update is based on an outdated version. For
 * services, `updateService` checks the version.
 */
function stored<K extends KnownKind>(tx: Transaction, { kind, action, object }: ObjectChange<K>): ObjectOfKind[K] {
  const present = find(tx.view, kind, object.id);
  if (kind !== 'SERVICE' && action === 'UPDATE' && object.version !== 0 && object.version !== present.version) {
    throw new AppError(
      'conflict',
      `${kind.toLowerCase()} ${object.id} was modified concurrently; reload it and try again`,
    );
  }
  return present;
}

function unsupportedAction({ kind, action }: { kind: KnownKind; action: string }): AppError {
  return new AppError('invalid', `a ${kind.toLowerCase()} does not support ${action}`);
}
