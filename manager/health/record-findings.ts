import { createHash } from 'node:crypto';
import type { Notification } from '../../proto/gen/tallship/v1/Notification.ts';
import type { Problem } from '../../proto/gen/tallship/v1/Problem.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { levelFields, storedLevelOf } from '../legacy/problem-level.ts';
import { clusterVersion, type NewObject, type Transaction } from '../store/index.ts';
import { asRootCause, asText, levelOf, severityOf, weightOf } from './check.ts';
import type { FailingFinding, Finding } from './finding.ts';
import { membersOf, transitionOf } from './incidents.ts';
import { audienceOf, enqueue, listeners, wants } from './message-queue.ts';

export const problemsMax = 1000;

/** The most consequences that one message names. */
const effectsMax = 10;

/** The news that the entry of a stored problem has left the list or returned to it, or that its fault has changed. */
export type Listing = Pick<Problem, 'id' | 'hasLeft' | 'returnedAtMs' | 'episode'>;

type Ending = Pick<Notification, 'cause' | 'hasWorsened' | 'hasNewCause'>;

/** What the message says that ends a problem although its fault continues. */
export const endings = {
  ceased: { cause: 'it is over, but a new fault has begun', hasNewCause: true },
  repeated: { cause: 'it has happened again' },
  eased: { cause: 'only a risk remains' },
  worse: { cause: 'it has become worse', hasWorsened: true },
  outlasted: { cause: 'it is over, but one of its effects remains', hasNewCause: true },
  superseded: { cause: 'it is over, and what still fails has another cause', hasNewCause: true },
} as const;

/** Stores the problems and queues their messages in one transaction, so each is queued once, whichever manager leads. */
export function recordFindings(tx: Transaction, findings: readonly Finding[]): void {
  const recorder = new Recorder(tx);
  // Record the faults first, so that an incident does not end just before its next stage joins it.
  const isOver = ({ verdict }: Finding): number => Number(verdict.state !== 'failing');
  for (const finding of findings.toSorted((a, b) => isOver(a) - isOver(b))) recorder.record(finding);
  for (const id of recorder.released) tx.remove('PROBLEM', id);
  for (const target of listeners(tx.view)) {
    const wanted = recorder.messages.filter((message) => wants(target.spec, message));
    tx.patch('NOTIFY_TARGET', target.id, enqueue(target, wanted));
  }
}

/** Stores the news that sends no message. */
export function recordListings(tx: Transaction, listings: readonly Listing[]): void {
  for (const { id, ...fields } of listings) if (tx.get('PROBLEM', id) !== undefined) tx.patch('PROBLEM', id, fields);
}

/** Stores or withdraws the acknowledgement of a listed entry. It is stored with the problem, so that it ends when the problem does. */
export function acknowledge(tx: Transaction, finding: FailingFinding, { undo }: { undo: boolean }): void {
  if (clusterVersion(tx.view) < 5)
    throw new AppError('unsupported', 'the managers are too old to store an acknowledgement; upgrade all of them');
  const { id, verdict } = finding;
  const stored = tx.get('PROBLEM', id);
  if (!undo) {
    const known = stored ?? { ...problemOf(finding, startOf(tx, finding)), hasEnded: true };
    const occurrence = verdict.occurrence?.id ?? '';
    return tx.put('PROBLEM', { ...known, occurrence, acknowledgedWeight: weightOf(verdict.description) });
  }
  if (stored?.acknowledgedWeight === undefined) return;
  const { acknowledgedWeight: _acknowledgedWeight, ...rest } = stored;
  // Forget a problem that was not announced, so that the targets are told of it unless it joins an incident.
  if (stored.hasEnded) tx.remove('PROBLEM', id);
  else tx.put('PROBLEM', rest);
}

/** Carries out what `transitionOf` decides, for the findings of one transaction. */
class Recorder {
  readonly messages: Notification[] = [];
  /** The IDs of the problems to remove at the end, because a transaction cannot create an object that it has removed. */
  readonly released = new Set<string>();
  readonly #tx: Transaction;
  /** The stored problems, including this transaction's changes. */
  readonly #problems = new Map<string, Problem>();

  constructor(tx: Transaction) {
    this.#tx = tx;
    for (const { id } of tx.view.list('PROBLEM')) this.#read(id);
  }

  record(finding: Finding): void {
    const { id, verdict } = finding;
    const transition = transitionOf(this.#problems, finding);
    if (transition === undefined || verdict.state === 'unknown') return;
    if (verdict.state !== 'failing')
      return this.#release(id, { cause: verdict.cause, ...(verdict.hasNewCause && { hasNewCause: true }) });
    const failing = { ...finding, verdict };
    if (transition.type === 'concluded') this.#conclude(id, verdict.occurrence?.end ?? '');
    if (transition.type === 'start') this.#announce(failing);
    if (transition.type === 'join') this.#join(failing, transition.primary);
    if (transition.type === 'restart') this.#announce(failing, transition.primary, endings[transition.why]);
    if (transition.type === 'ceased') for (const one of transition.problems) this.#release(one.id, endings.ceased);
    else if (transition.type === 'outdated') this.#release(id, endings[transition.why]);
    else return;
    this.record(finding);
  }

  /** Removes a problem. If it is the last one of its incident, the incident ends. Otherwise another problem takes over the ending. */
  #release(id: string, ending: Ending): void {
    const stored = this.#problems.get(id);
    this.released.add(id);
    this.#problems.delete(id);
    if (stored?.hasEnded !== false) return;
    const { start } = stored;
    // From now on, the incident is as severe as its worst remaining part.
    const [successor] = membersOf(this.#problems, stored).toSorted((a, b) => storedLevelOf(b) - storedLevelOf(a) || 0);
    if (successor === undefined) {
      const isOfEffect = !id.startsWith(`${start.kind}/`) && ending.hasWorsened !== true && ending.hasNewCause !== true;
      return this.#end(stored, isOfEffect ? { cause: 'it is over, and so are its effects' } : ending);
    }
    const age = clusterVersion(this.#tx.view) >= 5 && {
      returnedAtMs: successor.returnedAtMs ?? successor.start.startedAtMs,
    };
    this.#put({ ...successor, start, hasEnded: false, ...age });
  }

  #conclude(id: string, cause: string): void {
    const stored = this.#problems.get(id);
    if (stored === undefined) return;
    this.#end(stored, { cause });
    this.#put({ ...stored, hasEnded: true });
  }

  #join(finding: FailingFinding, { start: { problemId } }: Problem): void {
    const stored = this.#problems.get(finding.id);
    if (stored !== undefined && stored.start.problemId !== problemId) this.#release(finding.id, endings.superseded);
    const level = levelFields(levelOf(finding.verdict.description), clusterVersion(this.#tx.view));
    const member = stored ?? problemOf(finding, startOf(this.#tx, finding));
    this.#put({ ...member, start: { ...member.start, problemId }, hasEnded: true, ...level });
  }

  /** Announces a finding's root cause. The new incident replaces that of `replaced`, and takes over its problems. */
  #announce(finding: FailingFinding, replaced?: Problem, ending: Ending = endings.worse): void {
    const tx = this.#tx;
    const { root, parts } = announcementOf(finding);
    const { description, occurrence } = root.verdict;
    if (audienceOf(tx.view, description).length === 0) return;
    const start = { ...startOf(tx, root), ...summaryOf(root, parts) };
    for (const id of new Set([replaced?.id ?? root.id, root.id])) {
      const primary = this.#problems.get(id);
      if (primary?.hasEnded !== false) continue;
      this.#end(primary, ending);
      for (const member of [primary, ...membersOf(this.#problems, primary)])
        this.#put({ ...member, start: { ...member.start, problemId: start.problemId }, hasEnded: true });
    }
    // An acknowledgement ends when its entry has become worse.
    const { acknowledgedWeight, ...own } = { ...this.#problems.get(finding.id) };
    if (acknowledgedWeight !== undefined) this.#put({ ...own, id: finding.id });
    const level = Math.max(...parts.map(({ verdict }) => levelOf(verdict.description)));
    const hasEnded = occurrence?.end !== undefined;
    this.#put({ ...problemOf(root, start), hasEnded, ...levelFields(level, clusterVersion(tx.view)) });
    // Send no messages about an event that is over and that began before any notification target existed.
    if (hasEnded && listeners(tx.view).every(({ createdAtMs }) => start.startedAtMs < createdAtMs)) return;
    this.messages.push(start);
    if (occurrence?.end !== undefined) this.#end({ start }, { cause: occurrence.end });
  }

  #end({ start }: Pick<Problem, 'start'>, ending: Ending): void {
    // A problem that has ended leaves nothing to wait for or to explain.
    const { wait: _wait, causedBy: _causedBy, ...rest } = start;
    this.messages.push({ ...rest, effects: [], event: 'ended', atMs: this.#tx.nowMs, ...ending });
  }

  #put(problem: NewObject<'PROBLEM'> & { readonly id: string }): void {
    this.released.delete(problem.id);
    this.#tx.put('PROBLEM', problem);
    this.#read(problem.id);
  }

  #read(id: string): void {
    const stored = this.#tx.get('PROBLEM', id);
    if (stored !== undefined) this.#problems.set(id, stored);
  }
}

/** The entry that a message about a finding is named after, and all the entries that the message covers. */
function announcementOf(finding: FailingFinding): { root: FailingFinding; parts: FailingFinding[] } {
  const { tree } = finding;
  if (tree === undefined || !isLasting(finding)) return { root: finding, parts: [finding] };
  const others = [tree.root, ...tree.effects.filter(isLasting)].filter(({ id }) => id !== finding.id);
  return { root: tree.root.id === finding.id ? finding : tree.root, parts: [finding, ...others] };
}

/** Whether an entry can be part of an incident, which risks and single events cannot. */
function isLasting({ verdict }: FailingFinding): boolean {
  return verdict.occurrence === undefined && verdict.description.isRisk !== true;
}

function summaryOf(root: FailingFinding, parts: readonly FailingFinding[]): Pick<Notification, 'severity' | 'effects'> {
  const worstFirst = parts.toSorted((a, b) => levelOf(b.verdict.description) - levelOf(a.verdict.description));
  const effects = worstFirst.filter(({ id }) => id !== root.id).slice(0, effectsMax);
  return {
    severity: severityOf((worstFirst[0] ?? root).verdict.description),
    effects: effects.map(({ kind, verdict }) => asRootCause(kind, verdict.description)),
  };
}

function problemOf(
  { id, verdict }: FailingFinding,
  start: Notification,
): Pick<Problem, 'id' | 'start' | 'occurrence' | 'parts'> {
  return { id, start, occurrence: verdict.occurrence?.id ?? '', parts: [...(verdict.description.parts ?? [])] };
}

function startOf(tx: Transaction, { id, kind, verdict, sinceMs, tree }: FailingFinding): Notification {
  const { description, occurrence } = verdict;
  const seed = JSON.stringify([tx.view.cluster()?.id, id, tx.view.version, tx.nowMs]);
  const problemId = createHash('sha256').update(seed).digest('hex').slice(0, 16);
  const { wait, ...text } = asText(description);
  const root = tree?.root.id === id ? undefined : tree?.root;
  const ofVersion5 = {
    ...(wait !== undefined && { wait }),
    ...(description.isRisk === true && { isRisk: true }),
    ...(root !== undefined && { causedBy: asRootCause(root.kind, root.verdict.description) }),
  };
  const startedAtMs = occurrence?.atMs ?? sinceMs;
  const message = { ...text, problemId, event: 'started', kind, startedAtMs, atMs: tx.nowMs, effects: [] };
  return clusterVersion(tx.view) < 5 ? message : { ...message, ...ofVersion5 };
}
