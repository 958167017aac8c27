import type { Clock, Log } from '../../../proto/base/index.ts';
import type { Lease } from '../../../proto/gen/tallship/v1/Lease.ts';
import { mayHang } from '../../../proto/model/health/conditions.ts';
import { isFinal, isWanted, type Task } from '../../../proto/model/index.ts';
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import {
  clockRateMax,
  holdsLease,
  leaseLabel,
  leaseMsOf,
  needsLease,
  outageTimingsOf,
} from '../../../proto/model/cluster/outage.ts';
import { isAgentStopped } from '../../../proto/model/cluster/shutdown.ts';
import { describeFault } from '../../../proto/model/health/faults/fault.ts';
import { faultFields } from '../../../proto/model/health/recorded-faults.ts';
import { AppError, NotLeaderError } from '../../../proto/rpc/index.ts';
import { partsForTask, type Store, type View } from '../../store/index.ts';
import { findLeaseRival } from './lease-rival.ts';

/** The time that a node has to kill a container whose lease has expired. */
const killMsMax = 5000;
const retryMs = 1000;
/** The shortest lease for a task whose agent has announced its exit. It covers a restart of the agent on a busy host. */
const restartLeaseMs = 30_000;

export interface LeaseOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  /**
   * Asks a Raft quorum whether this manager is still the leader of its term. The confirmation must be obtained after the call begins. A
   * store without Raft omits this option.
   */
  readonly confirmTerm?: () => Promise<boolean>;
  /** Returns the lease duration that a task's volumes require, which overrides the cluster's default. */
  readonly volumeLeaseMsOf?: (task: Task, view: View) => number | undefined;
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

  async renew(nodeId: string, taskId: string): Promise<Lease> {
    const { store, confirmTerm, volumeLeaseMsOf } = this.#options;
    const isDeposed = (await confirmTerm?.()) === false;
    if (isDeposed || this.#isStopped) throw new NotLeaderError('this manager is no longer the leader');
    const view = store.view();
    const task = unfinished(view.get('TASK', taskId));
    const holder = this.#holders.get(taskId);
    if (task?.nodeId !== nodeId || !needsLease(task) || holder?.isExpired === true) {
      return { durationMs: 0, refusal: 'the task is no longer assigned to this node' };
    }
    // Refuse to renew for a node that is marked down. Its agent could renew without a session, but would then never learn that its task has
    // to stop.
    if (view.get('NODE', nodeId)?.status.state === 'DOWN') return { durationMs: 0, refusal: 'the node is down' };
    // A task that hangs on a sick node never reports its end, so only the expiry of its lease can show that it no longer writes.
    if (!isWanted(task) && mayHang(view.get('NODE', nodeId), partsForTask(task, view)))
      return { durationMs: 0, refusal: 'the node is sick' };
    const refusal = holder === undefined ? this.#findRefusal(task, view) : undefined;
    if (refusal !== undefined) return { durationMs: 0, refusal };
    const wantedMs = volumeLeaseMsOf?.(task, view) ?? outageTimingsOf(view.cluster()?.spec).fenceLeaseMs;
    // Never shorten a lease, because the agent may miss this response and keep its earlier deadline.
    const durationMs = Math.max(holder?.durationMs ?? 0, wantedMs);
    this.#extend(taskId, durationMs);
    if (leaseMsOf(task) < durationMs) await this.#record(taskId, durationMs);
    if (durationMs >= restartLeaseMs || !isAgentStopped(view.get('NODE', nodeId))) return { durationMs, refusal: '' };
    this.#extendForRestart(taskId);
    await this.#recordRestart(taskId);
    return { durationMs: restartLeaseMs, refusal: '' };
  }

  #extendForRestart(taskId: string): void {
    const { clock, log } = this.#options;
    this.#restarts.get(taskId)?.();
    const cancel = clock.after(restartLeaseMs * clockRateMax + killMsMax, () => {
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
    return rival === undefined ? undefined : `task ${rival.id} may still be running`;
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
    const cancel = this.#options.clock.after(durationMs * clockRateMax + killMsMax, () => void this.#expire(taskId));
    this.#holders.set(taskId, { durationMs, isExpired: false, cancel });
  }

  /**
   * Shuts down a task whose lease has expired, which lets the orchestrator replace it. The task's node has killed the container by this
   * time.
   */
  async #expire(taskId: string): Promise<void> {
    const { store, clock, log } = this.#options;
    const holder = this.#holders.get(taskId);
    if (holder !== undefined && this.#restarts.has(taskId))
      return void this.#holders.set(taskId, {
        ...holder,
        cancel: clock.after(retryMs, () => void this.#expire(taskId)),
      });
    const expired = { durationMs: 0, isExpired: true, cancel: (): void => undefined };
    this.#holders.set(taskId, expired);
    try {
      await store.update((tx) => {
        const task = unfinished(tx.get('TASK', taskId));
        if (task === undefined || this.#isStopped) return;
        const fault = { kind: 'fenced', params: {} } as const;
        const reason = { message: 'fenced', error: describeFault(fault), ...faultFields(fault) };
        tx.patch('TASK', taskId, {
          desiredState: task.desiredState === 'REMOVE' ? 'REMOVE' : 'SHUTDOWN',
          status: { ...task.status, ...reason, state: 'SHUTDOWN', healthy: false, atMs: clock.now() },
        });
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
