import type { KnownKind, ObjectOfKind } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/index.ts';
import type { RaftStatus } from '../raft/index.ts';
import { DataPreview } from '../scheduler/index.ts';
import type { Transaction } from '../store/index.ts';
import { createData, removeData, updateData } from './change-data.ts';
import { createNetwork, removeNetwork, updateNetwork } from './change-network.ts';
import { removeNode, updateCluster, updateNode } from './change-node.ts';
import { createService, rollBackService, updateService } from './change-service.ts';
import { refuseDataPathPort } from './data-path-port.ts';
import { find, References } from './resolve.ts';
import { dropHistoryOfEmptyStacks } from './stack-history.ts';
import { refuse, type AnyWish, type Wish } from './wish.ts';

export interface Changed {
  readonly kind: KnownKind;
  /** As it was before a removal, as it is planned otherwise. */
  readonly object: ObjectOfKind[KnownKind];
}

/**
 * Plans all changes into one transaction, whatever their order: services are removed first, so that what they used can go with them, and
 * made after the networks, secrets and configs that they name. Gives the objects in the order of the wishes.
 */
export function planChanges(tx: Transaction, wishes: readonly AnyWish[], raft: RaftStatus): Changed[] {
  const references = new References(tx);
  const changed: Changed[] = [];
  for (const phase of [0, 1, 2, 3]) {
    for (const [at, wish] of wishes.entries()) {
      if (phaseOf(wish) === phase) changed[at] = { kind: wish.kind, object: plan(tx, wish, references, raft) };
    }
  }
  const services = changed.flatMap(({ kind, object }) => (kind === 'SERVICE' ? (tx.get(kind, object.id) ?? []) : []));
  const specs = services.filter(({ removing }) => !removing).map(({ spec }) => spec);
  refuse(new DataPreview(tx.view, specs).errors());
  dropHistoryOfEmptyStacks(tx, services);
  return changed;
}

function phaseOf({ kind, action }: AnyWish): number {
  if (kind === 'SERVICE') return action === 'DELETE' ? 0 : 2;
  return action === 'DELETE' ? 3 : 1;
}

type Planner<K extends KnownKind> = (
  tx: Transaction,
  wish: Wish<K>,
  references: References,
  raft: RaftStatus,
) => ObjectOfKind[K];

function plan(tx: Transaction, wish: AnyWish, references: References, raft: RaftStatus): ObjectOfKind[KnownKind] {
  switch (wish.kind) {
    case 'SERVICE':
      return planService(tx, wish, references, raft);
    case 'NETWORK':
      return planNetwork(tx, wish, references, raft);
    case 'SECRET':
    case 'CONFIG':
      return planData(tx, wish, references);
    case 'NODE':
      return planNode(tx, wish, references, raft);
    case 'CLUSTER':
      return planCluster(tx, wish, references, raft);
    case 'TASK':
    case 'ENDPOINT':
      throw notForUsers(wish);
  }
}

const planService: Planner<'SERVICE'> = (tx, wish, references) => {
  refuseDataPathPort(tx, wish.object.spec);
  if (wish.action === 'CREATE') return createService(tx, wish, references);
  const service = stored(tx, wish);
  if (wish.action === 'UPDATE') updateService(tx, service, wish, references);
  else if (wish.action === 'ROLLBACK') rollBackService(tx, service, references);
  else tx.patch('SERVICE', service.id, { removing: true });
  return service;
};

const planNetwork: Planner<'NETWORK'> = (tx, wish, references) => {
  if (wish.action === 'CREATE') {
    const network = createNetwork(tx, wish);
    references.add('NETWORK', network.spec.name, network.id);
    return network;
  }
  const network = stored(tx, wish);
  if (wish.action === 'UPDATE') updateNetwork(tx, network, wish);
  else if (wish.action === 'DELETE') removeNetwork(tx, network);
  else throw notForUsers(wish);
  return network;
};

function planData<K extends 'SECRET' | 'CONFIG'>(
  tx: Transaction,
  wish: Wish<K>,
  references: References,
): ObjectOfKind[K] {
  const { kind } = wish;
  if (wish.action === 'CREATE') {
    const object = createData(tx, kind, wish);
    references.add(kind, object.spec.name, object.id);
    return object;
  }
  const object = stored(tx, wish);
  if (wish.action === 'UPDATE') updateData(tx, kind, object, wish);
  else if (wish.action === 'DELETE') removeData(tx, kind, object);
  else throw notForUsers(wish);
  return object;
}

const planNode: Planner<'NODE'> = (tx, wish, _references, raft) => {
  if (wish.action !== 'UPDATE' && wish.action !== 'DELETE') throw notForUsers(wish);
  const node = stored(tx, wish);
  if (wish.action === 'UPDATE') updateNode(tx, node, wish, raft);
  else removeNode(tx, node, wish, raft);
  return node;
};

const planCluster: Planner<'CLUSTER'> = (tx, wish) => {
  if (wish.action !== 'UPDATE') throw notForUsers(wish);
  const cluster = stored(tx, wish);
  updateCluster(tx, cluster, wish);
  return cluster;
};

/** The object that a wish speaks of, by id or name. Services look at versions by themselves. */
function stored<K extends KnownKind>(tx: Transaction, { kind, action, object }: Wish<K>): ObjectOfKind[K] {
  const present = find(tx.view, kind, object.id);
  if (kind !== 'SERVICE' && action === 'UPDATE' && object.version !== 0 && object.version !== present.version) {
    throw new AppError(
      'conflict',
      `${kind.toLowerCase()} ${object.id} was modified concurrently; reload it and try again`,
    );
  }
  return present;
}

function notForUsers({ kind, action }: { kind: KnownKind; action: string }): AppError {
  return new AppError('invalid', `a ${kind.toLowerCase()} does not support ${action}`);
}
