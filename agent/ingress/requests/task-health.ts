import type { Clock } from '../../../proto/base/index.ts';
import type { Failure } from './task-probe.ts';
import { isWorking, VisitorRecord, type Traffic } from './visitor-record.ts';

export interface TaskHealthOptions {
  readonly clock: Clock;
  readonly probe: (options: { triesOthers: boolean; signal: AbortSignal }) => Promise<Failure | undefined>;
  readonly onChange: () => void;
}

/** A task that is stopping, or whose network is not set up yet, fails one probe but not two. */
const confirmMs = 2000;
const reprobeMs = 5000;
/** A deploy waits this long at most for the first probe. */
const firstProbeMsMax = 2000;
/** A deploy waits this long at most for more requests to a new task that has failed its first ones. */
const firstRequestsMsMax = 20_000;

export const failingRequests: Failure = {
  kind: 'errors',
  reason: 'most requests end with a 5xx status or without a response',
};

/**
 * Whether one task serves one backend of this node's proxy. The task is probed when it is added, when the counters suggest a fault,
 * and for as long as it fails. Requests that succeed overrule a probe, which asks for only one path.
 */
export class TaskHealth {
  readonly visitors = new VisitorRecord();
  /** The first reading is only a baseline: its requests may have gone to another task, port or path. */
  hasBaseline = false;
  readonly #options: TaskHealthOptions;
  readonly #stop = new AbortController();
  readonly #cancelGrace: () => void;
  readonly #addedAtMs: number;
  #isUnprobed = true;
  #isInDoubt = false;
  #probed: Failure | undefined;
  #unconfirmed: Failure | undefined;
  /** Counts the readings with successful requests, so that a probe can tell whether one has overtaken it. */
  #successes = 0;
  #isProbing = false;
  #cancelProbe: (() => void) | undefined;

  constructor(options: TaskHealthOptions) {
    this.#options = options;
    this.#addedAtMs = options.clock.now();
    this.#cancelGrace = options.clock.after(firstProbeMsMax, () => this.#change(() => (this.#isUnprobed = false)));
    void this.#probe({ isFirst: true });
  }

  /** Its first probe has not ended, or that probe or its first requests suggest a fault that is yet to be confirmed. */
  get isNew(): boolean {
    return this.#isUnprobed || this.#isInDoubt;
  }

  get failure(): Failure | undefined {
    return this.#probed ?? (this.visitors.isFailing ? failingRequests : undefined);
  }

  observe(traffic: Traffic): void {
    if (!this.hasBaseline) return void (this.hasBaseline = true);
    const { started, requests, errors, isDown } = traffic;
    const nowMs = this.#options.clock.now();
    this.#change(() => {
      this.visitors.add(traffic, nowMs);
      const isYoung = nowMs - this.#addedAtMs < firstRequestsMsMax;
      this.#isInDoubt = isYoung && this.failure === undefined && this.visitors.hasOnlyFailed;
      if (!isWorking(traffic)) return;
      this.#successes += 1;
      this.#probed = this.#unconfirmed = undefined;
      this.#isUnprobed = false;
    });
    const isSuspect = isDown || (requests === errors && started + errors > 0);
    if (isSuspect && this.#cancelProbe === undefined) void this.#probe();
  }

  stop(): void {
    this.#stop.abort();
    this.#cancelGrace();
    this.#cancelProbe?.();
  }

  async #probe({ isFirst = false } = {}): Promise<void> {
    if (this.#isProbing) return;
    const { clock, probe } = this.#options;
    const { signal } = this.#stop;
    const successes = this.#successes;
    this.#isProbing = true;
    const result = await probe({ triesOthers: this.#probed === undefined, signal });
    this.#isProbing = false;
    if (signal.aborted) return;
    const failure = successes === this.#successes ? result : undefined;
    this.#cancelGrace();
    this.#change(() => {
      const isCertain = failure?.kind === 'protocol' || failure?.kind === 'stalled' || this.#unconfirmed !== undefined;
      if (failure === undefined || (isCertain && !isSameFault(this.#probed, failure))) this.#probed = failure;
      this.#unconfirmed = failure;
      this.#isUnprobed = (this.#isUnprobed || isFirst) && failure !== undefined && this.#probed === undefined;
    });
    if (failure === undefined) return;
    this.#cancelProbe = clock.after(this.#probed === undefined ? confirmMs : reprobeMs, () => {
      this.#cancelProbe = undefined;
      if (this.#unconfirmed !== undefined) void this.#probe();
    });
  }

  #change(apply: () => void): void {
    const state = (): unknown[] => [this.failure, this.isNew, this.visitors.failedRequests, this.visitors.isServing];
    const before = state();
    apply();
    if (state().some((value, at) => value !== before[at])) this.#options.onChange();
  }
}

/** Only the first probes try other protocols, so a later one knows less about the same fault. */
function isSameFault(known: Failure | undefined, next: Failure): boolean {
  return known?.kind === next.kind || (known?.kind === 'protocol' && next.kind === 'closed');
}
