import { AsyncLocalStorage } from 'node:async_hooks';
import { formatVersion, newerFormatMessage } from '../../proto/model/cluster/format-version.ts';
import type { StoredKind } from '../../proto/model/index.ts';
import { newId } from '../../proto/base/index.ts';
import { AppError, toAppError } from '../../proto/rpc/index.ts';
import { decodeFrozen } from '../../proto/rpc/protocol.ts';
import { applyActions } from './apply.ts';
import type { SnapshotOptions } from '../../proto/rpc/objects/snapshot.ts';
import { decodeView, encodeView } from './snapshot.ts';
import { Transaction, type TransactionContext } from './transaction.ts';
import { View } from './view.ts';
import { Watcher } from './watch.ts';

/** The most times that a transaction is built and proposed while it keeps conflicting with other writers. */
const attemptsMax = 20;
/** The size limits of one Raft log entry in `updateMany`. Larger entries would delay heartbeats and other writers. */
const entryActionsMax = 500;
const entryBytesMax = 1024 * 1024;
const bulkItemsMin = 128;

/** The interface through which the store proposes entries to Raft. */
export interface Proposer {
  /**
   * Resolves once the entry is committed and applied on this manager. Rejects if it was not committed, or if the outcome is unknown because
   * leadership was lost.
   */
  propose(entry: Uint8Array): Promise<unknown>;
}

export interface StoreOptions extends Partial<TransactionContext> {
  readonly proposer: Proposer;
  /** A function that a large `updateMany` awaits before each log entry, to leave time for other work. */
  readonly pace?: () => Promise<void>;
}

interface Pending {
  outcome: { version: number } | { error: AppError } | undefined;
}

interface Precondition {
  check: ((view: View) => void) | undefined;
}

/** The replicated state: reads are local and immediate, writes go through the proposer. */
export class Store {
  readonly #proposer: Proposer;
  readonly #pace: StoreOptions['pace'];
  readonly #context: TransactionContext;
  readonly #watchers = new Set<Watcher>();
  /** This manager's own proposals that have not been applied yet, by transaction ID. */
  readonly #pending = new Map<string, Pending>();
  readonly #precondition = new AsyncLocalStorage<Precondition | undefined>();
  #view = View.empty();

  constructor({ proposer, pace, now = Date.now, newId: makeId = newId }: StoreOptions) {
    this.#proposer = proposer;
    this.#pace = pace;
    this.#context = { now, newId: makeId };
  }

  /** The newest state that this manager has applied. */
  view(): View {
    return this.#view;
  }

  /**
   * Returns a watcher that yields every change after `watcher.view`. The watch ends on `close()`, on `break` from its loop, or when the
   * signal aborts. With `kinds`, changes to other kinds are left out, and do not wake the reader.
   */
  watch(options: { signal?: AbortSignal; kinds?: readonly StoredKind[] } = {}): Watcher {
    const close = (): void => watcher.close();
    const watcher = new Watcher(
      () => this.#view,
      (closed) => {
        this.#watchers.delete(closed);
        options.signal?.removeEventListener('abort', close);
      },
      options.kinds,
    );
    this.#watchers.add(watcher);
    options.signal?.addEventListener('abort', close, { once: true });
    if (options.signal?.aborted === true) watcher.close();
    return watcher;
  }

  /**
   * Runs `work`, and calls `check` at the start of every transaction that it builds, with the state that the transaction sees. An error
   * from `check` aborts the transaction. Background work that outlasts `work` is not checked.
   */
  async withPrecondition<Result>(check: (view: View) => void, work: () => Result): Promise<Awaited<Result>> {
    const precondition: Precondition = { check };
    try {
      return await this.#precondition.run(precondition, work);
    } finally {
      precondition.check = undefined;
    }
  }

  /**
   * Atomically stores the changes that `build` makes, and returns the store's version after them. After a conflict with another writer,
   * `build` runs again on the newer state, so it must have no side effects outside the transaction. An error that it throws is passed to
   * the caller. `actor` is the user who requested the change, and is recorded in its events.
   */
  async update(build: (tx: Transaction) => void, actor?: string): Promise<number> {
    for (let attempt = 1; ; attempt += 1) {
      const tx = new Transaction(this.#view, this.#context);
      this.#precondition.getStore()?.check?.(tx.view);
      build(tx);
      if (tx.size === 0) return this.#view.version;
      try {
        return await this.#propose(tx, actor);
      } catch (error) {
        const { code } = toAppError(error);
        const isConflict = code === 'conflict' || (code === 'alreadyExists' && tx.createsObjectIn(this.#view));
        if (!isConflict || attempt === attemptsMax) throw error;
      }
    }
  }

  /**
   * Calls `build` for each item and batches the changes into log entries of bounded size, for loops that write thousands of objects. Items
   * for which `build` throws `conflict` are skipped and returned. The caller will see the conflicting change and plan them again.
   */
  async updateMany<Item>(
    items: readonly Item[],
    build: (tx: Transaction, item: Item) => void,
    actor?: string,
  ): Promise<Item[]> {
    const leftOut: Item[] = [];
    for (let start = 0; start < items.length;) {
      if (items.length >= bulkItemsMin) await this.#pace?.();
      let end = start;
      let skipped: Item[] = [];
      await this.update((tx) => {
        end = start;
        skipped = [];
        let bytes = 0;
        for (; end < items.length && tx.size < entryActionsMax && bytes < entryBytesMax; end += 1) {
          const item = items[end] as Item;
          if (attempt(tx, () => build(tx, item))) bytes += tx.bytesOfAttempt();
          else skipped.push(item);
        }
      }, actor);
      leftOut.push(...skipped);
      start = end;
    }
    return leftOut;
  }

  async #propose(tx: Transaction, actor: string | undefined): Promise<number> {
    const id = this.#context.newId();
    const pending: Pending = { outcome: undefined };
    this.#pending.set(id, pending);
    try {
      // Leave the caller's precondition behind, because the work that a proposal sets off in Raft serves all writers.
      await this.#precondition.run(undefined, () => this.#proposer.propose(tx.encode(id, actor)));
    } finally {
      this.#pending.delete(id);
    }
    const { outcome } = pending;
    if (outcome === undefined) {
      throw new AppError('unavailable', 'the change may or may not have been stored; check before retrying');
    }
    if ('error' in outcome) throw outcome.error;
    return outcome.version;
  }

  /**
   * Called by Raft with committed entries, in order. A transaction that is rejected changes nothing, on this and on every other manager.
   */
  apply(entries: readonly { readonly data: Uint8Array }[]): void {
    for (const { data } of entries) this.#applyOne(data);
  }

  /** Called by Raft to take a snapshot. Streams the encoded state as of this call, while the store keeps accepting writes. */
  capture(): AsyncGenerator<Buffer> {
    return encodeView(this.#view);
  }

  /**
   * Called by Raft to replace the state with a snapshot. Throws `invalid`, and keeps the current state, if the snapshot is corrupt or
   * incomplete.
   */
  async restore(chunks: AsyncIterable<Uint8Array>, options?: SnapshotOptions): Promise<void> {
    this.#view = await decodeView(chunks, options);
    for (const watcher of this.#watchers) watcher.overflow();
  }

  #wakeWatchers(): void {
    for (const watcher of this.#watchers) watcher.wake();
  }

  #applyOne(data: Uint8Array): void {
    const { id, actions, actor, formatVersion: found } = decodeFrozen('Transaction', data);
    if (found > formatVersion) throw new Error(newerFormatMessage('the Raft log', found));
    const pending = this.#pending.get(id);
    try {
      const { view, events } = applyActions(this.#view, actions);
      this.#view = view;
      if (pending !== undefined) pending.outcome = { version: view.version };
      // Do not notify watchers of audit log entries. No component acts on them, and they are written in separate transactions.
      if (events[0]?.kind === 'AUDIT_ENTRY') return;
      const attributed = actor === '' ? events : events.map((event) => ({ ...event, actor }));
      for (const watcher of this.#watchers) watcher.push(attributed);
      // For a user's own write, defer waking the watchers so that the user gets the response first. The watchers still run before any timer
      // or I/O.
      if (pending !== undefined && actor !== '') queueMicrotask(() => process.nextTick(() => this.#wakeWatchers()));
      else this.#wakeWatchers();
    } catch (error) {
      // Any error other than an `AppError` is a bug. Rethrow it to stop this member, whose state might otherwise diverge from the other
      // members'.
      if (!(error instanceof AppError)) throw error;
      if (pending !== undefined) pending.outcome = { error };
    }
  }
}

function attempt(tx: Transaction, step: () => void): boolean {
  try {
    tx.attempt(step);
    return true;
  } catch (error) {
    if (toAppError(error).code === 'conflict') return false;
    throw error;
  }
}
