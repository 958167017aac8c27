import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from '../../proto/base/index.ts';
import type { Lease } from '../../proto/gen/tallship/v1/Lease.ts';
import { AppError, type Client } from '../../proto/rpc/index.ts';
import { readDeadline, uptimeMs, writeDeadline } from '../runtime/index.ts';
import { renewLease } from './task-lease.ts';

export interface FenceOptions {
  /** Empty after a reboot, which restarts the clock that deadlines refer to. */
  readonly runDirectory: string;
  /** Undefined while the agent has no session. */
  readonly leader: () => Pick<Client<'Dispatcher'>, 'renewLease'> | undefined;
}

const requestTimeoutMs = 4000;

/** Maintains the lease file of one fenced task, which the watchdogs of its containers read. */
export class Fence {
  readonly leaseFile: string;
  readonly #taskId: string;
  readonly #options: FenceOptions;
  #stop: (() => void) | undefined;

  constructor(taskId: string, options: FenceOptions) {
    this.leaseFile = join(options.runDirectory, 'leases', taskId);
    this.#taskId = taskId;
    this.#options = options;
  }

  get hasExpired(): boolean {
    const deadlineMs = readDeadline(this.leaseFile);
    return deadlineMs > 0 && deadlineMs <= uptimeMs();
  }

  /** Starts renewing the lease, and resolves at the first grant. */
  hold(onRefusal: (reason: string) => void): Promise<void> {
    return new Promise((resolve) => {
      const extend = (deadlineMs: number): void => {
        writeDeadline(this.leaseFile, deadlineMs);
        resolve();
      };
      this.#stop = renewLease({ clock: systemClock, uptimeMs, request: () => this.#request(), extend, onRefusal });
    });
  }

  /** Stops renewing. The container runs on until the deadline, which the next agent can extend. */
  leave(): void {
    this.#stop?.();
  }

  /** The task has ended, and its containers must not start again. */
  release(): void {
    this.leave();
    rmSync(this.leaseFile, { force: true });
  }

  async #request(): Promise<Lease> {
    const leader = this.#options.leader();
    if (leader === undefined) throw new AppError('unavailable', 'not connected to the leader');
    return leader.renewLease({ taskId: this.#taskId }, { timeoutMs: requestTimeoutMs });
  }
}
