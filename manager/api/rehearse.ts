import { newId } from '../../proto/base/index.ts';
import { decodeFrozen } from '../../proto/rpc/protocol.ts';
import { applyActions } from '../store/apply.ts';
import type { View } from '../store/index.ts';
import { Transaction } from '../store/transaction.ts';

/** Runs transactions on a copy of the state, and throws what one of them would be refused with. */
export function rehearse(start: View, builds: readonly ((tx: Transaction) => void)[]): void {
  let view = start;
  const settle = (tx: Transaction): void => {
    for (const { id, removing, ports } of view.list('SERVICE')) {
      if (removing) tx.remove('SERVICE', id);
      else if (ports.length > 0) tx.patch('SERVICE', id, { ports: [] });
    }
    for (const { id, removing } of view.list('NETWORK')) if (removing) tx.remove('NETWORK', id);
  };
  for (const build of builds.flatMap((one) => [settle, one])) {
    const tx = new Transaction(view, { now: Date.now, newId });
    build(tx);
    view = applyActions(view, decodeFrozen('Transaction', tx.encode('')).actions).view;
  }
}
