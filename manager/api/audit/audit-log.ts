import { Metadata } from '@grpc/grpc-js';
import { newId, Reconciler, type Clock, type Log } from '../../../proto/base/index.ts';
import type { AuditEntry, AuditEntryInput } from '../../../proto/gen/tallship/v1/AuditEntry.ts';
import { auditRetentionMsOf } from '../../../proto/model/rights/audit.ts';
import { AppError, type Implementation } from '../../../proto/rpc/index.ts';
import type { RaftNode } from '../../raft/index.ts';
import { clusterVersion, type AgreedDate, type Store } from '../../store/index.ts';
import type { LeaderClient } from '../leader-client.ts';
import { surplusEntries } from './retention.ts';

export type AuditRecord = Pick<AuditEntry, 'actor' | 'action' | 'stack' | 'object' | 'outcome' | 'reason'>;

export interface AuditLogOptions {
  readonly store: Store;
  readonly raft: Pick<RaftNode, 'linearizableRead'>;
  readonly leader: Pick<LeaderClient, 'isLeading' | 'to'>;
  readonly clock: Clock;
  readonly date: Pick<AgreedDate, 'now'>;
  readonly log: Pick<Log, 'warn'>;
}

const batchPeriodMs = 500;
const appendTimeoutMs = 10_000;
const pendingMax = 10_000;
export const textLengthMax = 300;
const repeatWindowMs = 60_000;
/** How many failures are recorded for each actor within `repeatWindowMs`. */
const failuresMax = 20;
/** How many of those failures may be identical, so that a client's retries leave room for its other failures. */
const identicalFailuresMax = 5;
/** Old entries are pruned only after this many new entries or this much time, because pruning reads the whole log. */
const prunePeriod = { entries: 500, ms: 3_600_000 };

/** Collects the entries of one manager, and stores them through the leader. */
export class AuditLog {
  readonly #options: AuditLogOptions;
  readonly #writer: Reconciler;
  readonly #pending: AuditEntryInput[] = [];
  /** A counter in the entry ID, which orders entries that are recorded in the same millisecond. */
  #sequence = 0;
  readonly #idSuffix = newId().slice(0, 8);
  #window = { startMs: 0, seen: new Map<string, number>(), failures: new Map<string, number>() };
  #pruned = { atMs: 0, count: 0 };
  #cancelPause: (() => void) | undefined;
  #droppedCount = 0;

  constructor(options: AuditLogOptions) {
    this.#options = options;
    this.#writer = new Reconciler({
      reconcile: (signal) => this.#write(signal),
      clock: options.clock,
      periodMs: prunePeriod.ms,
      backoff: { firstMs: batchPeriodMs, maxMs: 2 * batchPeriodMs },
      onError: (error) => options.log.warn({ err: error }, 'cannot store audit entries yet'),
    });
    this.#writer.markDirty();
  }

  readonly service: Implementation<'Audit'> = {
    ListAudit: async ({ sinceMs, untilMs }, { signal }) => {
      const { store, raft, clock } = this.#options;
      await this.flush();
      await raft.linearizableRead(signal);
      if (!this.#isEnabled) throw new AppError('unsupported', 'the audit log starts once all managers are upgraded');
      const fromMs = Math.max(sinceMs, clock.now() - this.#retentionMs);
      const entries = store.view().list('AUDIT_ENTRY');
      return { entries: entries.filter(({ atMs }) => atMs >= fromMs && atMs <= (untilMs || Infinity)) };
    },
    // The handler has nothing to do, because the audit interceptor records the call.
    ReportAction: async () => ({}),
    AppendAudit: async ({ entries }) => {
      if (this.#isEnabled) await this.#append(entries);
      return {};
    },
  };

  /**
   * Queues the entries that `describe` returns, without blocking or throwing. Failures are limited for each minute. With
   * `isRepetitive`, identical successful actions are recorded once a minute.
   */
  record(describe: () => readonly AuditRecord[], { isRepetitive = false } = {}): void {
    if (!this.#isEnabled) return;
    try {
      for (const record of describe().map(shorten)) {
        const admitted = isRepetitive || isFailure(record) ? this.#limit(record) : record;
        if (admitted !== undefined) this.#enqueue(admitted);
      }
    } catch (error) {
      this.#options.log.warn({ err: error }, 'cannot describe a call for the audit log');
    }
  }

  /** Makes one attempt to store the pending entries, and ignores a failure. */
  async flush(): Promise<void> {
    if (this.#pending.length > 0) await this.#writer.run().catch(() => undefined);
  }

  async stop(): Promise<void> {
    await this.flush();
    this.#cancelPause?.();
    await this.#writer.stop();
  }

  get #isEnabled(): boolean {
    const view = this.#options.store.view();
    return view.count('CLUSTER') > 0 && clusterVersion(view) >= 4;
  }

  get #retentionMs(): number {
    return auditRetentionMsOf(this.#options.store.view().cluster()?.spec);
  }

  #limit(record: AuditRecord): AuditRecord | undefined {
    const nowMs = this.#options.clock.now();
    if (Math.abs(nowMs - this.#window.startMs) >= repeatWindowMs)
      this.#window = { startMs: nowMs, seen: new Map(), failures: new Map() };
    const { seen, failures } = this.#window;
    const key = JSON.stringify(record);
    const count = isFailure(record) ? (failures.get(record.actor) ?? 0) + 1 : 0;
    const repeats = seen.get(key) ?? 0;
    if (repeats >= (isFailure(record) ? identicalFailuresMax : 1) || count > failuresMax + 1) return undefined;
    seen.set(key, repeats + 1);
    if (count > 0) failures.set(record.actor, count);
    if (count <= failuresMax) return record;
    return { ...record, reason: `more than ${failuresMax} failures in a minute; the rest are not recorded` };
  }

  #enqueue(record: AuditRecord): void {
    if (this.#pending.length >= pendingMax) {
      this.#droppedCount += 1;
      return;
    }
    const atMs = Math.floor(this.#options.clock.now());
    this.#sequence += 1;
    const id = [atMs, this.#sequence].map((part) => part.toString(36).padStart(9, '0')).join('') + this.#idSuffix;
    this.#pending.push({ ...record, id, atMs });
    if (this.#cancelPause === undefined) this.#startBatch();
  }

  #startBatch(): void {
    this.#writer.markDirty();
    this.#cancelPause = this.#options.clock.after(batchPeriodMs, () => {
      this.#cancelPause = undefined;
      if (this.#pending.length > 0) this.#startBatch();
    });
  }

  async #write(stopped: AbortSignal): Promise<void> {
    const { leader, log } = this.#options;
    const entries = [...this.#pending];
    if (leader.isLeading) await this.#append(entries);
    else if (entries.length > 0) {
      const signal = AbortSignal.any([stopped, AbortSignal.timeout(appendTimeoutMs)]);
      const context = { peer: 'local', signal, metadata: new Metadata(), address: '' } as const;
      await leader.to('Audit', context).appendAudit({ entries });
    }
    this.#pending.splice(0, entries.length);
    if (this.#droppedCount > 0) log.warn({ count: this.#droppedCount }, 'dropped audit entries: the queue was full');
    this.#droppedCount = 0;
  }

  async #append(entries: readonly AuditEntryInput[]): Promise<void> {
    const { store, clock, date } = this.#options;
    await store.updateMany(entries, (tx, entry) => {
      // Skip entries that are already stored, because a follower sends a batch again if the response was lost.
      if (tx.get('AUDIT_ENTRY', entry.id ?? '') === undefined) tx.create('AUDIT_ENTRY', entry);
    });
    const view = store.view();
    const count = view.count('AUDIT_ENTRY');
    const isDue = Math.abs(clock.now() - this.#pruned.atMs) >= prunePeriod.ms;
    if (!isDue && count < this.#pruned.count + prunePeriod.entries) return;
    const surplus = surplusEntries(view.list('AUDIT_ENTRY'), date.now() - this.#retentionMs);
    this.#pruned = { atMs: clock.now(), count: count - surplus.length };
    await store.updateMany(surplus, (tx, { id }) => void tx.remove('AUDIT_ENTRY', id));
  }
}

/** Whether the action was refused or failed. An unknown outcome is not a failure, because the action may have taken effect. */
function isFailure({ outcome }: AuditRecord): boolean {
  return outcome === 'refused' || outcome === 'failed';
}

function shorten({ action, stack, object, reason, ...rest }: AuditRecord): AuditRecord {
  const cut = (text: string): string =>
    text.length > textLengthMax ? `${text.slice(0, textLengthMax).toWellFormed()}…` : text;
  return { ...rest, action: cut(action), stack: cut(stack), object: cut(object), reason: cut(reason) };
}
