import type { Clock, Input } from '../../proto/base/index.ts';
import { changedTable, endsTransaction, multicastGroup, type Message } from '../host/index.ts';
import { kernelChanges } from './start-reconciler.ts';

/**
 * Notices when another program changes one of the agent's nftables tables. The kernel reports each transaction on the table, so that is the
 * case if there are more transactions than the agent made.
 */
export class OwnTable {
  readonly drift: Input;
  readonly #name: string;
  #ownTransactions = 0;
  #reportedTransactions = 0;
  /** Whether the transaction whose notifications are arriving has changed this table. */
  #touchesTable = false;

  constructor(clock: Clock, namespacePath: string, name: string) {
    this.#name = name;
    this.drift = kernelChanges(clock, {
      namespacePath,
      protocol: 'netfilter',
      groups: [multicastGroup.netfilter],
      matters: (messages) => this.#countTransactions(messages),
    });
  }

  /** Records a successful transaction of the agent. */
  wrote(): void {
    this.#ownTransactions++;
  }

  /** Returns whether another program may have changed the table since the last call. */
  takeDrift(): boolean {
    if (this.#reportedTransactions <= this.#ownTransactions) return false;
    this.#ownTransactions = this.#reportedTransactions;
    return true;
  }

  #countTransactions(messages: readonly Message[] | undefined): boolean {
    if (messages === undefined) this.#reportedTransactions = this.#ownTransactions + 1;
    for (const message of messages ?? []) {
      const isEnd = endsTransaction(message);
      if (isEnd && this.#touchesTable) this.#reportedTransactions++;
      this.#touchesTable = !isEnd && (this.#touchesTable || changedTable(message) === this.#name);
    }
    return this.#reportedTransactions > this.#ownTransactions;
  }
}
