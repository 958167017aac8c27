/** Pure functions that track whether a stored problem's fault has stopped, and that tell its relapse from a new fault. */
import type { Episode } from '../../proto/gen/tallship/v1/Episode.ts';
import type { Problem } from '../../proto/gen/tallship/v1/Problem.ts';
import { levelOf, type Verdict } from './check.ts';
import type { FailingFinding, Finding } from './finding.ts';
import { affectedServiceOf, brokenBy, need } from './needs.ts';

/** A shorter pause is no stop, because the checks need this long to find the next stage of the same fault. */
const pauseMs = 15_000;

/** Names a finding's root cause. A service's fault shows as several kinds, so it is named by the way in which the service fails. */
function causeOf(finding: FailingFinding): string {
  const { id, verdict } = finding.tree?.root ?? finding;
  const serviceId = affectedServiceOf(id);
  if (serviceId === undefined) return id;
  const object = brokenBy(id) ?? id;
  if (object !== need('domains', serviceId) && object !== need('responses', serviceId)) return object;
  const { isWaiting, isUnanswered, logSource } = verdict.description;
  if (isWaiting === true || isUnanswered === true) return `waits/${serviceId}`;
  return logSource === undefined ? need('tasks', serviceId) : `errors/${serviceId}`;
}

/** How severe the fault is at present. */
function presentLevelOf(verdict: Verdict): number {
  return verdict.state === 'failing' && verdict.hasStopped !== true ? levelOf(verdict.description) : 0;
}

/** A stored problem's episode after a finding that is not a new fault. */
export function nextEpisode(known: Episode | undefined, finding: Finding): Episode | undefined {
  const { verdict, tree, id, sinceMs } = finding;
  if (verdict.state === 'unknown') return known;
  const level = presentLevelOf(verdict);
  const cause = verdict.state === 'failing' ? causeOf({ ...finding, verdict }) : undefined;
  const first = verdict.state === 'failing' && { cause: cause ?? '', worstLevel: levelOf(verdict.description) };
  const episode = known ?? first;
  if (episode === false) return undefined;
  const { worstLevel } = episode;
  if (level < worstLevel) return { ...episode, level, stoppedAtMs: known?.stoppedAtMs ?? sinceMs };
  // A cause may be found after its effect.
  const isEffect = tree !== undefined && tree.root.id !== id;
  return { cause: (isEffect || level > worstLevel ? cause : undefined) ?? episode.cause, worstLevel: level, level };
}

/**
 * Whether a finding is a new fault, and no continuation of the `earlier` problems: it began after all of them had stopped, and it has
 * another cause. A worse fault is announced anyway, so it is new whatever its cause.
 */
export function isNewFault(finding: FailingFinding, earlier: readonly Problem[]): boolean {
  const level = levelOf(finding.verdict.description);
  const episodes = earlier.flatMap(({ episode }) => episode ?? []);
  const cause = causeOf(finding);
  return (
    earlier.length > 0 &&
    earlier.every((one) => hasStoppedBefore(one, finding)) &&
    episodes.every((episode) => episode.cause !== cause || episode.worstLevel < level)
  );
}

export function hasStoppedBefore({ id, episode }: Problem, finding: FailingFinding): boolean {
  const { verdict, sinceMs } = finding;
  const level = id === finding.id ? presentLevelOf(verdict) : levelOf(verdict.description);
  return episode?.stoppedAtMs !== undefined && episode.stoppedAtMs + pauseMs <= sinceMs && episode.level < level;
}
