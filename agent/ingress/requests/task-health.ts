import type { Clock } from '../../../proto/base/index.ts';
import { isEqual } from '../../../proto/model/index.ts';
import { failingStatuses } from '../../../proto/model/routes/request-stats.ts';
import type { Answer, Failure, ProbeResult } from './task-probe.ts';
import type { Member } from './task-rotation.ts';
import { isWorking, VisitorRecord, type Traffic } from './visitor-record.ts';

export interface TaskHealthOptions {
  readonly clock: Clock;
  readonly probe: (options: { triesOthers: boolean; signal: AbortSignal }) => Promise<ProbeResult>;
  readonly onChange: () => void;
  /** The longest time that earlier tasks of the service needed to pass a probe. Undefined if the proxy has seen none of them start. */
  readonly usualStartMs?: () => number | undefined;
  /** Called when the task first passes a probe, with the time that it needed. A task that needed more than `startMs` is left out. */
  readonly onStarted?: (durationMs: number) => void;
}

/**
 * The delay before a second probe confirms a failure. A task that is stopping, or whose network is not set up yet, fails one probe but not
 * two.
 */
const confirmMs = 2000;
const reprobeMs = 5000;
const reprobeMsMax = 24 * 3600_000;
/**
 * The probe interval for a task that fails probes but serves real requests, once `startMs` has passed. It is long, because the probed path
 * may always fail.
 */
const overruledReprobeMs = 60_000;
const startMs = 90_000;
/**
 * A task is overdue once it has answered HTTP 500 for `factor` times the usual start time, and for at least `msMin`. The statuses 502, 503
 * and 504 never count, because servers use them to say that the app behind them is not ready yet.
 */
const overdue = { status: 500, factor: 2, msMin: 30_000 };
/** The shortest time between probes of a task that passed its probe, but has begun to answer most visitors with a 4xx status. */
const rejectingReprobeMs = 60_000;
/** A deploy waits this long at most for more requests to a new task that has failed its first ones. */
const firstRequestsMsMax = 20_000;

export const failingRequests: Failure = {
  kind: 'errors',
  reason: 'many requests end with a 5xx status or without a response',
};

/**
 * Tracks whether one task serves one backend of this node's proxy. The task is probed when it is added, when the counters suggest a fault,
 * and for as long as it fails. Successful requests overrule a failed probe, which tests only one path; the probe's failure is then reported
 * only as `flaw`.
 */
export class TaskHealth {
  readonly visitors = new VisitorRecord();
  /**
   * Whether the first reading was taken. That reading is only a baseline, because its requests may have gone to another task, port or path.
   */
  hasBaseline = false;
  /** Where the last probe without a failure has ended, for each route. */
  answers: readonly Answer[] = [];
  /** Whether the task fails for a reason other than a slow start; see `overdue`. */
  isOverdue = false;
  readonly #options: TaskHealthOptions;
  readonly #stop = new AbortController();
  #addedAtMs: number;
  #probedAtMs = 0;
  #hasStarted = false;
  /** Since when every probe has been answered with HTTP 500. */
  #errorsSinceMs: number | undefined;
  #isUnprobed = true;
  #isInDoubt = false;
  #probed: Failure | undefined;
  #unconfirmed: Failure | undefined;
  /** Whether the latest real requests succeeded, which overrules a failed probe. */
  #isOverruled = false;
  #isProbing = false;
  /** Whether the running probe began before the last call of `renew`. */
  #isProbeOutdated = false;
  #cancelProbe: (() => void) | undefined;

  constructor(options: TaskHealthOptions) {
    this.#options = options;
    this.#addedAtMs = options.clock.now();
    void this.#probe();
  }

  /**
   * Whether the task's health is still undecided: its first probe has not ended, or that probe or its first requests suggest an unconfirmed
   * fault.
   */
  get isNew(): boolean {
    return this.#isUnprobed || this.#isInDoubt;
  }

  get failure(): Failure | undefined {
    if (this.#probed !== undefined && !this.#isOverruled) return this.#probed;
    return this.visitors.isFailing ? failingRequests : undefined;
  }

  /** The probe's failure, even if real requests succeed. A failed connection is omitted, because it may be this node's fault. */
  get flaw(): Failure | undefined {
    return this.#probed?.kind === 'unreachable' ? undefined : this.#probed;
  }

  /** The probe's verdict, for comparing the task with its peers. */
  get standing(): Member['probe'] {
    if (this.flaw !== undefined && !this.#isOverruled) return 'failed';
    return this.#isUnprobed || this.#unconfirmed !== undefined ? 'doubtful' : 'passed';
  }

  observe(traffic: Traffic): void {
    if (!this.hasBaseline) return void (this.hasBaseline = true);
    const { started, requests, errors, isDown } = traffic;
    const isSuspect = isDown || (requests === errors && started + errors > 0);
    const wasOverruled = this.#isOverruled;
    this.#change(() => {
      this.visitors.add(traffic, this.#options.clock.now());
      this.#isInDoubt = this.#ageMs < firstRequestsMsMax && this.failure === undefined && this.visitors.isSuspect;
      if (isWorking(traffic)) this.#isOverruled = true;
      else if (isSuspect) this.#isOverruled = false;
    });
    // Keep the answers current, because the next release is compared with them. An app may begin to demand a login after its setup.
    const isRejecting =
      2 * (traffic.rejected ?? 0) > requests && this.#options.clock.now() - this.#probedAtMs >= rejectingReprobeMs;
    const awaitsProbe = this.#cancelProbe !== undefined && this.#unconfirmed !== undefined;
    if ((isSuspect && (wasOverruled || !awaitsProbe)) || (isRejecting && this.#cancelProbe === undefined))
      void this.#probe();
  }

  /**
   * Treats the task as new and probes it again. Call this when different clients begin to reach the task, as after maintenance mode, or
   * when a service behind it has changed. The task keeps its current health until the probe has a result.
   */
  renew(): void {
    this.#addedAtMs = this.#options.clock.now();
    this.#isUnprobed = true;
    this.#isProbeOutdated = this.#isProbing;
    void this.#probe();
  }

  stop(): void {
    this.#stop.abort();
    this.#cancelProbe?.();
  }

  get #ageMs(): number {
    return this.#options.clock.now() - this.#addedAtMs;
  }

  async #probe(): Promise<void> {
    if (this.#isProbing) return;
    const { clock, probe } = this.#options;
    const { signal } = this.#stop;
    this.#cancelProbe?.();
    this.#cancelProbe = undefined;
    this.#isProbing = true;
    this.#isProbeOutdated = false;
    const { failure, answers = [] } = await probe({ triesOthers: this.#probed === undefined, signal });
    this.#isProbing = false;
    if (signal.aborted) return;
    if (this.#isProbeOutdated) return this.#probe();
    this.#probedAtMs = clock.now();
    this.#change(() => {
      const isConfirming = failure !== undefined && this.#unconfirmed === undefined;
      if (!isConfirming && !isEqual(answers, this.answers)) this.answers = answers;
      const isCertain = failure?.kind === 'protocol' || failure?.kind === 'stalled' || this.#unconfirmed !== undefined;
      // A probe that has passed before and fails now shows that the task has changed since its last successful requests.
      if (failure !== undefined && isCertain && this.#probed === undefined && this.#hasStarted)
        this.visitors.expireSuccesses(clock.now());
      if (failure === undefined || (isCertain && !isSameFault(this.#probed, failure))) this.#probed = failure;
      this.#unconfirmed = failure;
      this.#isUnprobed &&= failure !== undefined && this.#probed === undefined;
      this.#timeStart(failure);
    });
    if (failure === undefined) {
      // Repeat a probe that got no page, because some servers answer 404 while the app starts. After that, back off: it may never get one.
      const delayMs = this.#ageMs < startMs ? reprobeMs : this.#ageMs / 2;
      // A server error marks its route as down, so that answer must stay current.
      const delayMsMax = answers.some(({ status }) => failingStatuses.has(status)) ? overruledReprobeMs : reprobeMsMax;
      if (answers.some(({ reason }) => reason !== undefined))
        this.#cancelProbe = clock.after(Math.min(delayMs, delayMsMax), () => void this.#probe());
      return;
    }
    const periodMs = this.#isOverruled && this.#ageMs >= startMs ? overruledReprobeMs : reprobeMs;
    this.#cancelProbe = clock.after(this.#probed === undefined ? confirmMs : periodMs, () => void this.#probe());
  }

  #timeStart(failure: Failure | undefined): void {
    const { usualStartMs, onStarted } = this.#options;
    if (failure === undefined && !this.#hasStarted && this.#ageMs <= startMs) onStarted?.(this.#ageMs);
    this.#hasStarted ||= failure === undefined;
    this.#errorsSinceMs =
      failure?.httpStatus === overdue.status ? (this.#errorsSinceMs ?? this.#probedAtMs) : undefined;
    const limitMs = Math.max(overdue.msMin, overdue.factor * (usualStartMs?.() ?? Infinity));
    this.isOverdue = this.#errorsSinceMs !== undefined && this.#probedAtMs - this.#errorsSinceMs >= limitMs;
  }

  #change(apply: () => void): void {
    const { visitors } = this;
    const state = (): unknown[] => [
      this.failure,
      this.flaw,
      this.isNew,
      this.isOverdue,
      this.answers,
      visitors.failedRequests,
      visitors.droppedRequests,
      visitors.isServing,
    ];
    const before = state();
    apply();
    if (state().some((value, at) => value !== before[at])) this.#options.onChange();
  }
}

/**
 * Whether a probe's failure is the same fault as the known one. Only the first probes try other protocols, so a later probe reports a
 * protocol mismatch as `closed`.
 */
function isSameFault(known: Failure | undefined, next: Failure): boolean {
  return known?.kind === next.kind || (known?.kind === 'protocol' && next.kind === 'closed');
}
