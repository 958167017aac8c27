import { newId } from '../../proto/base/index.ts';
import { decodeFrozen } from '../../proto/rpc/protocol.ts';
import { applyActions } from './apply.ts';
import { Transaction } from './transaction.ts';
import type { View } from './view.ts';

/** Returns the view that would result from a transaction, without storing anything. Throws the same errors as a real commit. */
export function previewTransaction(view: View, build: (tx: Transaction) => void): View {
  const tx = new Transaction(view, { now: Date.now, newId });
  build(tx);
  return viewAfter(tx);
}

/** Returns the view that would result from committing the changes that `tx` has so far. Throws the same errors as a real commit. */
export function viewAfter(tx: Transaction): View {
  return tx.size === 0 ? tx.view : applyActions(tx.view, decodeFrozen('Transaction', tx.encode('')).actions).view;
}
