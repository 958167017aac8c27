import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import {
  addCounts,
  errorMargin,
  failingShare,
  failsMore,
  noRequests,
  requestsMin,
} from '../../../proto/model/health/request-health.ts';
import { errorShare, raisesDoubt } from '../../../proto/model/health/verdict.ts';

/** What is known of one task of a backend at a reading of the proxy's counters. */
export interface Member {
  readonly taskId: string;
  /** The requests since the last reading. */
  readonly counts: RequestCounts;
  /** `failed` if the task can be reached, but fails the probe and serves no visitors. `doubtful` if it is neither that nor sound. */
  readonly probe: 'passed' | 'failed' | 'doubtful';
  /** Whether the task fails the proxy's connection check. */
  readonly isDown: boolean;
}

/** A task that gets fewer requests than its peers, or none. */
interface Restriction {
  /** `trial` gives the task a small share of the requests, `errors` and `probe` none. */
  readonly state: 'trial' | 'errors' | 'probe';
  readonly sinceMs: number;
  /** The counts that caused the restriction. */
  readonly evidence: RequestCounts;
  /** How often in a row the task was ejected for its errors. */
  readonly ejections: number;
  /** The requests of the task and of its peers since `sinceMs`. */
  own: RequestCounts;
  peers: RequestCounts;
  /** When the task last failed a request, or `sinceMs` if it has not since. */
  failedAtMs: number;
}

/** A task is compared with its peers by its requests of the last reading, and by those of this last period. */
const windowMs = 120_000;
/** How many times as many requests each peer gets as a task on trial. */
const trialRatio = 8;
/** The first ejection lasts `ms`, and each further one twice as long. */
const ejection = { ms: 15_000, msMax: 60_000 };
/**
 * A trial ends after `ms` without an error, and one without a clear result after `msMax`. After `quietMs` without an error, the task
 * is not reported as failing.
 */
const trial = { quietMs: 60_000, ms: 120_000, msMax: 600_000 };

/**
 * Decides which tasks of one backend get this proxy's requests. A task that fails while its peers succeed is ejected, and tried again
 * later. It has no clock and no I/O.
 *
 * Errors first put a task on trial, with a lower weight. That changes the round-robin order, which can send every request for a broken path
 * to the same task if clients alternate between paths. Only errors that stay with the task eject it.
 */
export class TaskRotation {
  readonly #restricted = new Map<string, Restriction>();
  /** The time of the last reading. */
  #nowMs = 0;
  #readings: { readonly atMs: number; readonly counts: ReadonlyMap<string, RequestCounts> }[] = [];

  /** Whether a task was ejected for its visitors' errors, and has not recovered. */
  isFailing(taskId: string): boolean {
    const known = this.#restricted.get(taskId);
    if (known === undefined || known.ejections === 0) return false;
    const isQuiet = known.state === 'trial' && this.#nowMs - known.failedAtMs >= trial.quietMs;
    return !isQuiet;
  }

  /** The servers that get requests, with their weights. The last servers of a backend are never left out. */
  select<Server extends { readonly id: string; readonly weight: number }>(
    servers: readonly Server[],
  ): readonly Server[] {
    const stateOf = ({ id }: Server): Restriction['state'] | undefined => this.#restricted.get(id)?.state;
    if (servers.every((one) => stateOf(one) !== undefined)) return servers;
    const kept = servers.filter((one) => (stateOf(one) ?? 'trial') === 'trial');
    // Leave unequal weights alone, because they give a canary its share.
    if (!kept.some(stateOf) || kept.some(({ weight }) => weight !== 1)) return kept;
    return kept.map((one) => (stateOf(one) === 'trial' ? one : { ...one, weight: trialRatio }));
  }

  /** Takes a reading, and returns whether `select` or `isFailing` has changed. While `isCompared`, the leader judges the tasks, and none is ejected. */
  observe(members: readonly Member[], { isCompared, nowMs }: { isCompared: boolean; nowMs: number }): boolean {
    const summary = (): string =>
      [...this.#restricted].map(([id, { state }]) => id + state + this.isFailing(id)).join();
    const before = summary();
    this.#nowMs = nowMs;
    for (const id of this.#restricted.keys())
      if (!members.some(({ taskId }) => taskId === id)) this.#restricted.delete(id);
    const counts = new Map(members.map((one) => [one.taskId, one.counts]));
    this.#readings = [
      ...this.#readings.filter(({ atMs }) => Math.abs(nowMs - atMs) < windowMs),
      { atMs: nowMs, counts },
    ];
    const isClean = this.#readings.every((one) => one.counts.values().every(({ errors }) => errors === 0));
    for (const member of members) {
      const known = this.#restricted.get(member.taskId);
      if (known === undefined && (isCompared || (isClean && member.probe !== 'failed'))) continue;
      const peers = members.filter((one) => one !== member && !one.isDown && !this.#restricted.has(one.taskId));
      const next = known ? review(known, member, peers, isCompared, nowMs) : this.#suspect(member, peers, nowMs);
      if (next === undefined) this.#restricted.delete(member.taskId);
      else this.#restricted.set(member.taskId, next);
      // Forget the requests of a task that returns, so that they do not restrict it again.
      if (known !== undefined && next === undefined) this.#readings = [];
    }
    return summary() !== before;
  }

  #suspect(member: Member, peers: readonly Member[], nowMs: number): Restriction | undefined {
    if (failsProbeAlone(member, peers)) return restrict('probe', noRequests, 0, nowMs);
    for (const readings of [this.#readings.slice(-1), this.#readings.slice(-4), this.#readings]) {
      const sum = (some: readonly Member[]): RequestCounts =>
        readings.reduce(
          (total, { counts }) => addCounts(total, ...some.flatMap(({ taskId }) => counts.get(taskId) ?? [])),
          noRequests,
        );
      const own = sum([member]);
      if (errorShare(own) >= failingShare && failsAlone(own, sum(peers))) return restrict('trial', own, 0, nowMs);
    }
    return undefined;
  }
}

/** Returns a restricted task's next restriction, or undefined if it gets its full share again. */
function review(
  known: Restriction,
  member: Member,
  peers: readonly Member[],
  isCompared: boolean,
  nowMs: number,
): Restriction | undefined {
  if (peers.length === 0) return undefined;
  const { state, evidence, ejections } = known;
  if (state === 'probe') return failsProbeAlone(member, peers) ? known : undefined;
  const own = (known.own = addCounts(known.own, member.counts));
  const others = (known.peers = addCounts(known.peers, ...peers.map(({ counts }) => counts)));
  if (member.counts.errors > 0) known.failedAtMs = nowMs;
  const ageMs = Math.abs(nowMs - known.sinceMs);
  // If the errors have moved to the peers, the requests cause them, and not the task.
  if (others.requests >= requestsMin && errorShare(others) >= errorShare(evidence) / 2) return undefined;
  if (state === 'errors') {
    const isDue = !isCompared && ageMs >= Math.min(ejection.msMax, ejection.ms * 2 ** (ejections - 1));
    return isDue ? restrict('trial', evidence, ejections, nowMs) : known;
  }
  if (isCompared) return undefined;
  if (failsProbeAlone(member, peers)) return restrict('probe', noRequests, 0, nowMs);
  if (failsAlone(own, others)) return restrict('errors', own, ejections + 1, nowMs);
  const isCleared = !raisesDoubt(own, others, errorMargin) && (failsMore(evidence, own) || ageMs >= trial.ms);
  return isCleared || nowMs - known.failedAtMs >= trial.ms || ageMs >= trial.msMax ? undefined : known;
}

function failsAlone(own: RequestCounts, peers: RequestCounts): boolean {
  return errorShare(own) >= Math.max(failingShare, 2 * errorShare(peers)) && failsMore(own, peers);
}

function failsProbeAlone({ probe }: Member, peers: readonly Member[]): boolean {
  return probe === 'failed' && peers.some((peer) => peer.probe === 'passed');
}

function restrict(
  state: Restriction['state'],
  evidence: RequestCounts,
  ejections: number,
  sinceMs: number,
): Restriction {
  return { state, sinceMs, evidence, ejections, own: noRequests, peers: noRequests, failedAtMs: sinceMs };
}
