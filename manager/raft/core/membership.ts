import type { ConfChange, ConfChangeStep, ConfState } from './types.ts';

/** `renewed` names members that were removed and added again in one change: what was known of their log is void. */
export type MembershipChange = { readonly confState: ConfState; readonly renewed: ReadonlySet<number> };

/** The sentence says why the change is impossible. */
export type MembershipError = { readonly error: string };

/**
 * What a change makes of a membership. Two memberships that follow each other must have overlapping majorities: either
 * at most one voter differs, or a joint configuration lies between them.
 */
export function changeMembership(now: ConfState, change: ConfChange): MembershipChange | MembershipError {
  if (change.steps.length === 0 && change.transition === 'auto') return leaveJoint(now);
  if (change.steps.length > 1 || change.transition !== 'auto') {
    return enterJoint(now, change.steps, change.transition !== 'jointExplicit');
  }
  return changeSimply(now, change.steps);
}

/** Changes at most one voter and any number of learners at once. */
export function changeSimply(now: ConfState, steps: readonly ConfChangeStep[]): MembershipChange | MembershipError {
  if (isJoint(now)) return { error: 'a joint configuration must be left before the next change' };
  const draft = new Draft(now);
  draft.applyAll(steps);
  if (draft.voters.size === 0) return { error: 'the change removes all voters' };
  if (countDifferent(now.voters, draft.voters) > 1) {
    return { error: 'more than one voter changes without a joint configuration' };
  }
  return draft.finish(false);
}

function countDifferent(before: readonly number[], after: ReadonlySet<number>): number {
  const kept = before.filter((id) => after.has(id)).length;
  return before.length + after.size - 2 * kept;
}

/** The present voters stay as the second majority until the joint configuration is left. */
export function enterJoint(
  now: ConfState,
  steps: readonly ConfChangeStep[],
  autoLeave: boolean,
): MembershipChange | MembershipError {
  if (isJoint(now)) return { error: 'the configuration is already joint' };
  if (now.voters.length === 0) return { error: 'a configuration without voters cannot become joint' };
  const draft = new Draft({ ...now, votersOutgoing: now.voters });
  draft.applyAll(steps);
  if (draft.voters.size === 0) return { error: 'the change removes all voters' };
  return draft.finish(autoLeave);
}

export function leaveJoint(now: ConfState): MembershipChange | MembershipError {
  if (!isJoint(now)) return { error: 'the configuration is not joint' };
  const learners = ascending(new Set([...now.learners, ...now.learnersNext]));
  return {
    confState: { voters: now.voters, votersOutgoing: [], learners, learnersNext: [], autoLeave: false },
    renewed: new Set(),
  };
}

export function isJoint(confState: ConfState): boolean {
  return confState.votersOutgoing.length > 0;
}

/** All voters of both halves, ascending. */
export function allVoters(confState: ConfState): readonly number[] {
  if (!isJoint(confState)) return confState.voters;
  return ascending(new Set([...confState.voters, ...confState.votersOutgoing]));
}

/** Members of any kind, ascending. */
export function allMembers(confState: ConfState): readonly number[] {
  return ascending(new Set([...confState.voters, ...confState.votersOutgoing, ...confState.learners]));
}

/** Sorted lists, or a sentence about what makes no sense: for memberships from a disk or a peer. */
export function parseConfState(raw: ConfState): ConfState | MembershipError {
  const confState = {
    voters: raw.voters.toSorted(byNumber),
    votersOutgoing: raw.votersOutgoing.toSorted(byNumber),
    learners: raw.learners.toSorted(byNumber),
    learnersNext: raw.learnersNext.toSorted(byNumber),
    autoLeave: raw.autoLeave,
  };
  const error = findContradiction(confState);
  return error === undefined ? confState : { error };
}

function findContradiction(confState: ConfState): string | undefined {
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = confState;
  const lists = [voters, votersOutgoing, learners, learnersNext];
  if (!lists.every(isStrictlyAscendingIds)) return 'an id is not positive or occurs twice';
  if (voters.length === 0 && allMembers(confState).length > 0) return 'there are members but no voters';
  const everyVoter = new Set([...voters, ...votersOutgoing]);
  if (learners.some((id) => everyVoter.has(id))) return 'a node is both a learner and a voter';
  const outgoing = new Set(votersOutgoing);
  if (learnersNext.some((id) => !outgoing.has(id) || voters.includes(id)))
    return 'a node in learnersNext is not an outgoing voter';
  if (votersOutgoing.length === 0 && autoLeave) return 'autoLeave requires a joint configuration';
  return undefined;
}

function isStrictlyAscendingIds(ids: readonly number[]): boolean {
  return ids.every((id, position) => Number.isSafeInteger(id) && id > (ids[position - 1] ?? 0));
}

function byNumber(left: number, right: number): number {
  return left - right;
}

function ascending(ids: ReadonlySet<number>): readonly number[] {
  return [...ids].toSorted(byNumber);
}

/** A membership while the steps of one change are applied to it. */
class Draft {
  readonly voters: Set<number>;
  readonly #outgoing: ReadonlySet<number>;
  readonly #learners: Set<number>;
  readonly #learnersNext: Set<number>;
  readonly #renewed = new Set<number>();

  constructor(from: ConfState) {
    this.voters = new Set(from.voters);
    this.#outgoing = new Set(from.votersOutgoing);
    this.#learners = new Set(from.learners);
    this.#learnersNext = new Set(from.learnersNext);
  }

  applyAll(steps: readonly ConfChangeStep[]): void {
    for (const step of steps) {
      // An application that refuses a step in hindsight sets its node to 0.
      if (step.node !== 0) this.#apply(step);
    }
  }

  #apply({ operation, node }: ConfChangeStep): void {
    switch (operation) {
      case 'addVoter':
        this.#detach(node);
        this.voters.add(node);
        return;
      case 'addLearner':
        this.#detach(node);
        // A node cannot be voter and learner at once: one that still votes in the old half has to wait.
        (this.#outgoing.has(node) ? this.#learnersNext : this.#learners).add(node);
        return;
      case 'remove':
        if (this.#detach(node) && !this.#outgoing.has(node)) this.#renewed.add(node);
        return;
      case 'update':
        return;
    }
  }

  /** True if the node was a member. */
  #detach(node: number): boolean {
    const wasVoter = this.voters.delete(node);
    const wasLearner = this.#learners.delete(node);
    const wasNext = this.#learnersNext.delete(node);
    return wasVoter || wasLearner || wasNext;
  }

  finish(autoLeave: boolean): MembershipChange {
    const confState = {
      voters: ascending(this.voters),
      votersOutgoing: ascending(this.#outgoing),
      learners: ascending(this.#learners),
      learnersNext: ascending(this.#learnersNext),
      autoLeave,
    };
    return { confState, renewed: this.#renewed };
  }
}
