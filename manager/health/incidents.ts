/**
 * Pure functions that decide what a verdict means for the notification targets. An incident is the stored problems that share a
 * `start.problemId`. Exactly one of them, the primary problem, has the message that was sent and still owes its ending. The others have
 * `hasEnded`.
 */
import type { Problem } from '../../proto/gen/tallship/v1/Problem.ts';
import { storedLevelOf } from '../legacy/problem-level.ts';
import { asText, levelOf, weightOf } from './check.ts';
import { hasStoppedBefore, isNewFault } from './episodes.ts';
import type { FailingFinding, Finding } from './finding.ts';
import { affectedServiceOf } from './needs.ts';

/** The stored problems, by ID. */
export interface Problems {
  get(id: string): Problem | undefined;
  values(): IteratorObject<Problem>;
}

export type Transition =
  /** The fault is over. */
  | { readonly type: 'over' }
  /** The consequences of a single event are over. */
  | { readonly type: 'concluded' }
  /** The stored problem describes something else than the verdict does, and must make room for it. */
  | { readonly type: 'outdated'; readonly why: 'repeated' | 'eased' | 'worse' }
  /** The entry shows a new fault, so the problems of the one that had stopped must make room for it. */
  | { readonly type: 'ceased'; readonly problems: readonly Problem[] }
  | { readonly type: 'start' }
  /** The entry belongs to an open incident, which sends no message. */
  | { readonly type: 'join'; readonly primary: Problem }
  /** An open incident must be announced anew. */
  | { readonly type: 'restart'; readonly why: 'worse' | 'outlasted'; readonly primary: Problem };

export function isAcknowledged(stored: Problem | undefined, verdict: FailingFinding['verdict']): boolean {
  const isSame = stored?.occurrence === (verdict.occurrence?.id ?? '');
  return isSame && weightOf(verdict.description) <= (stored.acknowledgedWeight ?? -1);
}

/** How a finding differs from what is stored, or undefined if nothing has to be stored or sent. */
export function transitionOf(problems: Problems, finding: Finding): Transition | undefined {
  const { id, verdict, tree } = finding;
  const stored = problems.get(id);
  if (verdict.state === 'unknown') return undefined;
  if (verdict.state !== 'failing') return stored && { type: 'over' };
  const { occurrence, description } = verdict;
  const isRisk = description.isRisk === true;
  if (stored !== undefined) {
    if (stored.occurrence !== (occurrence?.id ?? '')) return { type: 'outdated', why: 'repeated' };
    if (occurrence?.end !== undefined) return stored.hasEnded ? undefined : { type: 'concluded' };
    if (isAcknowledged(stored, verdict)) return undefined;
    if (isRisk !== (stored.start.isRisk === true)) return { type: 'outdated', why: isRisk ? 'eased' : 'worse' };
    if (stored.acknowledgedWeight !== undefined)
      return stored.hasEnded ? { type: 'outdated', why: 'worse' } : { type: 'restart', why: 'worse', primary: stored };
  }
  // A single event, such as a failover that lost writes, is a fact of its own, which the end of its cause does not undo.
  if (occurrence !== undefined) return stored ? undefined : { type: 'start' };
  // A risk may outlast its cause for good, so it joins no incident. It is announced if it remains once its cause is over.
  if (isRisk) return stored || tree ? undefined : { type: 'start' };
  return transitionOfProblem(problems, { ...finding, verdict });
}

function transitionOfProblem(problems: Problems, finding: FailingFinding): Transition | undefined {
  const { description } = finding.verdict;
  const ceased = ceasedBefore(problems, finding);
  if (ceased.length > 0) return { type: 'ceased', problems: ceased };
  const [stored, primary] = [problems.get(finding.id), incidentOf(problems, finding)];
  if (primary === undefined) return { type: 'start' };
  const isWorse = levelOf(description) > storedLevelOf(primary);
  if (stored?.start.problemId !== primary.start.problemId) return { type: 'join', primary };
  if (isWorse) return { type: 'restart', why: 'worse', primary };
  if (levelOf(description) > storedLevelOf(stored)) return { type: 'join', primary };
  // What was announced is over, and this consequence does not recover by itself, as a failed backup does not.
  const isLeftOver = stored === primary && !isNamedBy(primary, finding) && description.wait === undefined;
  return isLeftOver ? { type: 'restart', why: 'outlasted', primary } : undefined;
}

/** If an entry shows a new fault, the problems that it would otherwise continue, and the lesser ones of the same service and incident. */
function ceasedBefore(problems: Problems, finding: FailingFinding): Problem[] {
  const earlier: Problem[] = [];
  for (const relative of relativesOf(problems, finding)) {
    if (primaryOf(problems, relative) === undefined) continue;
    if (!hasStoppedBefore(relative, finding)) return [];
    earlier.push(relative);
  }
  if (!isNewFault(finding, earlier)) return [];
  const stagesOf = (one: Problem): Problem[] => {
    const serviceId = affectedServiceOf(one.id);
    return serviceId === undefined
      ? []
      : membersOf(problems, one).filter(({ id }) => affectedServiceOf(id) === serviceId);
  };
  return [
    ...earlier,
    ...earlier.flatMap(stagesOf).filter(({ acknowledgedWeight }) => acknowledgedWeight === undefined),
  ];
}

/**
 * The primary problem of the open incident to which an entry belongs. A root cause never joins an incident only because they have a
 * consequence in common, or the failure of a second node could go unannounced.
 */
function incidentOf(problems: Problems, finding: FailingFinding): Problem | undefined {
  const closest = relativesOf(problems, finding)
    .map((stored) => primaryOf(problems, stored))
    .find((primary) => primary !== undefined);
  const rootId = finding.tree?.root.id ?? finding.id;
  if (closest === undefined || rootId === finding.id || isNamedBy(closest, finding)) return closest;
  // A consequence follows its present cause, so that it does not keep the incident of an earlier cause open.
  const root = problems.get(rootId);
  return (root && primaryOf(problems, root)) ?? closest;
}

function primaryOf(problems: Problems, stored: Problem): Problem | undefined {
  if (stored.occurrence !== '' || stored.start.isRisk === true) return undefined;
  return stored.hasEnded ? membersOf(problems, stored).find(({ hasEnded }) => !hasEnded) : stored;
}

/** The stored problems whose incident an entry may belong to, closest first. Most entries need only the first, which costs no search. */
function* relativesOf(problems: Problems, finding: FailingFinding): Generator<Problem> {
  const { root = finding, effects = [] } = { ...finding.tree };
  const serviceId = affectedServiceOf(root.id);
  // An entry without a cause continues an earlier one, unless it is worse than a mere consequence was. That is a new fault. If the earlier
  // one is the primary problem, the incident is announced anew instead.
  const isContinuedBy = (earlier: Problem): boolean =>
    (earlier.id === root.id || (serviceId !== undefined && affectedServiceOf(earlier.id) === serviceId)) &&
    earlier.acknowledgedWeight === undefined &&
    (!earlier.hasEnded || levelOf(root.verdict.description) <= storedLevelOf(earlier));
  const own = problems.get(finding.id);
  if (own !== undefined && (root.id !== finding.id || isContinuedBy(own))) yield own;
  const stages = serviceId === undefined ? [problems.get(root.id) ?? []].flat().values() : problems.values();
  yield* stages.filter(isContinuedBy);
  // The cause was found only after its effect had been announced, perhaps as another kind.
  for (const effect of effects) {
    const stored = problems.get(effect.id);
    const primary = stored && primaryOf(problems, stored);
    if (primary !== undefined && isNamedBy(primary, effect)) yield primary;
  }
}

function isNamedBy({ start }: Problem, { verdict }: FailingFinding): boolean {
  return start.object === asText(verdict.description).object;
}

/** The other problems of a stored problem's incident. */
export function membersOf(problems: Problems, { id, start }: Problem): Problem[] {
  return [...problems.values()].filter((other) => other.id !== id && other.start.problemId === start.problemId);
}
