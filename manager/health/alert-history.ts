/** The verdicts of the recent past. A check keeps no state, and reads here what it or another check has found before. */
import type { View } from '../store/index.ts';
import type { Check, Verdict } from './check.ts';
import type { ProblemKind } from './kinds.ts';

/** A time in which a subject's verdicts were alike. It lasts until the next period begins. */
export interface Period {
  readonly fromMs: number;
  /** The latest verdict of the period. */
  readonly verdict: Verdict;
}

export type VerdictTest = (verdict: Verdict) => boolean;

/** What a check may read. */
export type PastVerdicts = Pick<AlertHistory, 'periodsOf' | 'isEmpty' | 'isWatched' | 'watched'>;

const periodsMax = 32;

export const isFailing: VerdictTest = ({ state }) => state === 'failing';
export const isCovered: VerdictTest = (verdict) => verdict.state === 'unknown' && verdict.isCovered === true;

/** Since when the verdicts have passed a test without a break, or undefined if the latest one does not pass it. */
export function sinceMsOf(periods: readonly Period[], test: VerdictTest): number | undefined {
  return periods[periods.findLastIndex(({ verdict }) => !test(verdict)) + 1]?.fromMs;
}

/** The last time at which a verdict passed a test, or `-Infinity`. */
export function lastMsOf(periods: readonly Period[], test: VerdictTest, nowMs: number): number {
  const at = periods.findLastIndex(({ verdict }) => test(verdict));
  return at < 0 ? -Infinity : Math.min(periods[at + 1]?.fromMs ?? nowMs, nowMs);
}

/** The watched services that have a task on a node. */
export function watchedServicesOn(view: View, verdicts: PastVerdicts, kind: ProblemKind, nodeId: string): string[] {
  if (verdicts.isEmpty(kind)) return [];
  return view.tasksOfNode(nodeId).flatMap(({ serviceId }) => (verdicts.isWatched(kind, serviceId) ? serviceId : []));
}

/** The verdicts of one period have the same key. */
function keyOf(verdict: Verdict): string {
  if (verdict.state !== 'failing') return isCovered(verdict) ? 'covered' : verdict.state;
  const { isCritical = false, routeFault } = verdict.description;
  return `failing ${isCritical} ${routeFault}`;
}

function isSettled({ state, expiresAtMs }: Verdict): boolean {
  return (state === 'ok' || state === 'removed') && expiresAtMs === undefined;
}

export class AlertHistory {
  readonly #byKind = new Map<ProblemKind, Map<string, readonly Period[]>>();

  /** The periods of a subject, oldest first. They are forgotten once the subject is healthy, after its check's `historyMs`. */
  periodsOf(kind: ProblemKind, subject: string): readonly Period[] {
    return this.#byKind.get(kind)?.get(subject) ?? [];
  }

  isEmpty(kind: ProblemKind): boolean {
    return (this.#byKind.get(kind)?.size ?? 0) === 0;
  }

  /** Whether a subject's latest verdict is not `ok`, or is one that expires. */
  isWatched(kind: ProblemKind, subject: string): boolean {
    const last = this.periodsOf(kind, subject).at(-1);
    return last !== undefined && !isSettled(last.verdict);
  }

  watched(kind: ProblemKind): string[] {
    return [...(this.#byKind.get(kind)?.keys() ?? [])].filter((subject) => this.isWatched(kind, subject));
  }

  /** Returns whether the verdict begins a new period. */
  record({ kind, historyMs = 0 }: Check, subject: string, verdict: Verdict, nowMs: number): boolean {
    const earlier = this.periodsOf(kind, subject);
    const last = earlier.at(-1);
    if (last === undefined && isSettled(verdict)) return false;
    const isNew = last === undefined || keyOf(last.verdict) !== keyOf(verdict);
    const fromMs = isNew ? nowMs : Math.min(last.fromMs, nowMs);
    const subjects = this.#byKind.getOrInsertComputed(kind, () => new Map());
    if (verdict.state === 'removed' || (isSettled(verdict) && nowMs - fromMs >= historyMs)) subjects.delete(subject);
    else subjects.set(subject, [...earlier.slice(-periodsMax, isNew ? undefined : -1), { fromMs, verdict }]);
    return isNew;
  }
}
