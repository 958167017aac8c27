import { AppError } from '../../../proto/rpc/index.ts';
import { divideAllocated } from '../../../proto/model/network/held-ports.ts';
import { assumeSubnets } from '../../allocator/index.ts';
import type { Remainder } from '../../deployments/index.ts';
import type { RaftStatus } from '../../raft/index.ts';
import { previewTransaction, type Transaction, type View } from '../../store/index.ts';
import { planChanges } from './change.ts';
import type { AnyObjectChange } from './object-change.ts';
import type { Named } from './references.ts';

/**
 * Runs transactions in order without storing them, and simulates the work of the leader's components in between. Throws the first error.
 */
export function rehearse(view: View, builds: readonly ((tx: Transaction) => void)[]): View {
  return builds.reduce((current, build) => settle(previewTransaction(current, build)), settle(view));
}

export interface Rehearsal {
  /** The state after the simulated changes, without those that were refused. */
  readonly view: View;
  readonly errors: readonly AppError[];
}

/** Like `rehearse`, but continues after a refused change, so that all errors are reported at once. */
export function rehearseChanges(
  start: View,
  transactions: readonly { readonly changes: readonly AnyObjectChange[]; readonly remainder: Remainder }[],
  raft: RaftStatus,
): Rehearsal {
  let view = settle(start);
  const errors: AppError[] = [];
  const attempt = (build: (tx: Transaction) => void): AppError | undefined => {
    try {
      view = settle(previewTransaction(view, build));
      return undefined;
    } catch (error) {
      if (error instanceof AppError) return error;
      throw error;
    }
  };
  for (const { changes, remainder } of transactions) {
    // Skip removals after an error, because a removal may fail only as a result of the earlier failure.
    if (errors.length > 0 && changes.every(({ action }) => action === 'DELETE')) continue;
    const whole = attempt((tx) => planChanges(tx, changes, raft, remainder));
    if (whole === undefined) continue;
    const single = changes.flatMap((change) => {
      const plan = (tx: Transaction): unknown => planChanges(tx, [change], raft, remainder);
      const error = attempt(plan);
      if (error === undefined) return [];
      const absent = absentObjects(view, change);
      for (const [kind, name] of absent) attempt((tx) => createStandIn(tx, kind, name));
      // Plan the service again now that placeholders exist. A missing reference may have hidden another problem, such as a port that is
      // taken.
      const hidden = change.kind === 'SERVICE' && absent.length > 0 ? attempt(plan) : undefined;
      return hidden === undefined ? [error] : [error, hidden];
    });
    errors.push(...(single.length > 0 ? single : [whole]));
  }
  return { view, errors };
}

/** The networks, secrets and configs that a refused change was to create or to use, and that do not exist. */
function absentObjects(view: View, change: AnyObjectChange): (readonly [Named, string])[] {
  const named: (readonly [Named, string])[] = [];
  if (change.kind === 'SERVICE') {
    const { networks, container } = change.object.spec.task;
    for (const { network } of networks) named.push(['NETWORK', network]);
    for (const { source } of container.secrets) named.push(['SECRET', source]);
    for (const { source } of container.configs) named.push(['CONFIG', source]);
  } else if (change.kind === 'NETWORK' || change.kind === 'SECRET' || change.kind === 'CONFIG') {
    if (change.action === 'CREATE') named.push([change.kind, change.object.spec.name]);
  }
  return named.filter(([kind, name]) => (view.get(kind, name) ?? view.byName(kind, name)) === undefined);
}

/**
 * Creates a placeholder for a missing object during a dry run, so that the error is not repeated for every other service that uses the
 * object.
 */
function createStandIn(tx: Transaction, kind: Named, name: string): void {
  if (kind === 'NETWORK') tx.create(kind, { spec: { name, driver: 'bridge' } });
  else tx.create(kind, { spec: { name } });
}

/** Simulates what the leader's components do after a write: free ports, finish removals, and choose subnets. */
export function settle(view: View): View {
  const released = previewTransaction(view, (tx) => {
    for (const service of view.list('SERVICE')) {
      const { kept, stale } = divideAllocated(service);
      if (service.removing) tx.remove('SERVICE', service.id);
      else if (stale.length > 0) tx.patch('SERVICE', service.id, { ports: kept });
    }
    for (const { id, removing } of view.list('NETWORK')) if (removing) tx.remove('NETWORK', id);
  });
  return previewTransaction(released, assumeSubnets);
}
