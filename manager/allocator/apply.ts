import { compareTaskStates } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/index.ts';
import type { Transaction } from '../store/index.ts';
import type { Action } from './action.ts';

/**
 * Applies an action to the latest state. Throws `conflict` if a task no longer needs its addresses, so that the caller can release them.
 * Other concurrent changes need no check, because the store's event for each change triggers a new plan.
 */
export function applyAction(tx: Transaction, action: Action, nowMs: number): void {
  switch (action.type) {
    case 'node': {
      const { number, mac, ingress } = action;
      const network = tx.get('NODE', action.id)?.network;
      if (network === undefined) return;
      const own = { number, ingressIpv4: ingress.ipv4, ingressIpv6: ingress.ipv6, ingressMac: mac };
      tx.patch('NODE', action.id, { network: { ...network, ...own } });
      return;
    }
    case 'network':
      tx.patch('NETWORK', action.id, { vni: action.vni, subnets: action.subnets, error: '' });
      return;
    case 'networkError':
      tx.patch('NETWORK', action.id, { error: action.error });
      return;
    case 'service':
      return writeService(tx, action);
    case 'task':
      return writeTask(tx, action, nowMs);
    case 'wait': {
      const task = tx.get('TASK', action.id);
      if (task?.status.state !== 'NEW') return;
      tx.patch('TASK', task.id, { status: { ...task.status, atMs: nowMs, message: action.message, blocked: true } });
      return;
    }
    case 'preempt': {
      const task = tx.get('TASK', action.id);
      if (task?.status.state !== 'PENDING') return;
      for (const id of task.endpointIds) tx.remove('ENDPOINT', id);
      tx.remove('TASK', task.id);
      return;
    }
    case 'proxy':
      tx.create('ENDPOINT', action.endpoint);
      return;
    case 'reclaim':
    case 'release':
      tx.patch('ENDPOINT', action.endpointId, { released: action.type === 'release' });
      return;
    case 'free':
      tx.remove('ENDPOINT', action.endpointId);
      return;
  }
}

/** An address that the service releases is quarantined in the same transaction, so a change of leader cannot lose it. */
function writeService(tx: Transaction, { id, ports, virtualAddresses }: Action & { type: 'service' }): void {
  const kept = new Set(virtualAddresses.map(({ networkId }) => networkId));
  const given = tx.get('SERVICE', id)?.virtualAddresses ?? [];
  for (const address of given)
    if (!kept.has(address.networkId)) tx.create('ENDPOINT', { ...address, serviceId: id, released: true });
  tx.patch('SERVICE', id, { ports, virtualAddresses });
}

function writeTask(tx: Transaction, { id, endpoints }: Action & { type: 'task' }, nowMs: number): void {
  const task = tx.get('TASK', id);
  if (task?.status.state !== 'NEW' || compareTaskStates(task.desiredState, 'RUNNING') > 0) {
    throw new AppError('conflict', `task ${id} no longer needs addresses`);
  }
  // An endpoint's ID is derived from its task's ID. Every node of the network receives both IDs, and the shared prefix compresses well.
  const created = endpoints.map(({ aliases, ...endpoint }, at) =>
    tx.create('ENDPOINT', {
      ...endpoint,
      id: `${id}.${at}`,
      aliases: [...aliases],
      taskId: id,
      serviceId: task.serviceId,
    }),
  );
  tx.patch('TASK', id, {
    endpointIds: created.map((endpoint) => endpoint.id),
    status: { ...task.status, state: 'PENDING', atMs: nowMs, message: 'waits for a node', blocked: false },
  });
}
