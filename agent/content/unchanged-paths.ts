import type { Clock, Log } from '../../proto/base/index.ts';
import type { TreeLocation } from './merge.ts';
import type { SyncState } from './sync-state.ts';
import { TreeWatch } from './tree-watch.ts';

export interface UnchangedPathsOptions {
  /** Runs `work` while no merge writes to the path. */
  readonly exclusively: (path: string, work: () => Promise<void>) => Promise<void>;
  readonly locationOf: (path: string) => TreeLocation;
  /** The sync state of a path, or undefined if no deploy has filled it. */
  readonly stateOf: (path: string) => Promise<SyncState | undefined>;
  readonly clock: Clock;
  readonly log: Log;
}

interface Followed {
  readonly watch: TreeWatch;
  /** The sync state that the watch compares with, as JSON. */
  readonly state: string;
  /** Cancels the check that is due. */
  cancel?: (() => void) | undefined;
}

/** How long events are collected, so that a file which is rewritten with the same content is not caught half written. */
const settleMs = 250;

/** Knows which data paths of projects hold exactly the files of their last snapshot. A path that it does not follow counts as changed. */
export class UnchangedPaths {
  readonly #options: UnchangedPathsOptions;
  readonly #followed = new Map<string, Followed>();
  /** The paths that did not exist when they were examined. The runtime creates them for a container. */
  readonly #awaited = new Set<string>();
  readonly #listeners = new Set<() => void>();

  constructor(options: UnchangedPathsOptions) {
    this.#options = options;
  }

  has(path: string): boolean {
    return this.#followed.has(path);
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Compares the whole path with its merge base, and follows it if they match. Never rejects. */
  examine(path: string): Promise<void> {
    this.#followed.get(path)?.watch.distrust();
    return this.#check(path);
  }

  /** Call this when a container that mounts the path has started or stopped. */
  noteContainer(path: string, action: 'start' | 'die'): void {
    if (action === 'start' ? this.#awaited.has(path) : this.has(path)) void this.examine(path);
  }

  /** Stops following a path whose data is being replaced. */
  forget(path: string): void {
    this.#set(path, undefined);
  }

  #check(path: string): Promise<void> {
    return this.#options
      .exclusively(path, () => this.#compare(path))
      .catch((err: unknown) => {
        this.forget(path);
        this.#options.log.warn({ err, path }, 'cannot watch project files, so they count as written');
      });
  }

  async #compare(path: string): Promise<void> {
    const state = await this.#options.stateOf(path);
    if (state === undefined) this.#awaited.add(path);
    else this.#awaited.delete(path);
    if (state?.isExact !== true || state.isSeeding) return this.forget(path);
    const known = this.#followed.get(path);
    const followed = known?.state === JSON.stringify(state) ? known : this.#follow(path, state);
    let isUnchanged = false;
    try {
      isUnchanged = await followed.watch.check();
    } finally {
      if (!isUnchanged) end(followed);
    }
    // A path that was forgotten during the check has other data now.
    if (known !== this.#followed.get(path)) return end(followed);
    this.#set(path, isUnchanged ? followed : undefined);
  }

  #follow(path: string, state: SyncState): Followed {
    const onEvent = (): void => {
      followed.cancel ??= this.#options.clock.after(settleMs, () => {
        followed.cancel = undefined;
        void this.#check(path);
      });
    };
    const watch = new TreeWatch({ ...this.#options.locationOf(path), base: state.base, onEvent });
    const followed: Followed = { watch, state: JSON.stringify(state) };
    return followed;
  }

  #set(path: string, followed: Followed | undefined): void {
    const before = this.#followed.get(path);
    if (before === followed) return;
    if (before !== undefined) end(before);
    if (followed === undefined) this.#followed.delete(path);
    else this.#followed.set(path, followed);
    if (before === undefined || followed === undefined) for (const listener of this.#listeners) listener();
  }
}

function end({ watch, cancel }: Followed): void {
  cancel?.();
  watch[Symbol.dispose]();
}
