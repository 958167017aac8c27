import type { Clock } from '../../proto/base/index.ts';
import type { BackupConfig } from '../../proto/model/backups/backups.ts';
import { toAppError } from '../../proto/rpc/error.ts';

/** How often a repository that works is opened. Each time, one node runs restic for about a second and reads two small files. */
const periodMs = { directory: 120_000, remote: 300_000 };
/** How often a repository that has failed is opened. */
const retryMs = 30_000;
/** How soon the result of a running probe is looked for. */
const resultMs = 2000;
/** The number of consecutive failures that count as a fault. A single one may be a reboot or a hiccup of the network. */
const failuresMin = 2;

export interface RepositoryState {
  /** `unknown` until the first probe has ended, and while a failure is unconfirmed. */
  readonly state: 'ok' | 'failing' | 'unknown';
  readonly error: string;
  readonly askAgainAtMs: number;
}

/** Opens the backup repository now and then, so that its loss is noticed before a backup or a restore needs it. */
export class RepositoryProbe {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #open: () => Promise<void>;
  #repository = '';
  #endedAtMs = 0;
  #result: { readonly failures: number; readonly error: string } | undefined;
  #isRunning = false;

  /** `open` rejects if the repository cannot be opened. */
  constructor(clock: Pick<Clock, 'now'>, open: () => Promise<void>) {
    this.#clock = clock;
    this.#open = open;
  }

  /**
   * Returns the latest result, and starts the next probe if one is due.
   * With `isSuspect`, the first probe starts at once.
   */
  stateOf(config: BackupConfig, { isSuspect }: { isSuspect: boolean }): RepositoryState {
    const nowMs = this.#clock.now();
    const repository = JSON.stringify([config.repositoryId, config.target]);
    if (repository !== this.#repository)
      [this.#repository, this.#result, this.#endedAtMs] = [repository, undefined, nowMs];
    const { failures = 0, error = '' } = { ...this.#result };
    const isUrgent = this.#result === undefined && isSuspect;
    const pauseMs = failures > 0 ? retryMs : periodMs[config.target?.directory === undefined ? 'remote' : 'directory'];
    // Use the absolute difference, so that a clock which is set back does not suspend the probes.
    if (!this.#isRunning && (isUrgent || Math.abs(nowMs - this.#endedAtMs) >= pauseMs)) void this.#probe(failures);
    const state = failures >= failuresMin ? 'failing' : this.#result?.failures === 0 ? 'ok' : 'unknown';
    return { state, error, askAgainAtMs: this.#isRunning ? nowMs + resultMs : this.#endedAtMs + pauseMs };
  }

  async #probe(failures: number): Promise<void> {
    const repository = this.#repository;
    this.#isRunning = true;
    const result = await this.#open().then(
      () => ({ failures: 0, error: '' }),
      (error: unknown) => ({ failures: failures + 1, error: toAppError(error).message }),
    );
    this.#isRunning = false;
    if (repository === this.#repository) [this.#result, this.#endedAtMs] = [result, this.#clock.now()];
  }
}
