import type { Clock, Log } from '../../proto/base/index.ts';
import type { RepositoryFault } from '../../proto/gen/tallship/v1/RepositoryFault.ts';
import { backupConfigId, isRestorable, type BackupConfig } from '../../proto/model/backups/backups.ts';
import { wasCancelled } from '../../proto/model/legacy/error-kinds.ts';
import { NotLeaderError, toAppError } from '../../proto/rpc/index.ts';
import { repositoryHostOf } from '../protection/index.ts';
import { clusterVersion, type ChangeEvent, type Store, type View } from '../store/index.ts';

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
  readonly fault: RepositoryFault | undefined;
  readonly isRunning: boolean;
  readonly askAgainAtMs: number;
}

export interface RepositoryProbeOptions {
  readonly store: Store;
  readonly clock: Pick<Clock, 'now'>;
  readonly log: Log;
  /** Rejects if the repository cannot be opened. */
  readonly open: () => Promise<void>;
  /** Called when the state has changed in a way that the entries must show at once. */
  readonly onChange: () => void;
}

/**
 * Opens the backup repository now and then, so that its loss is noticed before a backup or a restore needs it. A fault is stored, so that
 * only a probe or a backup that succeeds can end it, and an election cannot.
 */
export class RepositoryProbe {
  readonly #options: RepositoryProbeOptions;
  #repository = '';
  #endedAtMs = 0;
  /** The number of consecutive failures. It is undefined until this leader has a result. */
  #failures: number | undefined;
  #fault: RepositoryFault | undefined;
  /** The probe whose result counts. One that was started before the latest news of the repository is ignored. */
  #running: { readonly followsFailure: boolean } | undefined;

  constructor(options: RepositoryProbeOptions) {
    this.#options = options;
  }

  /** Whether a restore can read the repository, as far as the probes tell. */
  get access(): 'open' | 'in-doubt' | 'unreachable' {
    if (this.#selectCurrent() && this.#fault !== undefined) return 'unreachable';
    return this.#isInDoubt ? 'in-doubt' : 'open';
  }

  /** Whether a backup or a restore has failed, and the probe that tells whether the repository is to blame has not ended. */
  get #isInDoubt(): boolean {
    return this.#running?.followsFailure === true;
  }

  /**
   * Returns the latest result, and starts the next probe if one is due.
   * With `isSuspect` or a stored fault, the first probe starts at once.
   */
  stateOf(config: BackupConfig, { isSuspect }: { isSuspect: boolean }): RepositoryState {
    const nowMs = this.#options.clock.now();
    this.#select(config);
    const fault = this.#fault;
    const isUrgent = this.#failures === undefined && (isSuspect || fault !== undefined);
    const pauseMs = this.#failures
      ? retryMs
      : periodMs[config.target?.directory === undefined ? 'remote' : 'directory'];
    // Use the absolute difference, so that a clock which is set back does not suspend the probes.
    if (this.#running === undefined && (isUrgent || Math.abs(nowMs - this.#endedAtMs) >= pauseMs))
      void this.#probe({ followsFailure: false });
    const state = fault === undefined ? (this.#failures === 0 ? 'ok' : 'unknown') : 'failing';
    const isRunning = this.#running !== undefined;
    return { state, fault, isRunning, askAgainAtMs: isRunning ? nowMs + resultMs : this.#endedAtMs + pauseMs };
  }

  /** Takes a saved backup for a probe that succeeded, and starts a probe after a backup or a restore that failed. */
  observe({ kind, action, object, previous }: ChangeEvent): void {
    if (action !== 'updated' || previous === undefined) return;
    if (kind === 'RESTORE' && object.status.phase !== previous.status.phase)
      if (object.status.phase === 'RESTORE_FAILED' && !wasCancelled(object.status)) this.suspect();
    if (kind !== 'BACKUP_RUN' || previous.state !== 'BACKUP_RUNNING') return;
    if (object.state === 'BACKUP_FAILED' && object.isCancelled !== true) this.suspect();
    else if (isRestorable(object) && !isRestorable(previous) && this.#selectCurrent()) this.#end(0, '');
  }

  /** Starts a probe at once, because something that needed the repository has failed. That counts as the first failure. */
  suspect(): void {
    const host = repositoryHostOf(this.#options.store.view());
    // The loss of the directory's node is reported without a probe, and ends when that node is back.
    if ((host !== undefined && host.node?.status.state !== 'READY') || !this.#selectCurrent()) return;
    void this.#probe({ followsFailure: true });
    this.#options.onChange();
  }

  /** Returns false if backups are off. */
  #selectCurrent(): boolean {
    const config = this.#options.store.view().get('BACKUP_CONFIG', backupConfigId);
    if (config?.target === undefined || config.paused !== '') return false;
    this.#select(config);
    return true;
  }

  #select(config: BackupConfig): void {
    if (keyOf(config) === this.#repository) return;
    [this.#repository, this.#fault, this.#endedAtMs] = [keyOf(config), config.fault, this.#options.clock.now()];
    [this.#failures, this.#running] = [undefined, undefined];
  }

  async #probe(probe: { readonly followsFailure: boolean }): Promise<void> {
    this.#running = probe;
    const error = await this.#options.open().then(() => undefined, toAppError);
    // A probe that the end of the term has aborted says nothing about the repository.
    if (this.#running !== probe || error instanceof NotLeaderError) return;
    // Only a probe puts off the next one. Frequent backups would otherwise keep a bucket's protection from being tested again.
    this.#endedAtMs = this.#options.clock.now();
    if (error === undefined) this.#end(0, '');
    else this.#end(probe.followsFailure ? failuresMin : (this.#failures ?? 0) + 1, error.message);
  }

  #end(failures: number, error: string): void {
    const { clock, log, onChange } = this.#options;
    const [before, wasInDoubt] = [this.#fault, this.#isInDoubt];
    const isFaulty = failures >= (before === undefined ? failuresMin : 1);
    this.#fault = isFaulty ? { error, sinceMs: before?.sinceMs ?? Math.floor(clock.now()) } : undefined;
    [this.#failures, this.#running] = [failures, undefined];
    this.#save().catch((err: unknown) => log.warn({ err }, 'cannot store the state of the backup repository'));
    if (wasInDoubt || isFaulty !== (before !== undefined)) onChange();
  }

  /** Stores the start or the end of a fault. If that fails, the end of the next probe tries again. */
  async #save(): Promise<void> {
    const { store } = this.#options;
    const outdatedIn = (view: View): BackupConfig | undefined => {
      const config = view.get('BACKUP_CONFIG', backupConfigId);
      if (config === undefined || keyOf(config) !== this.#repository || clusterVersion(view) < 5) return undefined;
      return config.fault?.sinceMs === this.#fault?.sinceMs ? undefined : config;
    };
    if (outdatedIn(store.view()) === undefined) return;
    await store.update((tx) => {
      const config = outdatedIn(tx.view);
      if (config === undefined) return;
      const { fault: _old, ...kept } = config;
      tx.put('BACKUP_CONFIG', { ...kept, ...(this.#fault && { fault: this.#fault }) });
    });
  }
}

function keyOf({ repositoryId, target }: BackupConfig): string {
  return JSON.stringify([repositoryId, target]);
}
