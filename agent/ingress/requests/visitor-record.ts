import { failedRequestsMin } from '../../../proto/model/routes/request-stats.ts';

/** What one task did between two readings of the proxy's counters. */
export interface Traffic {
  readonly started: number;
  /** The number of requests that were answered or failed. */
  readonly requests: number;
  readonly errors: number;
  /** The number of failed requests that ended without any response. */
  readonly dropped: number;
  /** The number of responses with a 4xx status. */
  readonly rejected?: number;
  /** Whether the task fails the proxy's connection check. */
  readonly isDown: boolean;
}

/** The count of failed requests is reset after this long without another failure. */
const errorsKeptMs = 60_000;
const successKeptMs = 20_000;
const dropsKeptMs = 20_000;
/**
 * The share of dropped requests below which drops are ignored, because a server that closes idle connections occasionally drops a request.
 */
const dropShareMin = 0.05;
/**
 * Requests count as hanging if new ones keep arriving for this long and none succeeds. Long polls do not count, because they arrive
 * together and then wait.
 */
const hangMs = 9000;

const noErrors = { count: 0, readings: 0, lastAtMs: 0 };
const noDrops = { count: 0, lastAtMs: 0 };
const noneWaiting = { count: 0, firstAtMs: 0, lastAtMs: 0 };

export function isWorking({ requests, errors }: Traffic): boolean {
  return 4 * errors < requests;
}

/** The recent results of client requests to one task through one backend, as of the last reading of the proxy's counters. */
export class VisitorRecord {
  #errors = noErrors;
  #drops = noDrops;
  #waiting = noneWaiting;
  #successes = { readings: 0, isRecent: false, lastAtMs: 0 };
  /** When a request last succeeded although the task had been failing many. */
  #recoveredAtMs = -Infinity;

  /**
   * The number of requests that failed or hang since the task last served most requests. It is capped at `failedRequestsMin`, so that it
   * rarely changes.
   */
  get failedRequests(): number {
    return Math.min(failedRequestsMin, this.#errors.count + this.#hanging);
  }

  /** Whether enough requests have failed in at least two readings, or hang. A single burst of errors does not count. */
  get isFailing(): boolean {
    return this.failedRequests === failedRequestsMin && (this.#errors.readings >= 2 || this.#hanging > 0);
  }

  /** Whether the task serves some clients, however many other requests fail. A single success among many failures does not count. */
  get isServing(): boolean {
    const { isRecent, readings } = this.#successes;
    return isRecent && (readings >= 2 || this.failedRequests < failedRequestsMin);
  }

  /**
   * The number of recent requests without a response, up to `failedRequestsMin`. Unlike a 5xx status, a dropped request is never the task's
   * answer to a bad request.
   */
  get droppedRequests(): number {
    return Math.min(failedRequestsMin, this.#drops.count);
  }

  /** Whether the task has dropped a request, or all its requests so far have failed or are still waiting. */
  get isSuspect(): boolean {
    return this.#drops.count > 0 || (this.#successes.readings === 0 && this.#errors.count + this.#waiting.count > 0);
  }

  get #hanging(): number {
    const { count, firstAtMs, lastAtMs } = this.#waiting;
    return lastAtMs - firstAtMs >= hangMs ? count : 0;
  }

  /**
   * Stops counting the earlier successes as a sign that the task serves clients. They still count if successes and failures have been
   * alternating, because a few failures in a row are then due to chance.
   */
  expireSuccesses(nowMs: number): void {
    if (this.#errors.count > 0 && nowMs - this.#recoveredAtMs >= errorsKeptMs) this.#successes.isRecent = false;
  }

  add(traffic: Traffic, nowMs: number): void {
    const hasSuccess = traffic.requests > traffic.errors;
    if (hasSuccess && this.#errors.count > 0) this.#recoveredAtMs = nowMs;
    const { readings, lastAtMs } = this.#successes;
    if (hasSuccess) this.#successes = { readings: readings + 1, isRecent: true, lastAtMs: nowMs };
    else if (nowMs - lastAtMs >= successKeptMs) this.#successes.isRecent = false;
    this.#addErrors(traffic, nowMs);
    this.#addDrops(traffic, nowMs);
    if (hasSuccess) this.#waiting = noneWaiting;
    else this.#addWaiting(traffic, nowMs);
  }

  /**
   * Adds the errors if at least half of the requests failed, and resets the count if fewer than a quarter did. In between, the count is
   * unchanged.
   */
  #addErrors(traffic: Traffic, nowMs: number): void {
    const { requests, errors } = traffic;
    const { count, readings, lastAtMs } = this.#errors;
    if (errors > 0 && 2 * errors >= requests)
      this.#errors = { count: count + errors, readings: readings + 1, lastAtMs: nowMs };
    else if (isWorking(traffic) || (errors === 0 && nowMs - lastAtMs >= errorsKeptMs)) this.#errors = noErrors;
  }

  #addDrops({ requests, dropped }: Traffic, nowMs: number): void {
    const { count, lastAtMs } = this.#drops;
    if (dropped > 0 && dropped >= dropShareMin * requests) this.#drops = { count: count + dropped, lastAtMs: nowMs };
    else if (nowMs - lastAtMs >= dropsKeptMs) this.#drops = noDrops;
  }

  #addWaiting({ started, requests }: Traffic, nowMs: number): void {
    const before = nowMs - this.#waiting.lastAtMs >= errorsKeptMs ? noneWaiting : this.#waiting;
    const count = before.count + started - requests;
    const firstAtMs = before.count === 0 ? nowMs : before.firstAtMs;
    this.#waiting = count <= 0 ? noneWaiting : { count, firstAtMs, lastAtMs: started > 0 ? nowMs : before.lastAtMs };
  }
}
