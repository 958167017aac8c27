/**
 * The one state machine that makes alerts of verdicts. It has no clock and does no I/O.
 *
 *     healthy ─▶ pending ─▶ listed ─▶ announced ─▶ ending ─▶ healthy
 *
 * A failing verdict is listed after the check's `listDelayMs`, and announced after its `delayMs`. It ends once `ok` has held for `delayMs`.
 * An entry that stands under a cause joins that cause's incident, and sends no message of its own.
 */
import { reportPeriodMs } from '../../proto/model/health/telemetry.ts';
import { isEqual } from '../../proto/model/index.ts';
import type { RequestHistory } from '../routes/index.ts';
import { clusterVersion, type View } from '../store/index.ts';
import { AlertHistory } from './alert-history.ts';
import { delayMsOf, listDelayMs, type Check, type Context, type Verdict } from './check.ts';
import { reviewEnding } from './endings.ts';
import { nextEpisode } from './episodes.ts';
import type { Finding, Tree } from './finding.ts';
import { transitionOf, type Problems, type Transition } from './incidents.ts';
import { audienceOf } from './message-queue.ts';
import { ProblemList } from './problem-list.ts';
import type { Listing } from './record-findings.ts';

/** How long a consequence may take to recover after the announced problem is over. After that, it is announced as a problem of its own. */
export const recoveryMs = 15 * 60_000;

export interface Judged {
  /** The ID of the problem, as `KIND/SUBJECT`. */
  readonly id: string;
  readonly check: Check;
  readonly verdict: Verdict;
}

/** What the caller has to do after a pass. */
export interface Step {
  /** The verdicts to store and to announce. */
  readonly findings: readonly Finding[];
  readonly listings: readonly Listing[];
  /** When each judged subject is due again, by ID. */
  readonly wakeAtMs: ReadonlyMap<string, number>;
  /** The other entries to judge at once, because their cause has changed, or a problem has begun or ceased to need them. */
  readonly changedIds: readonly string[];
}

/** A finding is either due, or waits. */
type Outcome = { readonly finding: Finding } | { readonly wakeAtMs: number };

export class Alerts {
  readonly history = new AlertHistory();
  readonly list = new ProblemList();
  readonly #requests: RequestHistory;
  readonly #startedAtMs: number;
  /** The verdicts that are waiting out their notification delay, by ID. They are not stored, so the delay starts again under a new leader. */
  readonly #awaited = new Map<string, { readonly state: Verdict['state'] | 'outlasted'; readonly sinceMs: number }>();
  /** The trees of causes as of the last pass, by the ID of each of their entries. */
  #trees = new Map<string, Tree>();
  /** The entries whose object a problem needed in the last pass. */
  #needed = new Set<string>();

  constructor(requests: RequestHistory, startedAtMs: number) {
    this.#requests = requests;
    this.#startedAtMs = startedAtMs;
  }

  /** What a check is told about the state of a subject's alert. */
  contextOf(view: View, id: string, check: Check, nowMs: number): Context {
    const stored = view.get('PROBLEM', id);
    const isStored = stored !== undefined && !(check.hasHysteresis === true && this.list.hasLeft(stored, nowMs));
    return {
      nowMs,
      isOpen: this.list.has(id, nowMs) || isStored,
      isNeeded: this.#needed.has(id),
      wereLongBroken: (objects) => this.list.wereLongBroken(view, objects, id, nowMs),
    };
  }

  /** Takes a check's verdict, and returns the one that counts. `hasChanged` tells whether it is unlike the previous one. */
  record(view: View, given: Judged, { nowMs, isOpen }: Context): Judged & { readonly hasChanged: boolean } {
    const { id, check } = given;
    const wasListed = this.list.has(id, nowMs);
    if (wasListed && this.#awaited.get(id)?.state === 'ok') this.#awaited.delete(id);
    const windowMs = given.verdict.state === 'ok' ? (given.verdict.windowMs ?? 0) : 0;
    const isUnproven = isOpen && !wasListed && Math.abs(nowMs - this.#startedAtMs) < windowMs;
    const verdict: Verdict = isUnproven ? { state: 'unknown', expiresAtMs: nowMs + reportPeriodMs } : given.verdict;
    this.list.record(view, { id, check, verdict }, nowMs);
    const hasChanged = this.history.record(check, id.slice(check.kind.length + 1), verdict, nowMs);
    return { id, check, verdict, hasChanged };
  }

  /** Ends a pass over the verdicts that were recorded in it. */
  step(view: View, checks: readonly Check[], judged: readonly Judged[], nowMs: number): Step {
    const [before, judgedIds] = [this.#trees, new Set(judged.map(({ id }) => id))];
    this.#trees = this.list.updateTrees(view, checks, nowMs);
    const moved = [...before.keys(), ...this.#trees.keys()].filter(
      (id) => before.get(id)?.root.id !== this.#trees.get(id)?.root.id && !judgedIds.has(id),
    );
    const problems = { get: (id: string) => view.get('PROBLEM', id), values: () => view.list('PROBLEM').values() };
    const outcomes = judged.map((one) => ({ id: one.id, ...this.#outcomeOf(view, problems, one, nowMs) }));
    const episodes = judged.flatMap((one) => this.#episodeOf(view, problems, one, nowMs));
    const stored = clusterVersion(view) < 5 ? [] : judged.flatMap(({ id }) => problems.get(id) ?? []);
    const listings = [...stored.flatMap((problem) => this.list.listingOf(problem, nowMs) ?? []), ...episodes];
    const needed = this.list.needed(nowMs);
    const changedIds = [...moved, ...needed.symmetricDifference(this.#needed)];
    this.#needed = needed;
    this.list.endPass();
    return {
      findings: outcomes.flatMap((one) => ('finding' in one ? one.finding : [])),
      wakeAtMs: new Map(outcomes.flatMap((one) => ('wakeAtMs' in one ? [[one.id, one.wakeAtMs]] : []))),
      listings,
      changedIds,
    };
  }

  /** Call it once findings are stored. Returns the entries that may belong to an incident which has just begun. */
  markStored(findings: readonly Finding[]): string[] {
    for (const { id } of findings) this.#awaited.delete(id);
    const effects = [...new Set(findings.map(({ tree }) => tree))].flatMap((tree) => tree?.effects ?? []);
    return findings.length === 0 ? [] : [...effects.map(({ id }) => id), ...this.#awaited.keys()];
  }

  /** Returns a stored problem's episode if it has changed. A new fault leaves it alone, because that fault is judged against it. */
  #episodeOf(view: View, problems: Problems, judged: Judged, nowMs: number): Listing[] {
    const { id } = judged;
    const stored = problems.get(id);
    if (stored === undefined || stored.occurrence !== '' || clusterVersion(view) < 6) return [];
    // A relapse counts only once it is listed.
    if (stored.episode !== undefined && judged.verdict.state === 'failing' && !this.list.has(id, nowMs)) return [];
    const finding = this.#findingOf(judged, nowMs);
    const episode = nextEpisode(stored.episode, { ...finding, sinceMs: nowMs });
    if (episode === undefined || isEqual(episode, stored.episode)) return [];
    return transitionOf(problems, finding)?.type === 'ceased' ? [] : [{ id, episode }];
  }

  #findingOf({ id, check, verdict }: Judged, nowMs: number): Finding {
    const awaited = this.#awaited.get(id);
    const sinceMs = awaited?.state === verdict.state ? Math.min(awaited.sinceMs, nowMs) : nowMs;
    return { id, kind: check.kind, verdict, sinceMs, tree: this.#trees.get(id) };
  }

  /** A verdict is due if it is news that has held for long enough. */
  #outcomeOf(view: View, problems: Problems, judged: Judged, nowMs: number): Outcome {
    const { id, check, verdict } = judged;
    const stored = problems.get(id);
    const finding = this.#findingOf(judged, nowMs);
    const { state, expiresAtMs = Infinity } = verdict;
    const waitUntil = (...timesMs: number[]): Outcome => ({ wakeAtMs: Math.min(expiresAtMs, ...timesMs) });
    const isWanted =
      stored !== undefined || (verdict.state === 'failing' && audienceOf(view, verdict.description).length > 0);
    const transition = isWanted ? transitionOf(problems, finding) : undefined;
    const earlier = this.#awaited.get(id);
    if (transition === undefined) {
      // A relapse that is too short to be listed must not restart the delay of the end, because only the targets would see it.
      const isRelapse = state === 'failing' && stored !== undefined && this.list.hasLeft(stored, nowMs);
      if (!isRelapse || earlier?.state !== 'ok') this.#awaited.delete(id);
      return waitUntil(isRelapse ? this.list.dueAtMs(id, nowMs) : Infinity);
    }
    const awaited = isOutlasted(transition) ? 'outlasted' : state;
    const sinceMs = earlier?.state === awaited ? Math.min(earlier.sinceMs, nowMs) : nowMs;
    this.#awaited.set(id, { state: awaited, sinceMs });
    const delayMs = isOutlasted(transition) ? recoveryMs : delayMsOf(view, check, verdict);
    const dueMs = verdict.state === 'failing' && verdict.hasStopped === true ? Infinity : sinceMs + delayMs;
    // Joining an incident sends nothing, and must keep the incident from ending, so it waits only until the entry is listed.
    if (transition.type === 'join' && (nowMs >= dueMs || this.list.has(id, nowMs)))
      return { finding: { ...finding, sinceMs } };
    if (nowMs < dueMs) return waitUntil(dueMs, this.list.dueAtMs(id, nowMs));
    if (transition.type === 'over') {
      const ending = reviewEnding(id, verdict, { view, list: this.list, requests: this.#requests, nowMs });
      const isDecided = !ending.isUndecided || nowMs >= dueMs + recoveryMs;
      return isDecided ? { finding: { ...finding, verdict: ending.verdict } } : waitUntil(nowMs + reportPeriodMs);
    }
    // A message is named after its root cause, so it waits for a cause that has been found and is about to be listed.
    const causeDueMs =
      verdict.state === 'failing' ? this.list.causeDueAtMs(finding.tree?.root.verdict ?? verdict, nowMs) : Infinity;
    return causeDueMs <= dueMs + listDelayMs ? waitUntil(causeDueMs) : { finding: { ...finding, sinceMs } };
  }
}

function isOutlasted(transition: Transition): boolean {
  return transition.type === 'restart' && transition.why === 'outlasted';
}
