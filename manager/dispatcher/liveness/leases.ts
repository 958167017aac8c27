import type { Log } from '../../../proto/base/index.ts';
import type { Lease } from '../../../proto/gen/tallship/v1/Lease.ts';
import type { LeaseRequest } from '../../../proto/gen/tallship/v1/LeaseRequest.ts';
import { mayHang } from '../../../proto/model/health/conditions.ts';
import { isFinal, isWanted, type Task } from '../../../proto/model/index.ts';
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import {
  expiryMsOf,
  holdsLease,
  leaseLabel,
  leaseMsOf,
  needsLease,
  outageTimingsOf,
} from '../../../proto/model/cluster/outage.ts';
import { isAgentStopped } from '../../../proto/model/cluster/shutdown.ts';
import { explainLastingLease } from '../../../proto/model/cluster/standby-renewal.ts';
import { fencedOff } from '../../../proto/model/cluster/lease-end.ts';
import { AppError, NotLeaderError } from '../../../proto/rpc/index.ts';
import { partsForTask, type View } from '../../store/index.ts';
import { findLeaseRival } from './lease-rival.ts';
import { revokeRenewals, type RevocationPorts } from './revocation.ts';
import { changedSets, withStandbys } from './standby-sets.ts';

const retryMs = 1000;
/** The shortest lease for a task whose agent has announced its exit. It covers a restart of the agent on a busy host. */
const restartLeaseMs = 30_000;

export interface LeaseOptions extends RevocationPorts {
  readonly log: Log;
  /** Returns what a task's volumes ask of its lease: a duration in place of the cluster's, and the sorted IDs of the nodes that may renew it. */
  readonly volumeLeaseOf?: (
    task: Task,
    view: View,
  ) => { durationMs: number | undefined; standbyIds: readonly string[] };
}

interface Holder {
  readonly durationMs: number;
  readonly isExpired: boolean;
  readonly cancel: () => void;
}

/**
 * Grants the leases without which a fenced task may not run, to tasks that have no rival. The store records which task holds a lease but
 * not its renewals, so a new leader assumes that every lease was renewed just before its term. Expiry is measured only with timers, because
 * the system clock may be wrong.
 */
export class Leases {
  readonly #options: LeaseOptions;
  /** The current lease holders, by task ID. Includes grants that the store has not committed yet. */
  readonly #holders = new Map<string, Holder>();
  /** Cancels the timer of each task that may be running on a restart lease. The task's ordinary lease cannot expire before that timer. */
  readonly #restarts = new Map<string, () => void>();
  /** The IDs of the tasks whose standby sets are being stored. */
  readonly #recordingSets = new Set<string>();
  #isStopped = false;

  constructor(options: LeaseOptions) {
    this.#options = options;
    for (const task of options.store.view().list('TASK').filter(holdsLease)) {
      this.#extend(task.id, leaseMsOf(task));
      if (task.hasRestartLease === true) this.#extendForRestart(task.id);
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const { cancel } of this.#holders.values()) cancel();
    for (const cancel of this.#restarts.values()) cancel();
  }

  async renew(nodeId: string, { taskId, standbySequence }: LeaseRequest): Promise<Lease> {
    const { store, confirmTerm, volumeLeaseOf } = this.#options;
    const isDeposed = (await confirmTerm?.()) === false;
    if (isDeposed || this.#isStopped) throw new NotLeaderError('this manager is no longer the leader');
    const view = store.view();
    const task = unfinished(view.get('TASK', taskId));
    const holder = this.#holders.get(taskId);
    if (task?.nodeId !== nodeId || !needsLease(task) || holder?.isExpired === true) {
      return { durationMs: 0, refusal: 'the task is no longer assigned to this node' };
    }
    // Refuse to renew for a node that is marked down. Its agent could renew without a session, but would then never learn that its task has
    // to stop. It keeps the standby nodes that it has, because it may only have missed a few heartbeats.
    if (view.get('NODE', nodeId)?.status.state === 'DOWN') {
      const held = task.standbySets?.sets.find(({ sequence }) => sequence === standbySequence);
      return { durationMs: 0, refusal: 'the node is down', ...withStandbys(held, leaseMsOf(task), view) };
    }
    // A task that hangs on a sick node never reports its end, so only the end of its lease can show that it no longer writes.
    if (!isWanted(task) && mayHang(view.get('NODE', nodeId), partsForTask(task, view)))
      return { durationMs: 0, refusal: 'the node is sick' };
    const refusal = holder === undefined ? this.#findRefusal(task, view) : undefined;
    if (refusal !== undefined) return { durationMs: 0, refusal };
    const { durationMs: wantedMs = outageTimingsOf(view.cluster()?.spec).fenceLeaseMs, standbyIds = [] } =
      volumeLeaseOf?.(task, view) ?? {};
    // Never shorten a lease, because the agent may miss this response and keep its earlier deadline.
    const durationMs = Math.max(holder?.durationMs ?? 0, wantedMs);
    this.#extend(taskId, durationMs);
    if (leaseMsOf(task) < durationMs) await this.#record(taskId, durationMs);
    // A leader that cannot write still renews leases, so the response has the stored set, and does not wait for the new one.
    if (changedSets(task, standbyIds, standbySequence) !== undefined)
      void this.#recordSets(taskId, standbyIds, standbySequence);
    const lease = { durationMs, refusal: '', ...withStandbys(task.standbySets?.sets.at(-1), durationMs, view) };
    if (durationMs >= restartLeaseMs || !isAgentStopped(view.get('NODE', nodeId))) return lease;
    this.#extendForRestart(taskId);
    await this.#recordRestart(taskId);
    return { ...lease, durationMs: restartLeaseMs };
  }

  async #recordSets(taskId: string, wantedIds: readonly string[], reported: number | undefined): Promise<void> {
    const { store, log } = this.#options;
    if (this.#recordingSets.has(taskId)) return;
    this.#recordingSets.add(taskId);
    try {
      await store.update((tx) => {
        const task = unfinished(tx.get('TASK', taskId));
        const sets = task && changedSets(task, wantedIds, reported);
        if (sets !== undefined && !this.#isStopped) tx.patch('TASK', taskId, { standbySets: { sets } });
      });
    } catch (err) {
      log.debug({ err, task: taskId }, "cannot record a lease's standby nodes; the next renewal tries again");
    } finally {
      this.#recordingSets.delete(taskId);
    }
  }

  #extendForRestart(taskId: string): void {
    const { clock, log } = this.#options;
    this.#restarts.get(taskId)?.();
    const cancel = clock.after(expiryMsOf(restartLeaseMs), () => {
      this.#restarts.delete(taskId);
      // If this write fails, the next leader only waits longer than it needs to.
      this.#recordRestart(taskId).catch((err: unknown) =>
        log.debug({ err, task: taskId }, 'cannot record the end of a restart lease'),
      );
    });
    this.#restarts.set(taskId, cancel);
  }

  async #recordRestart(taskId: string): Promise<void> {
    await this.#options.store.update((tx) => {
      if (this.#isStopped) throw new NotLeaderError('this manager is no longer the leader');
      if (tx.get('TASK', taskId) !== undefined)
        tx.patch('TASK', taskId, { hasRestartLease: this.#restarts.has(taskId) });
    });
  }

  #findRefusal(task: Task, view: View): string | undefined {
    if (task.desiredState !== 'RUNNING') return 'the task is not meant to run';
    const outdated = view
      .list('NODE')
      .find((node) => node.spec.role === 'MANAGER' && node.description.version !== '' && versionOf(node) < 2);
    if (outdated !== undefined) return `manager ${outdated.description.hostname} needs an upgrade to fence tasks`;
    const holders = [...this.#holders.keys()].flatMap((id) => unfinished(view.get('TASK', id)) ?? []);
    const rival = findLeaseRival(task, holders, view);
    return (
      rival && (explainLastingLease(rival, (id) => view.get('NODE', id)) ?? `task ${rival.id} may still be running`)
    );
  }

  async #record(taskId: string, durationMs: number): Promise<void> {
    await this.#options.store.update((tx) => {
      const task = unfinished(tx.get('TASK', taskId));
      if (task === undefined) throw new AppError('notFound', `task ${taskId} has ended`);
      const longestMs = Math.max(durationMs, leaseMsOf(task));
      tx.patch('TASK', taskId, { labels: { ...task.labels, [leaseLabel]: String(longestMs) } });
    });
  }

  #extend(taskId: string, durationMs: number): void {
    this.#holders.get(taskId)?.cancel();
    const cancel = this.#options.clock.after(expiryMsOf(durationMs), () => this.#revoke(taskId, durationMs));
    this.#holders.set(taskId, { durationMs, isExpired: false, cancel });
  }

  /** Ends a lease that the leader has not renewed in time. Until its standby nodes have answered, a renewal still saves the task. */
  #revoke(taskId: string, durationMs: number): void {
    const setCancel = (cancel: () => void): void =>
      void this.#holders.set(taskId, { durationMs, isExpired: false, cancel });
    if (this.#restarts.has(taskId))
      return setCancel(this.#options.clock.after(retryMs, () => this.#revoke(taskId, durationMs)));
    const renewed = new AbortController();
    setCancel(() => renewed.abort());
    revokeRenewals(taskId, this.#options, renewed.signal).then(
      () => (renewed.signal.aborted ? undefined : this.#expire(taskId)),
      () => undefined,
    );
  }

  /**
   * Shuts down a task whose lease has expired, which lets the orchestrator replace it. The task's node has killed the container by this
   * time.
   */
  async #expire(taskId: string): Promise<void> {
    const { store, clock, log } = this.#options;
    const expired = { durationMs: 0, isExpired: true, cancel: (): void => undefined };
    this.#holders.set(taskId, expired);
    try {
      await store.update((tx) => {
        const task = unfinished(tx.get('TASK', taskId));
        if (task === undefined || this.#isStopped) return;
        tx.patch('TASK', taskId, fencedOff(task, clock.now()));
      });
      this.#holders.delete(taskId);
    } catch (error) {
      if (this.#isStopped) return;
      log.warn({ err: error, task: taskId }, 'failed to record an expired lease; retrying');
      this.#holders.set(taskId, { ...expired, cancel: clock.after(retryMs, () => void this.#expire(taskId)) });
    }
  }
}

function unfinished(task: Task | undefined): Task | undefined {
  return task === undefined || isFinal(task.status.state) ? undefined : task;
}
